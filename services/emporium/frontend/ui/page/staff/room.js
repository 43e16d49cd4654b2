// A room's ticket types and revenue. A ticket type counts in the rooms that it uses now, with all its orders.

import { call, having, withQuery } from "../api.js";
import { make, patch, write } from "../dom.js";
import { hasCapacity, isRoom, unitsIn } from "./capacity.js";
import { guestList, inBatches } from "./guests.js";
import { readEntries } from "./loading.js";
import { card, warning } from "./parts.js";
import { stockTable } from "./stock.js";

const MAX_TYPES = 500;
const REST_FACTOR = 10; // many ticket types take many requests, so they get a tenth of the time
const MAX_REST_MS = 30000;
const COUNTED = "The revenue and the guest list cover these ticket types in full, and direct orders of the room.";

/** The ids of the items that use the room. The search ends once it has more than `MAX_TYPES`. */
async function findTypes(room, signal) {
  const ids = [];
  let after = null;
  do {
    const page = await call(withQuery("v1/items", { uses: room, after }), having("items", "next"));
    ids.push(...page.items.map(({ item }) => item));
    after = page.next;
  } while (after && ids.length <= MAX_TYPES && !signal.aborted);
  return ids;
}

async function readTypes(room, ids) {
  const types = [];
  for (const batch of inBatches(ids)) types.push(...(await readEntries(batch)).slice(0, batch.length));
  return types.filter(({ item }) => unitsIn(item.uses, room));
}

/** Returns {root, load, revenue, ids}. `load(entry)` takes the entry of any item. `ids(item)` lists what
 * to cancel with it, and `revenue(entry)` includes its ticket types, or is null while that is unknown. */
export function roomReport(id, signal) {
  const [list, omitted, guests] = [make("div"), warning(""), guestList(signal)];
  const typesCard = card("Ticket types", list);
  const root = make("div", { class: "stack", hidden: "" }, omitted, typesCard, guests.root);
  let types = null;
  let due = 0;
  const ids = ({ price, on_sale: onSale }) => {
    if (price && onSale) return [id]; // such as a lunch, which can be cancelled without its tickets
    return omitted.hidden ? [...types.map(({ item }) => item.item), id] : [];
  };

  async function load({ item }) {
    const started = performance.now();
    if (started < due) return;
    const found = isRoom(item) ? await findTypes(id, signal) : [];
    types = await readTypes(id, found.slice(0, MAX_TYPES));
    due = started + Math.min(REST_FACTOR * (performance.now() - started), MAX_REST_MS);
    write(omitted, `Only the first ${MAX_TYPES} ticket types are counted on this page.`);
    omitted.hidden = found.length <= MAX_TYPES;
    patch(list, stockTable(types), make("p", { class: "soft counted" }, COUNTED));
    typesCard.hidden = !types.length;
    root.hidden = !types.length && !(isRoom(item) && hasCapacity(item));
    if (!root.hidden) guests.show([...types.map((each) => each.item), item]);
  }

  function revenue(entry) {
    if (!types) return null;
    const amounts = [entry, ...types].map((each) => each.revenue);
    return amounts.every(Number.isInteger) ? amounts.reduce((sum, each) => sum + each) : null;
  }
  return { root, load, revenue, ids };
}
