// Break it: what can be done to the process that was chosen on the map, and the load.

import { hasScope } from "./access.js";
import { having, pathTo } from "./api.js";
import { confirmOrders } from "./confirm.js";
import { announce, byId, choices, count, make, report, set, write } from "./dom.js";
import { leaderWord, model, nameOf, on } from "./model.js";
import { asOperator, operate } from "./operator.js";

const DELAYS = [50, 200, 1000];
const DISK_DELAY_MS = 400;
const LOADS = [0, 4, 16];
const DONE = {
  kill: "killed", start: "started", pause: "paused", resume: "resumed",
  cut: "partitioned", heal: "healed", delay: "delayed", lead: "promoted",
  "slow-disk": "has a slowed disk",
};

let chosen = null; // {name, node} of the box whose panel is open
const panel = make("div", { id: "break", role: "dialog", hidden: "" });
const parts = {};

const processes = () => [
  ...model.cluster.replicas,
  ...(model.cluster.frontends || []).map((each) => ({ ...each, role: "frontend" })),
];
const find = (name) => processes().find((each) => nameOf(each) === name);

function close(back = true) {
  if (!chosen) return;
  const { node } = chosen;
  set(node, "aria-expanded", "false");
  chosen = null;
  panel.hidden = true;
  if (back) node.focus({ preventScroll: true });
}

function ask(action, { role, id }, more) {
  if (action === "lead") {
    return operate(pathTo`v1/cluster/leaders/${role}`, having("epoch"), { method: "PUT", body: { id } });
  }
  const body = { action, target: `${role}-${id}`, ...more };
  return operate("v1/cluster/faults", (data) => data.action === action, { method: "POST", body });
}

function act(action, more = {}) {
  const { name } = chosen;
  asOperator(panel, parts.said, async () => {
    await ask(action, find(name), more);
    announce(`${name} ${DONE[action]}`);
    close();
  });
}

/** The buttons that the supervisor or the replicas can serve, in pairs that undo each other. */
function actions(replica) {
  const { actions: allowed = [] } = model.cluster.controls || {};
  const button = (action, text, more) =>
    allowed.includes(action) &&
    make("button", { type: "button", class: action, click: () => act(action, more?.()) }, text);
  const group = replica.role === "order" || replica.role === "catalog";
  const lead = { type: "button", class: "lead", click: () => act("lead") };
  const rows = [
    [button("kill", "Kill"), button("start", "Start")],
    [button("pause", "Pause"), button("resume", "Resume")],
  ];
  if (group) {
    const others = model.cluster.replicas.filter(
      ({ role, id }) => role === replica.role && id !== replica.id,
    );
    const from = make("select", { name: "cut", "aria-label": "Isolate from", class: "quiet" });
    from.append(make("option", { value: "" }, "all peers"));
    from.append(...others.map((each) => make("option", { value: nameOf(each) }, nameOf(each))));
    const late = make("select", { name: "delay", "aria-label": "Network delay", class: "quiet" });
    late.append(...DELAYS.map((ms) => make("option", { value: ms }, `${ms} ms`)));
    const cut = button("cut", "Isolate from", () => (from.value ? { from: from.value } : {}));
    const delay = button("delay", "Delay by", () => ({ ms: Number(late.value) }));
    const disk = button("slow-disk", "Slow disk", () => ({ ms: DISK_DELAY_MS }));
    rows.push([cut, cut && from], [delay, delay && late], [disk, button("heal", "Clear faults")]);
    if ((allowed.length || hasScope("operator")) && !replica.leading) {
      rows.push([make("button", lead, `Promote to ${leaderWord(replica.role)}`)]);
    }
  }
  return rows.filter((row) => row.some(Boolean)).map((row) => {
    const cells = row.filter(Boolean);
    return make("div", { class: `pair${cells.length === 1 ? " single" : ""}` }, ...cells);
  });
}

/** The command that does it on Kubernetes, to copy. */
function command(replica) {
  const { kubectl } = model.cluster.controls || {};
  if (!kubectl) return [];
  const line = kubectl.replace("{role}", replica.role).replace("{id}", replica.id);
  const code = make("code", {}, line);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(line); // only with HTTPS or on this machine
      report(parts.said, "copied", "Copied.");
    } catch (error) {
      getSelection().selectAllChildren(code);
      report(parts.said, "selected", "Press Ctrl+C to copy the selected command.");
    }
  };
  const button = make("button", { type: "button", class: "quiet", click: copy }, "Copy");
  return [make("div", { class: "command" }, code, button)];
}

function facts(replica) {
  const { epoch, commit_index: commit, last_heartbeat_ms: heartbeat, address } = replica;
  const rows = [
    ["Address", address],
    ["Epoch", epoch],
    ["Commit index", commit === undefined ? null : count(commit)],
    ["Heartbeat", typeof heartbeat === "number" ? `${Math.round(heartbeat)} ms ago` : null],
  ].filter(([, value]) => value !== null && value !== undefined);
  return rows.flatMap(([name, value]) => [make("dt", {}, name), make("dd", {}, String(value))]);
}

/** Puts the panel beside its box, away from the middle of the map, which people want to see. */
function place(node) {
  const stage = byId("stage").getBoundingClientRect();
  const box = node.getBoundingClientRect();
  const { offsetWidth: width, offsetHeight: height } = panel;
  const before = box.left - stage.left - width - 8;
  const outward = box.left + box.right > stage.left + stage.right || before < 0;
  const fits = box.right + width + 16 <= innerWidth;
  const left = outward && fits ? box.right - stage.left + 8 : before;
  const under = stage.width < width * 2;
  const top = under ? box.bottom - stage.top + 8 : box.top - stage.top;
  const lowest = under ? Infinity : stage.height - height;
  panel.style.left = `${Math.max(0, under ? (stage.width - width) / 2 : left)}px`;
  panel.style.top = `${Math.max(0, Math.min(top, lowest))}px`;
}

function open({ name, node }) {
  if (chosen?.name === name) return close();
  close(false);
  const replica = find(name);
  if (!replica) return;
  chosen = { name, node };
  parts.said = make("p", { class: "said", role: "status" });
  parts.facts = make("dl", {}, ...facts(replica));
  const buttons = actions(replica);
  const none = make("p", { class: "soft" }, "Fault injection is not available for this process.");
  const shut = make("button", { type: "button", class: "quiet shut", click: () => close() }, "Close");
  const title = make("h3", { id: "break-title" }, name);
  const lines = command(replica);
  panel.replaceChildren(
    ...[make("header", {}, title, shut), parts.facts, ...buttons, ...lines],
    ...(buttons.length || lines.length || model.cluster.controls?.enabled === false ? [] : [none]),
    parts.said,
  );
  set(panel, "aria-labelledby", "break-title");
  set(node, "aria-expanded", "true");
  panel.hidden = false;
  place(node);
  (panel.querySelector(".pair button") || shut).focus({ preventScroll: true });
  panel.scrollIntoView({ block: "nearest" }); // on a phone it is under its box
}

function startLoad() {
  const box = byId("load");
  const said = make("p", { class: "said", role: "status" });
  const choose = async (clients) => {
    const starts = clients > 0 && !model.cluster?.load?.clients;
    if (starts && !(await confirmOrders(`Start ${clients} simulated customers?`))) return;
    await asOperator(box, said, async () => {
      await operate("v1/cluster/load", having("clients"), { method: "POST", body: { clients } });
      announce(`${clients} simulated customers`);
    });
  };
  const press = choices(box.querySelector(".choices"), LOADS.map((each) => [each, each]), choose);
  box.append(said);
  on("cluster", ({ load }) => {
    box.hidden = !load;
    byId("restocking").hidden = !load?.clients;
    press(load?.clients);
  });
}

export function startBreaking() {
  byId("stage").append(panel);
  on("choose", open);
  on("cluster", ({ controls }) => {
    const faults = controls && controls.enabled !== false;
    write(byId("hint"), faults ? "Select a process to inject a fault" : "Select a process for details");
    const replica = chosen && find(chosen.name);
    if (replica) parts.facts.replaceChildren(...facts(replica));
  });
  panel.addEventListener("keydown", (event) => event.key === "Escape" && close());
  document.addEventListener("pointerdown", ({ target }) => {
    if (chosen && !panel.contains(target) && !chosen.node.contains(target)) close(false);
  });
  startLoad();
}
