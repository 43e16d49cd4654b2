// A change that arrives in a link, as it does from a failed frontend, and the review of an interrupted change.
// Anyone can write such a link, so only its request is kept, and the staff review all of it before it is sent.

import { askFirst } from "../confirm.js";
import { capitalized, make } from "../dom.js";
import { isKey } from "../moving.js";
import { NO_OWN_LIMIT } from "./capacity.js";
import { makeFields } from "./item-fields.js";
import { paragraph, warning } from "./parts.js";

// Each is [request, scope, doing, done].
const ROUTES = [
  [/^POST v1\/items$/, "manage", "Creating an item", "Created the item."],
  [/^PATCH v1\/items$/, "manage", "Changing items", "Changed the items."],
  [/^PATCH v1\/items\/(\w[\w.-]{0,63})$/, "manage", "Changing item $1", "Changed item $1."],
  [/^POST v1\/orders$/, "sell", "Placing an order", "Placed the order."],
  [/^POST v1\/orders\/(\d+)\/confirm$/, "sell", "Confirming order $1", "Confirmed order $1."],
  [/^POST v1\/orders\/(\d+)\/cancel$/, "sell", "Cancelling order $1", "Cancelled order $1."],
];
const CONDITIONS = ["if_revision", "if_state", "replaces_request_id"]; // they can only prevent a change

/** The change to keep, or null if these pages cannot have made it. */
export function foreignChange({ method, path, body, key, orderKey, at, store }) {
  const request = `${method} ${path}`;
  const [pattern, scope, ...texts] = ROUTES.find(([each]) => each.test(request)) ?? [];
  if (!pattern || !isKey(key) || !body) return null;
  const [doing, done] = texts.map((text) => request.replace(pattern, text));
  return { scope, method, path: String(path), body, key, orderKey, store, doing, done, at: Math.min(at, Date.now()) || 0, foreign: true };
}

function rowsOf(body) {
  const fields = makeFields(true, Boolean(body?.uses) || body?.capacity === NO_OWN_LIMIT);
  return Object.entries(body ?? {}).flatMap(([name, value]) => {
    if (CONDITIONS.includes(name)) return [];
    if (["items", "lines"].includes(name) && Array.isArray(value)) return value.flatMap(rowsOf);
    const row = (label, text) => [make("dt", {}, label), make("dd", {}, text)];
    try {
      return row(fields[name].label, fields[name].describe(value));
    } catch (error) {
      return row(name && capitalized(name.replaceAll("_", " ")), JSON.stringify(value)); // the form has no such field or value
    }
  });
}

/** Resolves to whether the change is to be sent. */
export function review({ doing, body, foreign, author }) {
  const linked = "Continue only if you made this change yourself, just before a frontend failed. A link from someone else can also bring you here.";
  const inherited = `This change is from an earlier sign-in${author?.name ? `, as “${author.name}”` : ""}. If you continue, it is sent under your name.`;
  const content = [
    warning(foreign ? linked : inherited),
    make("dl", { class: "changes" }, ...rowsOf(body)),
    paragraph("If it has already taken effect, it is not applied again."),
  ];
  return askFirst(`Continue ${doing[0].toLowerCase()}${doing.slice(1)}?`, content, "Not now", "Continue", "danger");
}
