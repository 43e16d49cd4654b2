// Elements, texts and times: what all parts of the page need.

export const byId = (id) => document.getElementById(id);

const fill = (node, attributes, children) => {
  for (const [name, value] of Object.entries(attributes)) set(node, name, value);
  node.append(...children);
  return node;
};

/** An HTML element. Attributes that are functions are listeners; texts are escaped. */
export const make = (tag, attributes = {}, ...children) =>
  fill(document.createElement(tag), attributes, children);

/** An SVG element. */
export const draw = (tag, attributes = {}, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/** Sets an attribute if it differs; null, undefined and false remove it. */
export function set(node, name, value) {
  if (typeof value === "function") node.addEventListener(name, value);
  else if (value === null || value === undefined || value === false) node.removeAttribute(name);
  else if (node.getAttribute(name) !== String(value)) node.setAttribute(name, value);
}

/** Sets a text if it differs, so that a screen reader isn't told again. */
export function write(node, text) {
  const wanted = text === null || text === undefined ? "" : String(text);
  if (node.textContent !== wanted) node.textContent = wanted;
}

/** Sets a status message, and its meaning as `data-state`, which does not depend on the wording. */
export function report(node, state, text) {
  set(node, "data-state", state);
  write(node, text);
}

/** Gives `parent` these children. Those that stay aren't moved, or they would lose the focus. */
export function arrange(parent, nodes) {
  const wanted = new Set(nodes);
  for (const old of [...parent.children]) if (!wanted.has(old)) old.remove();
  nodes.forEach((node, place) => {
    if (parent.children[place] !== node) parent.insertBefore(node, parent.children[place] || null);
  });
}

/** Makes the children of `parent` look like `nodes`, which must have no listeners. Elements that
 * are already there are changed in place, so they keep the focus and the selection. */
export function patch(parent, ...nodes) {
  nodes.forEach((node, place) => {
    const old = parent.childNodes[place];
    if (!old) parent.append(node);
    else if (old.nodeName !== node.nodeName) old.replaceWith(node);
    else if (old.isEqualNode(node)) return;
    else if (!old.attributes) old.data = node.data;
    else {
      for (const name of old.getAttributeNames()) if (!node.hasAttribute(name)) old.removeAttribute(name);
      for (const { name, value } of node.attributes) set(old, name, value);
      patch(old, ...node.childNodes);
    }
  });
  while (parent.childNodes.length > nodes.length) parent.lastChild.remove();
}

const SHORT_ID = 8;

/** The table rows for one item; `cellsWith(id)` makes the cells. A long id is shown in a row of its
 * own above them, so that the figures stay in view. */
export function itemRows(item, cellsWith) {
  if (item.length <= SHORT_ID) return [make("tr", {}, ...cellsWith(item))];
  const cells = cellsWith(make("span", { class: "hidden" }, item));
  const name = make("td", { colspan: cells.length }, item);
  return [make("tr", { class: "long-id", "aria-hidden": "true" }, name), make("tr", {}, ...cells)];
}

/** A group of buttons of which one is pressed. Returns a function that presses one. */
export function choices(parent, options, choose) {
  const buttons = new Map();
  for (const [value, text] of options) {
    const click = () => choose(value);
    const button = make("button", { type: "button", "aria-pressed": "false", click }, text);
    set(button, "value", value);
    buttons.set(value, button);
    parent.append(button);
  }
  return (chosen) => {
    for (const [value, button] of buttons) set(button, "aria-pressed", String(value === chosen));
  };
}

let told = 0;
/** Tells a screen reader. A text that is said twice is announced twice. */
export function announce(text) {
  told += 1;
  byId("announcer").textContent = text + (told % 2 ? "" : "\u00a0");
}

export const count = (number) => number.toLocaleString("en");
export const plural = (number, one, many = `${one}s`) =>
  `${count(number)} ${number === 1 ? one : many}`;

/** A length of time to the millisecond where that says something. */
export function duration(ms) {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 10000) return `${(ms / 1000).toFixed(2)} s`;
  if (ms < 60000) return `${(ms / 1000).toFixed(1)} s`;
  return `${Math.floor(ms / 60000)} min ${Math.floor((ms % 60000) / 1000)} s`;
}

/** A time of day of the viewer's zone, with milliseconds if wanted. */
export function clockTime(at, exact = false) {
  const text = new Date(at).toLocaleTimeString("en-GB");
  return exact ? `${text}.${String(Math.floor(at) % 1000).padStart(3, "0")}` : text;
}

const DATE_TIME = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "short" });
const DATE_SECONDS = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });

/** A date and time of the viewer's zone, with seconds if wanted. */
export const dateTime = (at, exact = false) => (exact ? DATE_SECONDS : DATE_TIME).format(new Date(at));

export const capitalized = (text) => text[0].toUpperCase() + text.slice(1);

/** Saves a file that consists of these texts or blobs. */
export function download(parts, type, name) {
  const address = URL.createObjectURL(new Blob(parts, { type }));
  make("a", { href: address, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(address), 10000);
}

/** Makes a function that runs `show` with the next picture of the screen, once for many calls. */
export function soon(show) {
  let waits = false;
  return () => {
    if (waits) return;
    waits = true;
    requestAnimationFrame(() => {
      waits = false;
      show();
    });
  };
}

export const pause = (ms) => new Promise((done) => setTimeout(done, ms));
