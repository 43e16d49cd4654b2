// A room's ticket types and revenue. A ticket type counts in the rooms that it uses now, with all its orders.

import { hasScope } from "../access.js";
import { make, patch } from "../dom.js";
import { guestList } from "./guests.js";
import { linkTo } from "./navigation.js";
import { card, warning } from "./parts.js";
import { stockTable } from "./stock.js";
import { MAX_TYPES, otherRooms, readEvent, TOO_MANY, typesIn } from "./ticket-types.js";

const REST_FACTOR = 10; // many ticket types take many requests, so they get a tenth of the time
const MAX_REST_MS = 30000;
const COUNTED = "The revenue and the guest list cover these ticket types in full, and direct orders of the room.";
const CANCELLED_WHOLE = "Such tickets are cancelled whole, so their seats in other rooms become free too.";

/** Returns {root, load, types, revenue, callOff}. `load(entry)` takes the entry of any item. `types()` has the
 * entries of its ticket types, and `revenue(entry)` includes them; both are null while those are unknown.
 * `callOff(item)` has the `ids` to cancel with it, and a `caution` about them. */
export function roomReport(id, signal) {
  const [list, guests] = [make("div"), guestList(signal)];
  const omitted = warning(`${TOO_MANY} Only the first ${MAX_TYPES} are counted on this page.`);
  const add = linkTo("item", { kind: "ticket", room: id }, "Add ticket type", { class: "button quiet" });
  const typesCard = card("Ticket types", list, hasScope("manage") ? add : "");
  const root = make("div", { class: "stack", hidden: "" }, omitted, typesCard, guests.root);
  let types = null;
  let elsewhere = [];
  let due = 0;
  const hurry = () => {
    due = 0;
  };
  document.addEventListener("changed", hurry, { signal });

  function callOff({ price, on_sale: onSale }) {
    if (price && onSale) return { ids: [id] }; // such as a lunch, which can be cancelled without its tickets
    if (!omitted.hidden) return { ids: [] };
    const caution = elsewhere.length ? [...elsewhere, CANCELLED_WHOLE].join(" ") : "";
    return { ids: [...types.map(({ item }) => item.item), id], caution };
  }

  function typesList() {
    if (!types.length) return [make("p", { class: "empty" }, "No ticket types yet")];
    const passes = elsewhere.length ? [make("p", { class: "counted elsewhere" }, elsewhere.join(" "))] : [];
    return [stockTable(types), ...passes, make("p", { class: "soft counted" }, COUNTED)];
  }

  async function load({ item }) {
    const started = performance.now();
    if (started < due) return;
    const entries = item.is_room ? await readEvent(id, signal) : [];
    const found = typesIn(entries, id);
    types = found.slice(0, MAX_TYPES);
    elsewhere = otherRooms(id, types);
    due = started + Math.min(REST_FACTOR * (performance.now() - started), MAX_REST_MS);
    omitted.hidden = found.length <= MAX_TYPES;
    patch(list, ...typesList());
    typesCard.hidden = !types.length && Boolean(item.price);
    root.hidden = !item.is_room;
    if (!root.hidden) guests.show([...types.map((each) => each.item), item]);
  }

  function revenue(entry) {
    if (!types) return null;
    const amounts = [entry, ...types].map((each) => each.revenue);
    return amounts.every(Number.isInteger) ? amounts.reduce((sum, each) => sum + each) : null;
  }
  return { root, load, types: () => types, revenue, callOff };
}
