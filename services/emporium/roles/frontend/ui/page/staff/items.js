// The Items page: one page of the catalog or of a search, with live stock.

import { hasScope } from "../access.js";
import { make, patch, write } from "../dom.js";
import { findItems } from "../search.js";
import { UNCHECKED, isChecked } from "./capacity.js";
import { commandHint } from "./command.js";
import { itemExport } from "./export.js";
import { LIVE_MS, keepLoaded, readEntries } from "./loading.js";
import { go, linkTo, urlOf } from "./navigation.js";
import { button, empty, heading, pageHead, paragraph, searchForm, warning } from "./parts.js";
import { closeSale, openSale } from "./sale-actions.js";
import { analysed, stockTable } from "./stock.js";

function nothing(text) {
  if (text) return empty(`Nothing found for “${text}”`, paragraph("Every word must occur in the id, title or topic."));
  return empty("No items yet", paragraph("Add items here, or load a spreadsheet with “emporium import FILE”."));
}

export function itemsPage({ q = "", after }, signal) {
  const manages = hasScope("manage");
  const selected = new Set();
  const [list, pages, chosen] = [make("div", {}, make("p", { class: "empty" }, "Loading items…")), make("footer"), make("span", { role: "status" })];
  const unchecked = warning("");
  const exporting = itemExport(signal);
  let page = null;
  let entries = [];

  // A room's own page switches its ticket types. Here, the buttons would switch the room itself.
  const checkbox = ({ item, status }) =>
    status[0] === "shared" && item.is_room ? make("span", { class: "no-box" }) : make("input", { type: "checkbox", value: item.item, "aria-label": `Select ${item.title}` });
  const show = () => {
    patch(list, entries.length ? stockTable(entries, manages ? checkbox : null) : nothing(q));
    for (const box of list.querySelectorAll("input")) box.checked = selected.has(box.value);
    write(chosen, `${selected.size} selected`);
    exporting.hidden = !entries.length || Boolean(q); // the file always has the whole catalog
    bulk.hidden = !manages || !entries.length;
    for (const each of bulk.querySelectorAll("button")) each.setAttribute("aria-disabled", !selected.size);
  };
  const withSelected = (act) => async () => {
    const items = entries.map(({ item }) => item).filter(({ item }) => selected.has(item));
    if (items.length && (await act(items, signal)).data) selected.clear();
    show();
  };
  const bulk = make("div", { class: "buttons bulk", hidden: "" }, chosen, button("Open sale", withSelected(openSale)), button("Close sale", withSelected(closeSale)));
  list.addEventListener("change", ({ target }) => {
    selected[target.checked ? "add" : "delete"](target.value);
    show();
  });

  const find = (cursor) => findItems({ text: q, after: cursor }, () => signal.aborted);
  // New items are added at the end of the catalog.
  const hasGrown = async () => !q && !page.next && (await find(page.items.at(-1)?.item ?? after)).items.length > 0;
  const { said } = keepLoaded(signal, async () => {
    if (!page || (await hasGrown())) page = await find(after);
    if (!entries.length) {
      entries = analysed(page.items.map((item) => ({ item }))); // shown while their sales are counted
      show();
    }
    const link = (cursor, text) => linkTo("items", { q, after: cursor }, text, { class: "button quiet" });
    patch(pages, ...[after && link(null, "First page"), page.next && link(page.next, "Next page")].filter(Boolean));
    entries = (await readEntries(page.items.map(({ item }) => item))).slice(0, page.items.length);
    write(unchecked, entries.some((each) => each.item.uses && !isChecked(each)) ? UNCHECKED : "");
    show();
  }, LIVE_MS);

  const search = searchForm("Title, topic or id", q, 200, (text) => go(urlOf("items", { q: text })));
  const add = manages ? linkTo("item", {}, "Add item", { class: "button" }) : "";
  const importing = commandHint("Import a file", "The command adds and changes items from a spreadsheet or an edited download. It shows a preview and asks first.");
  importing.show(manages ? ["import FILE"] : []);
  return [pageHead(null, [heading("Items")], exporting, add), said, unchecked, make("div", { class: "card" }, make("header", {}, search, bulk), list, pages), importing.root];
}
