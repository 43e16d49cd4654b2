// Downloads orders or items as one CSV file, page by page. The store formats and escapes the cells.

import { callAs, withToken } from "../access.js";
import { having, isTransient, request, withQuery } from "../api.js";
import { download, make, pause, plural, report, set, write } from "../dom.js";
import { button } from "./parts.js";

const RETRY_MS = 1000;
const PAGE_ORDERS = 256; // in pages, a download shows its progress and survives a failover
const BYTE_ORDER_MARK = "\ufeff"; // without it, Excel does not assume UTF-8

const isCsv = (_, { headers }) => headers.get("Content-Type")?.startsWith("text/csv");

/** A page of the orders' CSV, and the `query` of the next page. */
async function readOrders(filters, query) {
  // The link's own path may lack a proxy's prefix.
  const path = query ? `v1/orders.csv${query}` : withQuery("v1/orders.csv", { ...filters, limit: PAGE_ORDERS });
  const { text, response } = await withToken("read", (token) => request(path, isCsv, { token }));
  return { text, query: /\?[^>]*/.exec(response.headers.get("Link"))?.[0] };
}

/** For the orders that match the `filters`. Its cursor is the next page's query and the number of orders. */
export const orderExport = (filters, signal) =>
  exportControls("orders", signal, async (cursor) => {
    const total = cursor?.total ?? (await callAs("read", "v1/orders?limit=1", having("watermark"))).watermark;
    const { text, query } = await readOrders(filters, cursor?.query);
    return { csv: cursor ? text : BYTE_ORDER_MARK + text, next: query && { query, total }, progress: new URLSearchParams(query).get("after") / (total || 1) };
  });

/** Whether a row of the orders' CSV is a purchase of one of these items. Quoted cells, such as
 * a customer with a comma, are emptied first. An id that looks like a number has an apostrophe. */
function isBought(row, ids) {
  const [, , , , side, item] = row.replace(/"[^"]*"/g, "").split(",");
  return side === "buy" && ids.includes(item.replace(/^'/, ""));
}

/** For the confirmed lines of the items in `batches()`, each of which is a list that fits one request. */
export const guestExport = (batches, signal) =>
  exportControls("guests", signal, async (cursor) => {
    const { left, query } = cursor ?? { left: batches() };
    const page = await readOrders({ item: left[0].join(), state: "confirmed" }, query);
    const rows = page.text.split(/(?<=\n)/);
    const kept = [cursor ? "" : BYTE_ORDER_MARK + rows[0], ...rows.filter((row) => isBought(row, left[0]))];
    const rest = page.query ? left : left.slice(1);
    return { csv: kept.join(""), next: rest.length && { left: rest, query: page.query } };
  });

/** For the whole catalog, in the form that `emporium import` compares with the store. */
export const itemExport = (signal) =>
  exportControls("items", signal, async ({ after, rows = 0 } = {}) => {
    const { csv, count, next } = await callAs("read", withQuery("v1/item-export", { after }), having("csv", "next"));
    const read = plural(rows + count, "item");
    return { csv, next: next && { after: next, rows: rows + count }, note: next ? `${read} so far.` : `It has ${read}. Apply your edits with “emporium import”.` };
  });

/** A button and its status line. `readPage(cursor)` resolves to the `csv` text and the `next` cursor,
 * and optionally to the `progress` from 0 to 1 and a `note`. */
function exportControls(name, signal, readPage) {
  const said = make("p", { class: "said", id: "export", role: "status" });
  const bar = make("progress", { "aria-label": "Download", hidden: "" });
  const reading = `Reading the ${name}. Keep this page open.`;
  let running = null;

  async function collect(own) {
    const parts = [];
    set(bar, "value", null);
    for (let cursor; running === own && !signal.aborted; ) {
      try {
        const { csv, next, progress, note = "" } = await readPage(cursor);
        if (running !== own || signal.aborted) break;
        parts.push(new Blob([csv]));
        if (!next) {
          download(parts, "text/csv", `${name}.csv`);
          return ["done", `Downloaded ${name}.csv. ${note}`];
        }
        cursor = next;
        set(bar, "value", progress);
        report(said, "pending", `${reading} ${note}`);
      } catch (error) {
        if (error.problem?.status === 410) return ["rejected", `The store was restored during the download. Download the ${name} again.`];
        if (!isTransient(error)) return ["rejected", `The download failed: ${error.message}.`];
        report(said, "retrying", `Retrying: ${error.message}.`);
        await pause(RETRY_MS);
      }
    }
    return null;
  }

  const show = (own, state, text) => {
    running = own;
    bar.hidden = !own;
    write(start, own ? "Stop download" : "Download CSV");
    report(said, state, text);
  };
  const start = button("Download CSV", async () => {
    if (running) return show(null, null, "");
    show({}, "pending", reading);
    const outcome = await collect(running);
    return outcome && show(null, ...outcome);
  });
  return make("div", { class: "buttons", hidden: "" }, said, bar, start);
}
