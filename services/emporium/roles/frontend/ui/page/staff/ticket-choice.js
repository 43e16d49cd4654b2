// The list from which staff choose the ticket types to open. It preselects none: the store does not record
// whether a closed ticket was paused, withdrawn or called off.

import { arrange, dateTime, make, write } from "../dom.js";
import { money } from "../money.js";
import { button, field, hasNamesake, paragraph, quoted, someOf } from "./parts.js";
import { isBefore } from "./stock.js";

const ABOUT = "Select the tickets to open. The list includes any that were withdrawn or called off.";
const FEW = 4; // these need no shortcut

/** What staff should know before they give a ticket these `values`. */
function cautionsOf({ item, awaits }, values) {
  const cautions = [];
  if ("sale_ends_at" in values) cautions.push(`Ended ${dateTime(item.sale_ends_at)}; opening removes its end.`);
  if ("sale_starts_at" in values) cautions.push(`Starts ${dateTime(item.sale_starts_at)}; opening starts it now.`);
  if (awaits.length) cautions.push(`No ticket is on sale for ${someOf(awaits.map(quoted))}.`);
  return cautions;
}

/** Returns {root, offer}. `offer(types)` lists these entries, and returns the selected ones.
 * `valuesOf(item)` is the change that opens a ticket. */
export function ticketChoice(valuesOf) {
  const rows = new Map();
  const list = make("div", { class: "stack" });
  let ordinary = []; // the boxes of the tickets without cautions
  const shortcut = button("", () => {
    for (const box of ordinary) box.checked = true;
    list.dispatchEvent(new Event("input", { bubbles: true }));
  });

  function rowOf(entry, items) {
    const { item } = entry;
    if (!rows.has(item.item)) {
      const box = make("input", { type: "checkbox", name: `open-${item.item}` });
      rows.set(item.item, { box, root: field("", box) });
    }
    const { box, root } = rows.get(item.item);
    const cautions = cautionsOf(entry, valuesOf(item));
    const facts = isBefore(item) && !item.on_sale ? [`Keeps its start, ${dateTime(item.sale_starts_at)}.`] : [];
    const name = hasNamesake(item, items) ? `${item.title} (${item.item})` : item.title;
    write(root.querySelector("label"), `${name}, ${money(item.price)}`);
    write(root.querySelector(".hint"), [...facts, ...(cautions.length ? ["Caution:", ...cautions] : [])].join(" "));
    return { entry, box, root, isOrdinary: !cautions.length };
  }

  function offer(types) {
    const items = types.map(({ item }) => item);
    const offered = types.map((entry) => rowOf(entry, items));
    for (const id of rows.keys()) if (!items.some(({ item }) => item === id)) rows.delete(id);
    arrange(
      list,
      offered.map(({ root }) => root),
    );
    ordinary = offered.filter(({ isOrdinary }) => isOrdinary).map(({ box }) => box);
    const isAll = ordinary.length === offered.length;
    write(shortcut, isAll ? "Select all" : `Select the ${ordinary.length} without a caution`);
    shortcut.hidden = ordinary.length <= FEW;
    return offered.filter(({ box }) => box.checked).map(({ entry }) => entry);
  }

  const attributes = { class: "stack ticket-choice", role: "group", "aria-label": "Tickets to open" };
  return { root: make("div", attributes, paragraph(ABOUT), shortcut, list), offer };
}
