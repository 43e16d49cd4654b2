// What a change of Uses does to the rooms, and the edits that keep their seats from being sold twice.

import { count, make, plural, write } from "../dom.js";
import { UNCHECKED, capacityOf, hasCapacity, isChecked, seatless, unitsIn } from "./capacity.js";
import { field, paragraph, warning } from "./parts.js";

const REAL_SIZE = "For seats, not for goods. If that is not its real size, set the capacity on its own page first.";

/** What a room with this capacity and occupancy can sell. */
export function outlook(title, capacity, occupied) {
  const start = `“${title}” will have ${count(occupied)} of ${count(capacity)} occupied`;
  if (occupied <= capacity) return paragraph(`${start}, and ${count(capacity - occupied)} free.`);
  return warning(`${start}. It will be overfull by ${count(occupied - capacity)}, and sell nothing until it fits. No order is cancelled.`);
}

/** The seats that a ticket's orders need in a room `before` and `after`, and those that they have `taken`. */
function seatsIn({ item, sold = 0, taken }, uses, id) {
  const [before, after] = [item.uses, uses].map((each) => unitsIn(each, id) * (sold + (item.held ?? 0)));
  return { before, after, taken: taken ? unitsIn(taken, id) : before };
}

const withCapacity = (room, { before, after }) => [outlook(room.item.title, capacityOf(room), room.occupied + after - before)];

function withStock({ title, stock, uncounted_units: uncounted = 0, deduct_earlier_sales: deducts }, { before, after, taken }) {
  const lacking = uncounted + Math.max(0, after - taken) - Math.max(0, before - taken);
  const excess = lacking > stock ? ` It will be overfull by ${count(lacking - stock)}.` : "";
  const effect = deducts ? `Deducting lowers its stock from ${count(stock)} to ${count(Math.max(0, stock - lacking))}.` : "Their seats can be sold again.";
  return [
    taken > after && warning(`“${title}” has no capacity, so ${plural(taken - after, "unit stays", "units stay")} occupied until the existing orders end. Do not restock it to free them, or they can be sold twice.`),
    lacking < 0 && paragraph(`“${title}” gets back ${plural(-lacking, "deducted seat")}.`),
    lacking > 0 && warning(`${seatless(lacking)} in “${title}”. ${effect}${excess}`),
  ];
}

/** The edit that makes a room count earlier orders, as {values, label, hint, isAdvised}, if it needs
 * one. It is offered even without orders, because an order may precede the save. */
function remedyFor(room, grows, { after, taken }) {
  const { item } = room;
  if (hasCapacity(item) || !isChecked(room)) return null;
  if ("occupied" in room) {
    const capacity = capacityOf(room);
    // Freeing units is never the default, because goods may have been shipped.
    const isAdvised = grows && (after > taken || !item.on_sale);
    return { values: { capacity }, label: `Give “${item.title}” a capacity of ${count(capacity)}`, hint: REAL_SIZE, isAdvised };
  }
  if (!grows || item.deduct_earlier_sales) return null;
  return { values: { deduct_earlier_sales: true }, label: `Deduct earlier sales from “${item.title}”`, isAdvised: true };
}

/** For a dialog that sets `uses`. `options` holds a checkbox for each remedy. `plan` takes the entries
 * of the ticket and its rooms, and returns the `content` and the chosen `remedies` as [room, values]. */
export function movePreview(uses) {
  const options = make("div", { class: "stack", hidden: "" });
  const offers = new Map();
  const isChosen = (id, { label, hint, isAdvised }) => {
    if (!offers.has(id)) offers.set(id, options.appendChild(field("", make("input", { type: "checkbox", name: `room-${id}` }), hint)));
    const [text, box] = offers.get(id).children;
    write(text, label);
    options.hidden = offers.get(id).hidden = false;
    box.defaultChecked = isAdvised; // has no effect once the user has chosen
    return box.checked;
  };
  const plan = ([ticket, ...rooms]) => {
    const [content, remedies] = [[], []];
    for (const each of [options, ...offers.values()]) each.hidden = true;
    for (const room of rooms) {
      const id = room.item.item;
      const growth = unitsIn(uses, id) - unitsIn(ticket.item.uses, id);
      if (!growth) continue;
      const seats = seatsIn(ticket, uses, id);
      const remedy = remedyFor(room, growth > 0, seats);
      const values = remedy && isChosen(id, remedy) && remedy.values;
      const next = { ...room.item, ...values };
      if (values) remedies.push([room, values]);
      content.push(...(hasCapacity(next) ? withCapacity(room, seats) : withStock(next, seats)));
    }
    if (!uses && rooms.some(({ item }) => hasCapacity(item))) content.push(warning("Its orders will take no seat in any room, so their seats can be sold again."));
    if (uses && !isChecked(ticket)) content.push(paragraph(`${UNCHECKED} If this item has orders, keep the room's tickets off sale until then.`));
    return { content, remedies };
  };
  return { options, plan };
}
