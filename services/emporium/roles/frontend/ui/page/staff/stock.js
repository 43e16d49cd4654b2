// What an item's fields and sales mean for buyers, and the table that shows it.
//
// An entry is an element of `items` in /v1/sales. `sold` and `revenue` may be missing.

import { count, dateTime, draw, make } from "../dom.js";
import { model, storeNow } from "../model.js";
import { money } from "../money.js";
import { excessOf, hasCapacity, hasOwnLimit, unitsIn } from "./capacity.js";
import { linkTo } from "./navigation.js";
import { badge, hasNamesake, table } from "./parts.js";

/** The time that sale windows and holds are compared with, in ms since 1970. */
export function clusterNow() {
  const leader = model.cluster.replicas.find(({ role, leading }) => role === "catalog" && leading);
  return storeNow() - 1000 * (leader?.clock_offset_seconds ?? 0);
}

export const isBefore = (item) => Date.parse(item.sale_starts_at) > clusterNow();
export const isAfter = (item) => Date.parse(item.sale_ends_at) <= clusterNow();
export const isOpen = (item) => item.on_sale !== false && !isBefore(item) && !isAfter(item);
/** Whether an item is on sale now or later. */
export const isCurrent = (item) => item.on_sale && !isAfter(item);

/** A room's users may be missing from the entries, so a room without a price also counts as shared. */
const isShared = (item, users) => users.length || (hasCapacity(item) ? item.is_room && !item.price : item.uncounted_units || item.deducted_units);

function statusOf({ item, remaining, users, unusable }) {
  if (item.on_sale === false) return isShared(item, users) ? ["shared", item.is_room ? "Room" : "Shared stock"] : ["closed", "Not on sale"];
  if (unusable) return ["closed", "Not on sale", `cannot use ${unusable}; correct its Uses`];
  if (isAfter(item)) return ["closed", "Ended", dateTime(item.sale_ends_at)];
  if (isBefore(item)) return ["scheduled", "Scheduled", `opens ${dateTime(item.sale_starts_at)}`];
  if (remaining === 0) return ["sold-out", "Sold out"];
  return ["open", "On sale", item.sale_ends_at && `until ${dateTime(item.sale_ends_at)}`];
}

/** The `sold` and `held` units. A room's own counts do not follow a move, so it takes those of its
 * users if they explain its occupancy, and has none if neither do. */
function splitOf({ item, sold }, entries) {
  const [own, used] = [{ sold, held: item.held }, { sold: 0, held: 0 }];
  if (!hasCapacity(item)) return own;
  for (const each of entries) {
    used.sold += each.sold * unitsIn(each.item.uses, item.item);
    used.held += each.item.held * unitsIn(each.item.uses, item.item);
  }
  return [used, own].find((each) => each.sold + each.held === item.occupied) ?? {};
}

/** Adds to each entry its `status` and `split`, the `users` among the others, how many can be bought now
 * (`remaining`), and the used item that allows fewer than its own stock (`limitedBy`).
 * `remaining` is null if the item has no limit of its own, and its used items are not among the entries.
 * `lackingSeats` lists the item and its used items if they have uncounted units. */
export function analysed(entries) {
  const items = entries.map(({ item }) => item);
  return entries.map((entry) => {
    const { item } = entry;
    const found = { ...entry, remaining: item.stock, users: items.filter(({ uses }) => Object.hasOwn(uses ?? {}, item.item)) };
    for (const [id, units] of Object.entries(item.uses ?? {})) {
      const used = items.find((each) => each.item === id);
      // An entry of /v1/sales comes with its used items, unless a recovery has lost them.
      if (entry.sold !== undefined && (!used || (entry.revision && Object.keys(used.uses ?? {}).length))) {
        Object.assign(found, { remaining: 0, unusable: used ? `“${used.title}”` : id });
      }
      const allowed = Math.floor(used?.stock / units);
      if (allowed < found.remaining) Object.assign(found, { remaining: allowed, limitedBy: used });
    }
    if (!hasOwnLimit(item) && found.remaining === item.stock) found.remaining = null;
    const lackingSeats = items.filter((each) => each.uncounted_units && (each === item || Object.hasOwn(item.uses ?? {}, each.item)));
    return { ...found, lackingSeats, split: splitOf(entry, entries), status: statusOf(found) };
  });
}

export const orDash = (value, format = count) => (value === null || value === undefined ? "–" : format(value));
export const itemLink = ({ item, title }) => linkTo("item", { id: item }, title);
const note = (text) => (text ? make("small", {}, text) : "");

export const badges = ({ item, status }) => [badge(status[0], status[1]), ...(excessOf(item) ? [badge("overfull", "Overfull")] : [])];
const occupancy = (item) => (hasCapacity(item) && hasOwnLimit(item) ? `${count(item.occupied)} of ${count(item.capacity)} occupied` : "");

/** A bar of the units that are sold, held, otherwise occupied and without a seat. The figures beside it say the same. */
export function meter({ item, split: { sold = 0, held = 0 }, remaining }) {
  const { deducted_units: deducted = 0, uncounted_units: uncounted = 0 } = item;
  const occupied = item.occupied ?? sold + held + deducted + uncounted;
  const seated = occupied - uncounted;
  const part = (kind, units) => draw("rect", { class: kind, width: `${(100 * units) / Math.max(occupied, seated + remaining, 1)}%`, height: "100%" });
  const parts = Object.entries({ occupied, held: sold + held, sold }).map(([kind, units]) => part(kind, Math.min(units, seated)));
  return draw("svg", { class: "meter", "aria-hidden": "true" }, part("seatless", occupied), ...parts);
}

const COLUMNS = [
  ["Item", "main"], ["Status", "status"], ["Price", "number"], ["Sold", "number"], ["Held", "number"],
  ["Remaining", "number"], ["Revenue", "number"],
];

/** `select(entry)` makes the checkbox of a row. */
export function stockTable(entries, select) {
  const items = entries.map(({ item }) => item);
  const cells = (entry) => {
    const { item, split, revenue, remaining, limitedBy, status, lackingSeats } = entry;
    const lack = (room) => (excessOf(room) ? `is overfull by ${count(excessOf(room))}` : `has ${count(room.uncounted_units)} in all without a seat`);
    const seats = lackingSeats.map((room) => make("small", { class: "seatless" }, `${room.title} ${lack(room)}`));
    const topic = item.topic !== model.cluster.edition && item.topic; // the default says nothing
    const facts = [hasNamesake(item, items) && item.item, topic].filter(Boolean).join(" · ");
    return [
      make("div", { class: "named" }, select?.(entry) ?? "", make("div", {}, itemLink(item), note(facts))),
      [...badges(entry), note(status[2])],
      money(item.price),
      [orDash(split.sold), note(item.deducted_units && `${count(item.deducted_units)} deducted`), meter(entry)],
      orDash(split.held),
      [orDash(remaining), note(occupancy(item)), note(limitedBy && `limited by ${limitedBy.title}`), ...seats],
      orDash(revenue, money),
    ];
  };
  return table(COLUMNS, entries.map(cells));
}
