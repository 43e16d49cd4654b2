// A view and its state are in the URL's query, so links, reloads and the Back button all work.

import { withQuery } from "../api.js";
import { askFirst } from "../confirm.js";
import { make } from "../dom.js";

let shown = location.search;
let show = null;
let unsaved = () => [];

export const parameters = () => Object.fromEntries([...new URLSearchParams(location.search)].filter(([, value]) => value));
export const urlOf = (view, state = {}) => withQuery("", { view, ...state });
export const linkTo = (view, state, text, attributes = {}) => make("a", { href: urlOf(view, state), ...attributes }, text);

/** Opens a view. `keepNotice` is for the page of what a change has just created. */
export function go(url, { replace = false, keepNotice = false } = {}) {
  history[replace || url === location.search ? "replaceState" : "pushState"](null, "", url);
  shown = location.search;
  scrollTo(0, 0);
  show({ keepNotice });
}

/** Records a change that the view has made itself. */
export function remember(state) {
  history.replaceState(null, "", urlOf("sale", { ...parameters(), ...state }));
  shown = location.search;
}

/** Until `signal` aborts, leaving asks first while `labels()` lists unsaved fields. */
export function guardEdits(signal, labels) {
  unsaved = () => (signal.aborted ? [] : labels());
}

const mayDiscard = () =>
  askFirst("Leave without saving?", `You have unsaved changes: ${unsaved().join(", ")}.`, "Keep editing", "Discard changes", "danger");

/** Calls `listener` whenever another view is due. The Cluster page is a document of its own. */
export function onNavigation(listener) {
  show = listener;
  addEventListener("beforeunload", (event) => unsaved().length && event.preventDefault());
  addEventListener("popstate", async () => {
    const target = location.search;
    document.querySelector("dialog")?.close();
    if (target === shown) return; // only the fragment has changed
    const stays = unsaved().length && !(await mayDiscard());
    if (target !== location.search) return; // the user has gone further
    if (stays) history.pushState(null, "", shown);
    else {
      shown = target;
      show();
    }
  });
  addEventListener("click", async (event) => {
    const url = event.target.closest("a")?.getAttribute("href");
    const modified = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
    if (modified || !url?.startsWith("?view=") || url === urlOf("cluster")) return;
    event.preventDefault();
    if (!unsaved().length || (await mayDiscard())) go(url);
  });
}
