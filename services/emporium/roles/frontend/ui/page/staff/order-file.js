// Builds a CSV file with the rows and the order of a page. The store formats and escapes the cells; only the times
// are converted here, to the zone in which the page shows them.

import { callAs, withToken } from "../access.js";
import { having, request, withQuery } from "../api.js";

const PAGE_ORDERS = 256; // in pages, a download shows its progress and survives a failover
const BYTE_ORDER_MARK = "\ufeff"; // without it, Excel does not assume UTF-8
const CELL = /("(?:[^"]|"")*"|[^,]*),/g; // no cell has a line break
const TIMES = ["placed_at", "confirmed_at", "cancelled_at"];

const isCsv = (_, { headers }) => headers.get("Content-Type")?.startsWith("text/csv");
const padded = (number) => String(Math.trunc(number)).padStart(2, "0");
const cellsOf = (row) => Array.from(`${row},`.matchAll(CELL), ([, cell]) => cell);

/** Such as "2026-06-01 20:00:00+02:00". A cell without a time stays as it is. */
function localTime(cell) {
  const at = new Date(cell);
  if (Number.isNaN(at.getTime())) return cell;
  const minutes = -at.getTimezoneOffset();
  const clock = new Date(at.getTime() + minutes * 60000).toISOString().slice(0, 19).replace("T", " ");
  return `${clock}${minutes < 0 ? "-" : "+"}${padded(Math.abs(minutes) / 60)}:${padded(Math.abs(minutes) % 60)}`;
}

/** Returns `readPage` for the export's controls. The file has the orders of all `queries`, each once.
 * `compare` sorts their numbers, `keeps(side, item)` selects their lines, and `first` is the number of a further order. */
export function orderFile({ queries, compare, keeps = () => true, first }) {
  const paths = queries.map((query) => withQuery("v1/orders.csv", { ...query, titles: true, limit: PAGE_ORDERS }));
  const firstPath = first && withQuery("v1/orders.csv", { after: first - 1, titles: true, limit: 1 });
  if (first) paths.push(firstPath);
  const orders = new Map(); // each order's rows, by its number
  let columns = [];
  let total = 0;

  function add(rows) {
    const [side, item, ...times] = ["side", "item", ...TIMES].map((name) => columns.indexOf(name));
    for (const [number, lines] of Map.groupBy(rows.map(cellsOf), (cells) => Number(cells[0]))) {
      // An id that looks like a number has an apostrophe.
      const kept = lines.filter((cells) => keeps(cells[side], cells[item].replace(/^'/, "")));
      const texts = kept.map((cells) => cells.map((cell, place) => (times.includes(place) ? localTime(cell) : cell)));
      orders.set(number, texts.map((cells) => `${cells.join()}\n`).join(""));
    }
  }

  function finished() {
    const numbers = [...orders.keys()].sort((one, other) => (other === first) - (one === first) || compare(one, other));
    return [`${BYTE_ORDER_MARK}${columns.join()}\n`, ...numbers.map((number) => orders.get(number))];
  }

  return async ({ done, query } = { done: 0 }) => {
    total ||= (await callAs("read", "v1/orders?limit=1", having("watermark"))).watermark;
    // The link's own path may lack a proxy's prefix.
    const path = query ? `v1/orders.csv${query}` : paths[done];
    const { text, response } = await withToken("read", (token) => request(path, isCsv, { token }));
    const rows = text.split("\n").slice(0, -1);
    if (rows[0]?.startsWith("order,")) columns = rows.shift().split(",");
    add(rows);
    const rest = path !== firstPath && /\?[^>]*/.exec(response.headers.get("Link"))?.[0];
    if (!rest && done + 1 === paths.length) return { csv: finished() };
    const progress = (done + (rest ? new URLSearchParams(rest).get("after") / total : 1)) / paths.length;
    return { csv: [], next: rest ? { done, query: rest } : { done: done + 1 }, progress };
  };
}
