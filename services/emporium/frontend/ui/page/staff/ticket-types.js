// The ticket types of a room: which they are, where else they admit, and which of them its buttons change.

import { call, having, withQuery } from "../api.js";
import { hasCapacity, isRoom, unitsIn } from "./capacity.js";
import { inBatches } from "./guests.js";
import { readEntries } from "./loading.js";
import { quoted, someOf } from "./parts.js";
import { isAfter, isBefore, isCurrent, isOpen } from "./stock.js";

export const MAX_TYPES = 500;
export const TOO_MANY = `This room has more than ${MAX_TYPES} ticket types. To open or close them all, download the items, edit the file and import it.`;

async function findTypes(room, signal) {
  const ids = [];
  let after = null;
  do {
    const page = await call(withQuery("v1/items", { uses: room, after }), having("items", "next"));
    ids.push(...page.items.map(({ item }) => item));
    after = page.next;
  } while (after && ids.length <= MAX_TYPES && !signal.aborted);
  return ids.slice(0, MAX_TYPES + 1);
}

/** The rooms that a ticket admits to. Beside a room with a capacity, an item with a stock is goods, even if it is free. */
function roomsOf({ uses }, entries) {
  const used = Object.keys(uses ?? {}).flatMap((id) => entries.get(id)?.item ?? []);
  return used.filter(used.some(hasCapacity) ? hasCapacity : isRoom);
}

/** The entries of the room's ticket types, of which it reads one more than `MAX_TYPES`, and of what they use.
 * Each also has its `rooms`. */
export async function readEvent(room, signal) {
  const entries = new Map();
  for (const batch of inBatches(await findTypes(room, signal))) {
    for (const entry of await readEntries(batch)) entries.set(entry.item.item, entry);
  }
  return [...entries.values()].map((entry) => ({ ...entry, rooms: roomsOf(entry.item, entries) }));
}

export const typesIn = (entries, room) => entries.filter(({ item }) => unitsIn(item.uses, room));

export const admitsTo = ({ rooms }, room) => rooms.some(({ item }) => item === room);

/** A sentence for each other room that some of the `types` admit to. */
export function otherRooms(room, types) {
  const others = new Map(types.flatMap(({ rooms }) => rooms).map((each) => [each.item, each]));
  others.delete(room);
  return [...others].map(([id, other]) => {
    const passes = types.filter((each) => admitsTo(each, id)).map(({ item }) => quoted(item));
    return `${someOf(passes)} also ${passes.length === 1 ? "admits" : "admit"} to ${quoted(other)}.`;
  });
}

export const typesToClose = (types) => types.filter(({ item }) => isCurrent(item));

/** The ticket types that Open sale `opens`. It `keepsTimes`, so that an early bird stays ended and a late one
 * scheduled, unless nothing would be on sale then. In a room that sells, a pass stays closed, because another
 * of its rooms has closed it. */
export function typesToOpen(all) {
  const own = all.filter(({ rooms }) => rooms.length <= 1);
  const types = own.some(({ item }) => isOpen(item)) ? own : all;
  const unended = types.filter(({ item }) => !isAfter(item));
  const keepsTimes = unended.some(({ item }) => !isBefore(item));
  if (keepsTimes) return { opens: unended.filter(({ item }) => !item.on_sale), keepsTimes };
  return { opens: unended.length ? unended : types, keepsTimes };
}
