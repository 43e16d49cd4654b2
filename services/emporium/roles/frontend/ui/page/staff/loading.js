// Loads a view's data, and keeps it current.

import { callAs } from "../access.js";
import { having, isTransient, oneAtATime, withQuery } from "../api.js";
import { capitalized, make, report } from "../dom.js";
import { withNumbers } from "./capacity.js";
import { analysed } from "./stock.js";

export const LIVE_MS = 2000;

export async function readSales(parameters) {
  const sales = await callAs("read", withQuery("v1/sales", parameters), having("items", "progress"));
  return { ...sales, items: sales.items.map((entry) => ({ ...entry, item: withNumbers(entry.item) })) };
}

/** The entries of these items, in their order, and then of those that they use. */
export async function readEntries(ids) {
  if (!ids.length) return [];
  return analysed((await readSales({ items: ids.join() })).items);
}

/** Runs `load` at once, after every change and then every `periodMs`, but not in a hidden tab. It
 * runs again at once if it resolves to true. Failures appear in `said`, and transient ones are
 * retried. Returns {said, refresh}. */
export function keepLoaded(signal, load, periodMs = Infinity) {
  const said = make("p", { class: "problem", role: "status" });
  let timer = 0;
  const refresh = oneAtATime(async () => {
    clearTimeout(timer);
    if (signal.aborted) return;
    let waitMs = periodMs;
    try {
      if (await load()) waitMs = 0;
      report(said, null, "");
    } catch (error) {
      const lasting = !isTransient(error);
      const text = lasting ? `${capitalized(error.message)}.` : `Could not update this page: ${error.message}. Retrying…`;
      report(said, lasting ? "rejected" : "retrying", text);
      if (!lasting) waitMs = LIVE_MS;
    }
    if (waitMs < Infinity) timer = setTimeout(() => document.hidden || refresh(), waitMs);
  });
  const resume = () => document.hidden || (periodMs === Infinity && !said.dataset.state) || refresh();
  document.addEventListener("visibilitychange", resume, { signal });
  document.addEventListener("changed", refresh, { signal });
  queueMicrotask(refresh);
  return { said, refresh };
}
