// What a change of Uses does to the rooms, and the edits that keep their seats from being sold twice.

import { count, make, plural, set, write } from "../dom.js";
import { REAL_SIZE, UNCHECKED, hasCapacity, isChecked, seatless, suggestedCapacity, unitsIn } from "./capacity.js";
import { MAX_STOCK } from "./item-fields.js";
import { field, integerInput, paragraph, warning } from "./parts.js";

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

function withCapacity({ title, capacity }, occupied, { before, after }) {
  return [capacity === null ? paragraph(`Enter the size of “${title}” below.`) : outlook(title, capacity, occupied + after - before)];
}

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
    const capacity = suggestedCapacity(room);
    // Freeing units is never the default, because goods may have been shipped.
    const isAdvised = grows && (after > taken || !item.on_sale);
    return { values: { capacity }, label: `Give “${item.title}” a capacity`, hint: "For seats, not for goods.", isAdvised };
  }
  if (!grows || item.deduct_earlier_sales) return null;
  return { values: { deduct_earlier_sales: true }, label: `Deduct earlier sales from “${item.title}”`, isAdvised: true };
}

/** A room's controls. `show` takes its remedy, if any, and returns the values if it is chosen. */
function makeOffer(id) {
  const size = integerInput({ name: `size-${id}`, required: "", min: 0, max: MAX_STOCK });
  const [choice, sizing] = [field("", make("input", { type: "checkbox", name: `room-${id}` })), field("", size, REAL_SIZE)];
  const [text, box, note] = choice.children;
  const root = make("div", { class: "stack" }, choice, sizing);
  const show = (title, remedy) => {
    const { values, label = "", hint = "", isAdvised } = remedy ?? {};
    write(text, label);
    write(note, hint);
    write(sizing.firstChild, `Size of “${title}”`);
    box.defaultChecked = isAdvised; // defaults have no effect once the user has chosen
    set(size, "value", values?.capacity);
    root.hidden = !remedy;
    sizing.hidden = size.disabled = !box.checked || values?.capacity === undefined;
    if (size.disabled) return box.checked && values;
    return { capacity: size.validity.valid ? Number(size.value) : null };
  };
  return { root, show };
}

/** For a dialog that sets `uses`. `options` holds the controls of each remedy. `plan` takes the entries
 * of the ticket and its rooms, and returns the `content` and the chosen `remedies` as [room, values]. */
export function movePreview(uses) {
  const options = make("div", { class: "stack", hidden: "" });
  const offers = new Map();
  const plan = ([ticket, ...rooms]) => {
    const [content, remedies] = [[], []];
    const absent = new Map(offers);
    for (const room of rooms) {
      const { item: id, title } = room.item;
      const growth = unitsIn(uses, id) - unitsIn(ticket.item.uses, id);
      if (!growth) continue;
      if (!absent.delete(id)) {
        offers.set(id, makeOffer(id));
        options.append(offers.get(id).root);
      }
      const seats = seatsIn(ticket, uses, id);
      const values = offers.get(id).show(title, remedyFor(room, growth > 0, seats));
      const next = { ...room.item, ...values };
      if (values) remedies.push([room, values]);
      content.push(...("capacity" in next ? withCapacity(next, room.occupied, seats) : withStock(next, seats)));
    }
    for (const offer of absent.values()) offer.show("", null);
    options.hidden = [...options.children].every(({ hidden }) => hidden);
    if (!uses && rooms.some(({ item }) => hasCapacity(item))) content.push(warning("Its orders will take no seat in any room, so their seats can be sold again."));
    if (uses && !isChecked(ticket)) content.push(paragraph(`${UNCHECKED} If this item has orders, keep the room's tickets off sale until then.`));
    return { content, remedies };
  };
  return { options, plan };
}
