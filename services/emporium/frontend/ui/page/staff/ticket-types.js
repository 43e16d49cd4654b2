// The ticket types of a room: which they are, where else they admit, and which of them its buttons change.

import { call, having, withQuery } from "../api.js";
import { isRoom, unitsIn } from "./capacity.js";
import { inBatches } from "./guests.js";
import { readEntries } from "./loading.js";
import { quoted, someOf } from "./parts.js";
import { isAfter, isBefore, isCurrent } from "./stock.js";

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

/** The entries of the room's ticket types, of which it reads one more than `MAX_TYPES`, and of what they use. */
export async function readEvent(room, signal) {
  const entries = new Map();
  for (const batch of inBatches(await findTypes(room, signal))) {
    for (const entry of await readEntries(batch)) entries.set(entry.item.item, entry);
  }
  return [...entries.values()];
}

export const typesIn = (entries, room) => entries.filter(({ item }) => unitsIn(item.uses, room));

/** A sentence for each other room among the `entries` that some of the `types` admit to. */
export function otherRooms(room, types, entries) {
  const others = entries.map(({ item }) => item).filter((item) => item.item !== room && isRoom(item));
  return others.flatMap((other) => {
    const passes = typesIn(types, other.item).map(({ item }) => quoted(item));
    const verb = passes.length === 1 ? "admits" : "admit";
    return passes.length ? [`${someOf(passes)} also ${verb} to ${quoted(other)}.`] : [];
  });
}

export const typesToClose = (types) => types.filter(({ item }) => isCurrent(item));

/** The ticket types that Open sale `opens`. It `keepsTimes`, so that an early bird stays ended and a late one
 * scheduled, unless nothing would be on sale then. */
export function typesToOpen(types) {
  const unended = types.filter(({ item }) => !isAfter(item));
  const keepsTimes = unended.some(({ item }) => !isBefore(item));
  if (keepsTimes) return { opens: unended.filter(({ item }) => !item.on_sale), keepsTimes };
  return { opens: unended.length ? unended : types, keepsTimes };
}
