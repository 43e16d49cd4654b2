// Downloads orders or items as one CSV file, page by page. The store formats and escapes the cells.

import { callAs } from "../access.js";
import { having, isTransient, withQuery } from "../api.js";
import { download, make, pause, plural, report, set, write } from "../dom.js";
import { orderFile } from "./order-file.js";
import { button } from "./parts.js";

const RETRY_MS = 1000;

/** For the orders of `search()`, which is a result of `findOrders`. */
export const orderExport = (search, signal) =>
  exportControls("orders", signal, () => orderFile({ queries: search().queries, first: search().numbered, compare: (one, other) => other - one }));

/** For the confirmed lines of the items in `batches()`, each of which is a list that fits one request. */
export const guestExport = (batches, signal) =>
  exportControls("guests", signal, () => {
    const ids = new Set(batches().flat());
    const queries = batches().map((batch) => ({ item: batch.join(), state: "confirmed" }));
    return orderFile({ queries, compare: (one, other) => one - other, keeps: (side, item) => side === "buy" && ids.has(item) });
  });

/** For the whole catalog, in the form that `emporium import` compares with the store. */
export const itemExport = (signal) =>
  exportControls("items", signal, () => async ({ after, rows = 0 } = {}) => {
    const { csv, count, next } = await callAs("read", withQuery("v1/item-export", { after }), having("csv", "next"));
    const read = plural(rows + count, "item");
    return { csv: [csv], next: next && { after: next, rows: rows + count }, note: next ? `${read} so far.` : `It has ${read}. Apply your edits with “emporium import”.` };
  });

/** A button and its status line. `begin()` returns a download's `readPage(cursor)`, which resolves to the `csv` texts
 * and the `next` cursor, and optionally to the `progress` from 0 to 1 and a `note`. */
function exportControls(name, signal, begin) {
  const said = make("p", { class: "said", id: "export", role: "status" });
  const bar = make("progress", { "aria-label": "Download", hidden: "" });
  const reading = `Reading the ${name}. Keep this page open.`;
  let running = null;

  async function collect(own) {
    const [parts, readPage] = [[], begin()];
    set(bar, "value", null);
    for (let cursor; running === own && !signal.aborted; ) {
      try {
        const { csv, next, progress, note = "" } = await readPage(cursor);
        if (running !== own || signal.aborted) break;
        parts.push(new Blob(csv));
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
