// Opens and closes the sales of items, and of a room's ticket types. Each asks first, with the store's preview.

import { make } from "../dom.js";
import { decideAbout, editOf, nameOf, newsOf, subjectOf } from "./item-actions.js";
import { paragraph, quoted, warning } from "./parts.js";
import { isAfter, isBefore, isCurrent } from "./stock.js";
import { ticketChoice } from "./ticket-choice.js";
import {
  closedRooms,
  MAX_TYPES,
  otherRooms,
  readEvent,
  TOO_MANY,
  typesIn,
  typesToClose,
  typesToOpen,
  withRooms,
} from "./ticket-types.js";

const LATE_PAYMENTS =
  "Open holds can still be paid. A payment that arrives after its hold has expired gets no tickets, so it needs a refund.";
const ALREADY_MADE = { obstacle: "This change has already been made." };
const OPEN = { verb: "Open", doing: "Opening", done: "Opened" };
const CLOSE = { verb: "Close", doing: "Closing", done: "Closed" };

/** Also removes the start or end that would keep an item closed. */
const opened = (item) => ({
  on_sale: true,
  ...(isBefore(item) && { sale_starts_at: null }),
  ...(isAfter(item) && { sale_ends_at: null }),
});

/** Like `opened`, but a ticket that was closed before its start returns to its schedule. */
const reopened = (item) => (!item.on_sale && isBefore(item) ? { on_sale: true } : opened(item));

/** The proposal to give each of the `entries` its `valuesOf(item)`, with a warning for each closed room. */
function opening(entries, valuesOf) {
  const risks = closedRooms(entries);
  const notes = risks.map((text) => make("p", { class: "waiting warning" }, text));
  return { change: entries.map((entry) => editOf(entry, valuesOf(entry.item))), notes, risks };
}

const closing = (entries) => ({ change: entries.map((entry) => editOf(entry, { on_sale: false })), notes: [] });

function unsavedNotes(unsaved) {
  const text = `You have unsaved changes: ${unsaved.join(", ")}. The sale opens without them.`;
  return unsaved.length ? [warning(text)] : [];
}

/** Like `decideAbout`, with the words for this `sale`. */
function switchSale({ verb, doing, done }, sale, subject, propose, controls) {
  const described = (entries) => ({ ...propose(entries), doing: `${doing} ${sale}`, done: `${done} ${sale}.` });
  return decideAbout(subject, described, { question: `${verb} ${sale}?`, yes: `${verb} sale`, ...controls });
}

/** `unsaved` lists the labels of the form's changed fields. */
export function openSale(items, signal, unsaved = []) {
  const { read, news } = subjectOf(items);
  const subject = { read: async () => withRooms(await read(), signal), news };
  const propose = (entries) => opening(entries.slice(0, items.length), opened);
  return switchSale(OPEN, `the sale of ${nameOf(items)}`, subject, propose, { options: unsavedNotes(unsaved) });
}

export function closeSale(items) {
  const propose = (entries) => closing(entries.slice(0, items.length));
  const options = [paragraph(LATE_PAYMENTS)];
  return switchSale(CLOSE, `the sale of ${nameOf(items)}`, subjectOf(items), propose, { options });
}

/** Asks to change the sale of a room's ticket types, which it keeps reading, so that it misses no new one.
 * `propose(types, entries)` is as for `decideAbout`. */
function switchTickets(action, room, signal, propose, controls) {
  const id = room.item;
  const news = (before, now) => {
    const earlier = new Map(typesIn(before, id).map((each) => [each.item.item, each]));
    const about = (each) =>
      earlier.has(each.item.item)
        ? newsOf(earlier.get(each.item.item), each, now)
        : `${quoted(each.item)} has just been added.`;
    return typesIn(now, id).map(about).filter(Boolean).join(" ");
  };
  const checked = (entries) => {
    const types = typesIn(entries, id);
    return types.length > MAX_TYPES ? { obstacle: TOO_MANY } : propose(types, entries);
  };
  const subject = { read: () => readEvent(id, signal), news };
  return switchSale(action, `the ticket sale of ${quoted(room)}`, subject, checked, controls);
}

/** Names the other rooms that the `chosen` ticket types admit to. */
function elsewhere({ doing }, room, chosen) {
  const passes = otherRooms(room.item, chosen);
  const text = `${passes.join(" ")} ${doing} a ticket's sale applies to all its rooms.`;
  return passes.length ? [make("p", { class: "elsewhere" }, text)] : [];
}

export function openTickets(room, signal, unsaved) {
  const choice = ticketChoice(reopened);
  const propose = (types) => {
    const closed = typesToOpen(types);
    if (!closed.length) return ALREADY_MADE;
    const chosen = choice.offer(closed);
    if (!chosen.length) return { prompt: "No ticket is selected." };
    const proposal = opening(chosen, reopened);
    return { ...proposal, notes: [...proposal.notes, ...elsewhere(OPEN, room, chosen)] };
  };
  const controls = { inputs: [choice.root], options: unsavedNotes(unsaved), isChoice: true };
  return switchTickets(OPEN, room, signal, propose, controls);
}

export function closeTickets(room, signal) {
  const propose = (types, entries) => {
    const chosen = typesToClose(types);
    if (!chosen.length) return ALREADY_MADE;
    const now = entries.find(({ item }) => item.item === room.item)?.item;
    const direct = `${quoted(room)} itself stays on sale. To stop that too, choose “Close direct sale”.`;
    return { ...closing(chosen), notes: [now && isCurrent(now) && warning(direct), ...elsewhere(CLOSE, room, chosen)] };
  };
  return switchTickets(CLOSE, room, signal, propose, { options: [paragraph(LATE_PAYMENTS)] });
}
