// Downloads orders as one CSV file, page by page. The store formats and escapes the cells.

import { callAs, withToken } from "../access.js";
import { having, isTransient, request, withQuery } from "../api.js";
import { download, make, pause, report, write } from "../dom.js";
import { button } from "./parts.js";

const RETRY_MS = 1000;
const READING = "Reading the orders. Keep this page open.";
const BYTE_ORDER_MARK = "\ufeff"; // without it, Excel does not assume UTF-8

const isCsv = (_, { headers }) => headers.get("Content-Type")?.startsWith("text/csv");

/** A button and its status line, for all orders or those of a `customer`. */
export function exportControls(customer, signal) {
  const said = make("p", { class: "said", id: "export", role: "status" });
  const bar = make("progress", { "aria-label": "Download", hidden: "" });
  let running = null;

  async function collect(own) {
    const parts = [BYTE_ORDER_MARK];
    let total = 0;
    bar.value = 0;
    for (let path = withQuery("v1/orders.csv", { customer }); running === own && !signal.aborted; ) {
      try {
        total ||= (await callAs("read", "v1/orders?limit=1", having("watermark"))).watermark;
        const { text, response } = await withToken("read", (token) => request(path, isCsv, { token }));
        if (running !== own || signal.aborted) break;
        parts.push(new Blob([text]));
        const query = /\?[^>]*/.exec(response.headers.get("Link"))?.[0];
        if (!query) {
          download(parts, "text/csv", "orders.csv");
          return ["done", "Downloaded orders.csv."];
        }
        path = `v1/orders.csv${query}`; // the link's own path may lack a proxy's prefix
        bar.value = new URLSearchParams(query).get("after") / (total || 1);
        report(said, "pending", READING);
      } catch (error) {
        if (error.problem?.status === 410) return ["rejected", "The store was restored during the download. Download the orders again."];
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
    show({}, "pending", READING);
    const outcome = await collect(running);
    return outcome && show(null, ...outcome);
  });
  return make("div", { class: "buttons", hidden: "" }, said, bar, start);
}
