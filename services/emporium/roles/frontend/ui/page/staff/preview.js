// The store's preview of a change of items: old and new values, and effects.

import { callAs } from "../access.js";
import { having } from "../api.js";
import { capitalized, count, make } from "../dom.js";
import { makeFields } from "./item-fields.js";
import { explain } from "./results.js";

function effectLine({ kind, harmful, items, text }, titleOf) {
  const startsWithName = items.some((id) => [id, titleOf(id)].some((name) => text.startsWith(`${name} `)));
  const sentence = startsWithName ? text : capitalized(text); // a name keeps its case
  const remedy = kind === "limits_room" ? " To remove that limit, choose “Set own limit” on the ticket's page." : "";
  return make("p", { class: harmful && "warning", "data-effect": kind }, `${sentence}.${remedy}`);
}

function row({ label, describe }, values, isNew, titleOf) {
  const before = isNew ? [] : [make("del", {}, describe(values.old, titleOf)), " → "];
  return [make("dt", {}, label), make("dd", {}, ...before, make("ins", {}, describe(values.new, titleOf)))];
}

const section = (title, rows) => make("div", {}, make("h3", {}, title), make("dl", { class: "changes" }, ...rows));

function changeSection({ item, is_new: isNew, values }, hasUses, titleOf, entered) {
  const fields = makeFields(true, hasUses);
  if (values.capacity) delete values.stock; // it follows from the capacity
  const listed = Object.entries(values).filter(([name]) => !isNew || entered.includes(name));
  const rows = listed.flatMap(([name, each]) => row(fields[name], each, isNew, titleOf));
  return section(titleOf(item), rows);
}

function remainingSection(available, titleOf) {
  const changed = Object.entries(available).filter(([, units]) => units.old !== units.new);
  const describe = (units) => count(units);
  const rows = changed.flatMap(([id, units]) => row({ label: titleOf(id), describe }, units, units.old === null));
  return rows.length && section("Remaining", rows);
}

/** The `content` and `risks` of a dialog's plan and whether the change `isEmpty`, or the `problem` with `body`.
 * `entries` have the items that it changes or uses. Of a new item, it lists only the `entered` fields. */
export async function preview(body, entries, entered) {
  const proposed = body.create ?? body.change;
  const hasUses = (id) =>
    [...proposed, ...entries.map(({ item }) => item)].some(({ item, uses }) => item === id && uses);
  try {
    const expected = having("changes", "effects", "available");
    const answer = await callAs("read", "v1/item-preview", expected, { method: "POST", body });
    const { changes, effects, available, titles } = answer;
    const known = [...(body.create ?? []), ...entries.map(({ item }) => item)].map(({ item, title }) => [item, title]);
    const names = new Map([...known, ...Object.entries(titles)]);
    const titleOf = (id) => names.get(id) ?? id;
    const lines = (wanted) =>
      effects.filter((each) => each.harmful === wanted).map((each) => effectLine(each, titleOf));
    const values = changes.map((each) => changeSection(each, hasUses(each.item), titleOf, entered));
    const content = [...lines(true), ...values, remainingSection(available, titleOf), ...lines(false)];
    const harmful = effects.filter((each) => each.harmful);
    // Other numbers change with every sale, but a larger excess needs a new decision.
    const risks = harmful.map(({ kind, items, text }) => (kind === "overfull" ? text : `${kind} ${items}`));
    return { content, risks, isEmpty: !changes.length };
  } catch (error) {
    if (![400, 404].includes(error.problem?.status)) throw error;
    const said = make(
      "p",
      { class: "problem", "data-state": "rejected" },
      explain(error.problem, hasUses(proposed[0].item)),
    );
    return { content: [said], problem: error.problem };
  }
}
