// The ticket types of a room: which they are, where else they admit, and which of them its buttons change.

import { call, having, withQuery } from "../api.js";
import { unitsIn } from "./capacity.js";
import { inBatches } from "./guests.js";
import { readEntries } from "./loading.js";
import { quoted, someOf } from "./parts.js";
import { isCurrent, isOpen } from "./stock.js";

export const MAX_TYPES = 500;
export const TOO_MANY = `This room has more than ${MAX_TYPES} ticket types. To open or close them all, download the items, edit the file and import it.`;

async function findTypes(room, signal) {
  const items = [];
  let after = null;
  do {
    const page = await call(withQuery("v1/items", { uses: room, after }), having("items", "next"));
    items.push(...page.items);
    after = page.next;
  } while (after && items.length <= MAX_TYPES && !signal.aborted);
  return items.slice(0, MAX_TYPES + 1);
}

/** The rooms that a ticket admits to. */
function roomsOf({ uses }, entries) {
  const used = Object.keys(uses ?? {}).flatMap((id) => entries.get(id)?.item ?? []);
  return used.filter((each) => each.is_room);
}

/** Gives each entry its `rooms`, and a closed ticket those that it `awaits`. No ticket is on sale or scheduled
 * for them, so they may have been called off. The room `opening` is never among those. */
export async function withRooms(entries, signal, opening) {
  const byItem = new Map(entries.map((entry) => [entry.item.item, entry]));
  const closed = new Map([[opening, false]]);
  for (const entry of entries) {
    entry.rooms = roomsOf(entry.item, byItem);
    const others = isCurrent(entry.item) ? [] : entry.rooms;
    for (const { item } of others) {
      if (!closed.has(item)) closed.set(item, !(await findTypes(item, signal)).some(isCurrent));
    }
    entry.awaits = others.filter(({ item }) => closed.get(item));
  }
  return entries;
}

/** The entries of the room's ticket types, of which it reads one more than `MAX_TYPES`, and of what they use. */
export async function readEvent(room, signal) {
  const entries = new Map();
  for (const batch of inBatches((await findTypes(room, signal)).map(({ item }) => item))) {
    for (const entry of await readEntries(batch)) entries.set(entry.item.item, entry);
  }
  return withRooms([...entries.values()], signal, room);
}

export const typesIn = (entries, room) => entries.filter(({ item }) => unitsIn(item.uses, room));

const admitsTo = ({ rooms }, room) => rooms.some(({ item }) => item === room);

/** For each room in `roomsIn(type)`, its name and those of its `types`, and whether that is only `one`. */
function byRoom(types, roomsIn) {
  const titles = new Map(types.flatMap(roomsIn).map((each) => [each.item, quoted(each)]));
  return [...titles].map(([id, room]) => {
    const passes = types.filter((each) => admitsTo(each, id)).map(({ item }) => quoted(item));
    return { room, passes: someOf(passes), one: passes.length === 1 };
  });
}

/** A sentence for each other room that some of the `types` admit to. */
export function otherRooms(id, types) {
  const others = byRoom(types, ({ rooms }) => rooms.filter(({ item }) => item !== id));
  return others.map(({ room, passes, one }) => `${passes} also ${one ? "admits" : "admit"} to ${room}.`);
}

/** A sentence for each closed room whose seats these tickets would sell. */
export function closedRooms(types) {
  const closed = byRoom(types, ({ awaits }) => awaits);
  return closed.map(({ room, passes }) => `No ticket is on sale for ${room}. ${passes} would sell its seats.`);
}

/** Includes ended tickets, because a late payment ignores a sale's end. */
export const typesToClose = (types) => types.filter(({ item }) => item.on_sale);
export const typesToOpen = (types) => types.filter(({ item }) => !isOpen(item));
