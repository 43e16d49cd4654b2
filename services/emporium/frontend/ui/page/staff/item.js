// The page of one item: its figures and actions, and the form that creates or edits it.

import { hasScope } from "../access.js";
import { askFirst } from "../confirm.js";
import { capitalized, count, make, patch, report, write } from "../dom.js";
import { money } from "../money.js";
import { isIdle, keepingNotice, submit } from "./changes.js";
import { changeItem, closeSale, nameOf, openSale, restock } from "./item-actions.js";
import { makeFields } from "./item-fields.js";
import { readEntries } from "./items.js";
import { LIVE_MS, keepLoaded } from "./loading.js";
import { go, linkTo, urlOf } from "./navigation.js";
import { badge, button, entitle, heading, pageHead, paragraph, tile } from "./parts.js";
import { isOpen, orDash } from "./stock.js";

const back = () => linkTo("items", {}, "← Items", { class: "back" });

/** A form that passes the values of the changed fields to `save`, which resolves as `submit` does.
 * `follow(item)` takes in the store's current values, except in fields that the user has changed. */
function itemForm(isNew, save) {
  const fields = makeFields(isNew);
  const stored = Object.fromEntries(Object.entries(fields).map(([name, each]) => [name, each.text()]));
  const said = make("p", { class: "said", role: "status" });
  const group = (title, about, ...names) => {
    const roots = names.filter((name) => fields[name]).map((name) => fields[name].root);
    const inputs = make("fieldset", { class: "fields", "aria-label": title, disabled: !hasScope("manage") && "" }, ...roots);
    return make("div", { class: "group" }, make("div", {}, make("h2", {}, title), make("p", { class: "soft" }, about)), inputs);
  };
  const send = async (event) => {
    event.preventDefault();
    if (!isIdle()) return;
    const changed = Object.entries(fields).filter(([name, each]) => each.text() !== stored[name]);
    const texts = new Map(changed.map(([, each]) => [each, each.text()]));
    report(said, ...(changed.length ? [null, ""] : ["unchanged", "Nothing has changed."]));
    if (!changed.length) return;
    const { data, problem } = await save(Object.fromEntries(changed.map(([name, each]) => [name, each.parse(each.text())])), fields);
    for (const [name, each] of data ? changed : []) {
      if (each.text() === texts.get(each)) each.setText((stored[name] = each.format(data[name])));
    }
    if (!problem) return;
    const cause = fields[problem.reason === "item_exists" ? "item" : problem.field?.split(".")[0]];
    report(said, "rejected", `${cause ? `${cause.label}: ` : ""}${capitalized(problem.detail)}.`);
    cause?.input.focus();
  };
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone.replaceAll("_", " ");
  const saving = hasScope("manage") ? make("button", {}, isNew ? "Create item" : "Save changes") : "Editing requires the manage token.";
  const root = make(
    "form",
    { class: "card", autocomplete: "off", submit: send },
    group("Details", "Existing orders keep their price.", "item", "title", "price", "stock", "limit_per_customer", "topic"),
    group("Availability", `Times are in your time zone, ${zone}.`, "on_sale", "sale_starts_at", "sale_ends_at"),
    group("Uses", "Each unit sold also takes units of these items, such as a seat in the hall.", "uses"),
    make("footer", {}, said, saving),
  );
  const follow = (item) => {
    for (const [name, each] of Object.entries(fields)) {
      const text = each.format(item[name]);
      if (text !== stored[name] && each.text() === stored[name]) each.setText(text);
      stored[name] = text;
    }
  };
  return { root, follow };
}

function newItemPage(signal) {
  const { root } = itemForm(true, async (body) => {
    const name = nameOf([{ title: body.title ?? body.item }]);
    const outcome = await submit({ scope: "manage", method: "POST", path: "v1/items", body, doing: `Creating ${name}`, done: `Created ${name}.` });
    if (outcome.data && !signal.aborted) keepingNotice(() => go(urlOf("item", { id: body.item }), true));
    return outcome;
  });
  return [pageHead(back(), [heading("New item")]), root];
}

async function saveChanges(item, body, fields) {
  const change = ([name, value]) => {
    const { label, describe } = fields[name];
    return [make("dt", {}, label), make("dd", {}, make("del", {}, describe(item[name])), " → ", make("ins", {}, describe(value)))];
  };
  const [was, will] = [isOpen(item), isOpen({ ...item, ...body })];
  const effect = was === will ? "The changes apply to new orders at once." : `This ${will ? "opens" : "closes"} the sale at once.`;
  const content = [make("dl", { class: "changes" }, ...Object.entries(body).flatMap(change)), paragraph(effect)];
  const name = nameOf([item]);
  if (!(await askFirst(`Save these changes to ${name}?`, content, "Keep editing", "Save", was && !will && "danger"))) return {};
  return changeItem(item, body, `Saving ${name}`, `Saved ${name}.`);
}

export function itemPage({ id }, signal) {
  if (!id) return newItemPage(signal);
  let item = null;
  const [title, facts, figures] = [heading(id), make("p"), make("dl", { class: "tiles" })];
  const form = itemForm(false, (body, fields) => saveChanges(item, body, fields));
  const toggle = button("", () => (isOpen(item) ? closeSale : openSale)([item]));
  const actions = make("div", { class: "buttons", hidden: "" }, button("Restock", () => restock(item)), toggle);
  form.root.hidden = true;
  const { said } = keepLoaded(signal, async () => {
    const [{ sold, revenue, remaining, limitedBy, status, ...entry }] = await readEntries([id]);
    if (signal.aborted) return;
    item = entry.item;
    entitle(title, item.title);
    patch(facts, badge(status[0], status[1]), make("code", {}, id));
    const limit = limitedBy && `limited by ${limitedBy.item}; own stock ${count(item.stock)}`;
    patch(figures, tile("Sold", orDash(sold)), tile("Held", orDash(item.held)), tile("Remaining", count(remaining), limit), tile("Revenue", orDash(revenue, money)));
    write(toggle, isOpen(item) ? "Close sale" : "Open sale");
    form.follow(item);
    form.root.hidden = false;
    actions.hidden = !hasScope("manage");
  }, LIVE_MS);
  return [pageHead(back(), [title, facts], actions), said, figures, form.root];
}
