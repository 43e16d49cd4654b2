// The elements that the staff's pages are made of.

import { make, write } from "../dom.js";

/** Sets the text of a page's heading, and the title of the tab. */
export function entitle(node, text) {
  write(node, text);
  document.title = `${text} · Emporium`;
  return node;
}

export const heading = (text) => entitle(make("h1", { tabindex: -1 }), text);

/** The top of a page: an optional link to its list, its heading with further facts, and its actions. */
export const pageHead = (back, titles, ...actions) =>
  make("div", { class: "head" }, make("div", {}, back ?? "", make("div", { class: "title" }, ...titles)), make("div", { class: "buttons" }, ...actions));

export const card = (title, body, ...tools) =>
  make("section", { class: "card", "aria-label": title }, make("header", {}, make("h2", {}, title), ...tools), body);

export const button = (text, click, kind = "quiet") => make("button", { type: "button", class: kind, click }, text);

export const badge = (state, text) => make("span", { class: "badge", "data-state": state }, text);

export const tile = (label, value, note = "") =>
  make("div", { "data-figure": label }, make("dt", {}, label), make("dd", {}, value), make("dd", { class: "soft" }, note));

export const empty = (title, ...more) => make("div", { class: "empty" }, make("h2", {}, title), ...more);

export const quoted = ({ title }) => `“${title}”`;

/** Lists a few names, and counts the rest. */
export const someOf = (names) =>
  new Intl.ListFormat("en-GB").format(names.length > 4 ? [...names.slice(0, 3), `${names.length - 3} more`] : names);

/** Whether only its id tells an item from another of the `items`. */
export const hasNamesake = ({ item, title }, items) => title !== item && items.some((other) => other.title === title && other.item !== item);

export const paragraph = (...parts) => make("p", {}, ...parts);
export const warning = (text) => make("p", { class: "warning" }, text);

/** A table whose rows become cards on a phone. Each column is [name, class], and each row lists its
 * cells' contents. The cell of the class `main` names its row. */
export function table(columns, rows) {
  const cell = (content, place) => {
    const [name, kind] = columns[place];
    const [tag, more] = kind === "main" ? ["th", { scope: "row" }] : ["td", { "data-label": name }];
    return make(tag, { class: kind, ...more }, ...[content].flat());
  };
  const heads = columns.map(([name, kind]) => make("th", { scope: "col", class: kind }, make("span", {}, name)));
  const body = rows.map((cells) => make("tr", {}, ...cells.map(cell)));
  return make("table", {}, make("thead", {}, make("tr", {}, ...heads)), make("tbody", {}, ...body));
}

/** An input with its label, a hint and a place for the store's objection. */
export function field(label, input, hint = "") {
  input.id ||= `field-${input.name}`;
  const note = make("p", { id: `${input.id}-hint`, class: "hint" }, hint);
  input.setAttribute("aria-describedby", note.id);
  return make("div", { class: "field" }, make("label", { for: input.id }, label), input, note);
}

export const integerInput = (attributes) => make("input", { type: "number", step: 1, ...attributes });

/** A search form, which passes its text to `search`. `filters` are further controls. */
export function searchForm(label, text, maxlength, search, ...filters) {
  const input = make("input", { type: "search", id: "q", placeholder: label, "aria-label": label, value: text, maxlength });
  const submit = (event) => {
    event.preventDefault();
    search(input.value.trim());
  };
  return make("form", { class: "search", role: "search", submit }, input, ...filters, make("button", { class: "quiet" }, "Search"));
}
