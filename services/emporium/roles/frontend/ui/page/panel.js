// The panel beside the map: one view at a time, chosen by tabs.

import { byId, make, set, write } from "./dom.js";

const views = []; // {name, tab, view, shown}
let current = null;

/** Whether people see this view now. */
export const isShown = (name) => current === name && !document.hidden;

export function show(name, focus = false) {
  if (current !== name) byId("views").scrollTop = 0; // the views share one scrolling box
  current = name;
  for (const each of views) {
    const chosen = each.name === name;
    set(each.tab, "aria-selected", String(chosen));
    set(each.tab, "tabindex", chosen ? "0" : "-1");
    each.view.hidden = !chosen;
    if (chosen && focus) each.tab.focus();
    if (chosen) each.shown();
  }
}

/** Adds a view. `shown` is called when it is opened. Returns what sets a number beside its name. */
export function addView(name, title, view, shown = () => {}) {
  const badge = make("span", { class: "badge", hidden: "" });
  const tab = make(
    "button",
    {
      ...{ type: "button", role: "tab", id: `tab-${name}`, "aria-controls": `view-${name}` },
      click: () => show(name),
    },
    title,
    badge,
  );
  set(view, "id", `view-${name}`);
  set(view, "role", "tabpanel");
  set(view, "tabindex", "0");
  set(view, "aria-labelledby", `tab-${name}`);
  views.push({ name, tab, view, shown });
  byId("tabs").append(tab);
  byId("views").append(view);
  return (number) => {
    badge.hidden = !number;
    write(badge, number || "");
  };
}

/** Shows or hides the tab of a view that not every store has. */
export function offerView(name, offered) {
  views.find((each) => each.name === name).tab.hidden = !offered;
  if (!offered && current === name) show(views[0].name);
}

const STEPS = { ArrowRight: 1, ArrowLeft: -1 };

export function startPanel() {
  byId("tabs").addEventListener("keydown", ({ key }) => {
    if (!(key in STEPS)) return;
    const offered = views.filter(({ tab }) => !tab.hidden);
    const place = offered.findIndex(({ name }) => name === current);
    show(offered[(place + STEPS[key] + offered.length) % offered.length].name, true);
  });
  show(views[0].name);
}
