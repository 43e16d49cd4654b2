// The audit: for each item, first stock + restocked − bought + sold back = stock; and the replicas' digests.

import { callAs, mayReadOrders, settingsKnown } from "./access.js";
import { having, withQuery } from "./api.js";
import { clockTime, count, itemRows, make, report, set, write } from "./dom.js";
import { model, on } from "./model.js";
import { addView } from "./panel.js";
import { signInPrompt } from "./signin.js";
import { NO_OWN_LIMIT } from "./staff/capacity.js";

const AUDIT_MS = 30000;
const PAGE_ITEMS = 100;

/** Only the customers of some editions can sell units back. */
const sellsBack = () => model.cluster.sides?.includes("sell");
const columns = () => ["Item", "Initial", "Added", "Ordered", ...(sellsBack() ? ["Sold back"] : []), "Stock", "Valid"];

/** Hides the figures that follow from having no limit, which remain after the item gets one. */
const figure = (units) => (Math.abs(units) > 0.99 * NO_OWN_LIMIT && Math.abs(units) <= NO_OWN_LIMIT ? "–" : count(units));

function rowsOf({ item, first, restocked, bought, sold, stock, good }) {
  const numbers = [first, restocked, bought, ...(sellsBack() ? [sold] : []), stock];
  const cells = numbers.map((number) => make("td", {}, figure(number)));
  cells.push(make("td", { class: good ? "" : "bad" }, good ? "yes" : "no"));
  return itemRows(item, (id) => [make("th", { scope: "row" }, id), ...cells]);
}

/** A group's result as [state, text]. `equal` is null for a replica that was not compared. */
function comparison(role, own) {
  const equal = own.filter((each) => each.equal);
  if (own.length === 1) return ["single", `Only one ${role} replica; nothing to compare`];
  if (own.some((each) => each.equal === false)) return ["diverged", `✕ The ${role} replicas have diverged`];
  if (!equal.length) return ["unknown", `The ${role} replicas could not be compared`];
  if (equal.length === own.length) return ["equal", `✓ All ${role} replicas match`];
  return ["partial", `${equal.length} of ${own.length} ${role} replicas match`];
}

function digestLine({ role, id, index, digest, equal }) {
  if (digest === null) return make("li", { "data-state": "silent" }, `${role}-${id} did not respond`);
  const alone = equal === null ? " (not compared)" : "";
  const text = `${role}-${id} at index ${count(index)}${alone} `;
  return make("li", {}, text, make("code", {}, digest.slice(0, 12)));
}

function digests(replicas) {
  const roles = [...new Set(replicas.map(({ role }) => role))];
  return roles.map((role) => {
    const own = replicas.filter((each) => each.role === role);
    const [state, text] = comparison(role, own);
    const head = make("h3", { class: state === "diverged" ? "bad" : "", "data-state": state }, text);
    return make("div", {}, head, make("ul", {}, ...own.map(digestLine)));
  });
}

const VERDICTS = {
  true: ["good", "✓ Audit passed"],
  false: ["bad", "✕ Audit failed"],
  null: ["inconclusive", "Audit incomplete; no inconsistency found"],
};

export function startAudit() {
  const verdict = make("p", { class: "verdict", role: "status" }, "No audit has run yet");
  const rows = make("tbody");
  const copies = make("div", { class: "digests" });
  let busy = false;
  let next = null;
  const verify = async (after) => {
    await settingsKnown;
    if (busy || !mayReadOrders()) return;
    busy = true;
    report(verdict, "running", "Auditing all orders and replicas…");
    set(verdict, "class", "verdict");
    rows.replaceChildren(); // if this one fails, the last one's would look like its result
    copies.replaceChildren();
    more.hidden = true;
    try {
      const timeoutMs = AUDIT_MS + (model.cluster?.request_timeout_ms ?? 0);
      const path = withQuery("v1/audit", { limit: PAGE_ITEMS, after });
      const audit = await callAs("read", path, having("items", "replicas", "good"), { timeoutMs });
      next = audit.next;
      more.hidden = !next;
      write(rule, `On every replica, stock must equal initial + added − ordered${sellsBack() ? " + sold back" : ""}.`);
      heads.replaceChildren(...columns().map((name) => make("th", { scope: "col" }, name)));
      rows.replaceChildren(...audit.items.flatMap(rowsOf));
      copies.replaceChildren(...digests(audit.replicas));
      const [kind, text] = VERDICTS[audit.good];
      report(verdict, kind, `${text} at ${clockTime(Date.now(), true)}`);
      set(verdict, "class", `verdict ${kind}`);
    } catch (error) {
      const cause = error.problem?.status >= 500 ? error.problem.detail : error.message;
      report(verdict, "error", `Could not run the audit: ${cause}`);
    }
    busy = false;
  };
  const button = make("button", { type: "button", click: () => verify() }, "Run audit");
  const turn = () => {
    button.focus();
    verify(next);
  };
  const more = make("button", { type: "button", name: "more", class: "quiet", hidden: "", click: turn }, "Next page");
  const rule = make("p", { class: "soft" });
  const heads = make("tr");
  const table = make("table", {}, make("thead", {}, heads), rows);
  const head = make("div", { class: "fields" }, verdict, button);
  const results = make("div", {}, head, rule, copies, table, more);
  const prompt = "The audit is private. Sign in with any token to run it.";
  on("access", () => { results.hidden = !mayReadOrders(); });
  const view = make("div", {}, signInPrompt("read", prompt, mayReadOrders, verify), results);
  addView("audit", "Audit", view, verify);
}
