// The audit: for each item, first stock + restocked − bought + sold back = stock; and the replicas' digests.

import { having } from "./api.js";
import { clockTime, count, itemRows, make, set, write } from "./dom.js";
import { model } from "./model.js";
import { operate } from "./operator.js";
import { addView } from "./panel.js";

const AUDIT_MS = 30000;
const COLUMNS = ["Item", "First", "Added", "Bought", "Sold", "Stock", "Right"];

function rowsOf({ item, first, restocked, bought, sold, stock, good }) {
  const cells = [first, restocked, bought, sold, stock].map((number) => make("td", {}, count(number)));
  cells.push(make("td", { class: good ? "" : "bad" }, good ? "✓ yes" : "✕ no"));
  return itemRows(item, (id) => [make("th", { scope: "row" }, id), ...cells]);
}

/** What the digests of a group's replicas say. `equal` is null for one that was compared with none. */
function comparison(role, own) {
  const equal = own.filter((each) => each.equal);
  if (own.length === 1) return `One ${role} replica: there is nothing to compare`;
  if (own.some((each) => each.equal === false)) return `✕ The ${role} replicas differ`;
  if (!equal.length) return `The ${role} replicas weren't compared`;
  if (equal.length === own.length) return `✓ The ${role} replicas are equal`;
  return `${equal.length} of ${own.length} ${role} replicas are equal`;
}

function digestLine({ role, id, index, digest, equal }) {
  if (digest === null) return make("li", {}, `${role}-${id} gave no answer`);
  const alone = equal === null ? ", compared with none" : "";
  const text = `${role}-${id} at entry ${count(index)}${alone} `;
  return make("li", {}, text, make("code", {}, digest.slice(0, 12)));
}

function digests(replicas) {
  const roles = [...new Set(replicas.map(({ role }) => role))];
  return roles.map((role) => {
    const own = replicas.filter((each) => each.role === role);
    const text = comparison(role, own);
    const head = make("h3", { class: text.startsWith("✕") ? "bad" : "" }, text);
    return make("div", {}, head, make("ul", {}, ...own.map(digestLine)));
  });
}

const VERDICTS = {
  true: ["good", "✓ Everything adds up"],
  false: ["bad", "✕ It doesn't add up"],
  null: ["", "Nothing contradicts, but not everything could be compared"],
};

export function startAudit() {
  const verdict = make("p", { class: "verdict", role: "status" }, "Not verified yet");
  const rows = make("tbody");
  const copies = make("div", { class: "digests" });
  let busy = false;
  const verify = async () => {
    if (busy) return;
    busy = true;
    write(verdict, "Reading every order and every replica …");
    set(verdict, "class", "verdict");
    rows.replaceChildren(); // if this one fails, the last one's would look like its result
    copies.replaceChildren();
    try {
      const timeoutMs = AUDIT_MS + (model.cluster?.request_timeout_ms ?? 0);
      const audit = await operate("v1/audit", having("items", "replicas", "good"), { timeoutMs });
      rows.replaceChildren(...audit.items.flatMap(rowsOf));
      copies.replaceChildren(...digests(audit.replicas));
      const [kind, text] = VERDICTS[audit.good];
      write(verdict, `${text}, at ${clockTime(Date.now(), true)}`);
      set(verdict, "class", `verdict ${kind}`);
    } catch (error) {
      const cause = error.problem?.status >= 500 ? error.problem.detail : error.message;
      write(verdict, `Can't verify now: ${cause}`);
    }
    busy = false;
  };
  const button = make("button", { type: "button", click: verify }, "Verify now");
  const text = "First stock + added − bought + sold back must be the stock, at every replica.";
  const heads = COLUMNS.map((name) => make("th", { scope: "col" }, name));
  const table = make("table", {}, make("thead", {}, make("tr", {}, ...heads)), rows);
  const head = make("div", { class: "fields" }, verdict, button);
  addView("audit", "Audit", make("div", {}, head, make("p", { class: "soft" }, text), copies, table), verify);
}
