// The notice that shows the store's problems and their remedies.

import { arrange, byId, capitalized, make, plural, set, write } from "./dom.js";
import { model, on } from "./model.js";

const FAILOVER_MS = 1500; // a normal failover ends sooner, and should not move the page
const LISTED = 3; // further problems are collapsed
const ON_THE_MAP = ["process_down", "replica_behind"]; // these alone do not open the notice

let stoppedAt = null;
let seenAt = new Map();
let announced = "";

const sentence = (text) => `${/^\w+-\d/.test(text) ? text : capitalized(text)}.`;

/** Rewrites only what has changed, so that a command can be selected and copied. */
function fill(row, { kind, text, remedy = "" }) {
  const [what, how] = row.children;
  set(row, "data-kind", kind);
  write(what, kind === "cannot_sell" ? "" : `${sentence(text)} `); // the title has that text
  if (how.textContent === remedy.replaceAll("`", "")) return;
  how.replaceChildren(...remedy.split("`").map((part, place) => (place % 2 ? make("code", {}, part) : part)));
}

function list(parent, problems) {
  const rows = problems.map((_, place) => parent.children[place] || make("li", {}, make("b"), make("span")));
  rows.forEach((row, place) => fill(row, problems[place]));
  arrange(parent, rows);
}

/** Announces a change of the faults, but not every new measurement of the same fault. */
function announceChange({ reason, problems }, title) {
  const faults = title && JSON.stringify([reason, problems.map(({ kind, processes }) => [kind, processes])]);
  if (faults === announced) return;
  announced = faults;
  const texts = problems.slice(0, LISTED).filter(({ kind }) => kind !== "cannot_sell").map(({ text }) => sentence(text));
  write(byId("health-announcer"), title ? [title, ...texts].join(" ") : "The store has recovered.");
}

function titleOf({ selling, reason, problems }) {
  if (!selling) return `The store cannot sell through frontend-${model.cluster.seen_by.id}: ${reason}.`;
  if (problems.every(({ kind }) => ON_THE_MAP.includes(kind))) return "";
  return `The store can sell, but ${problems[0].severity === "critical" ? "its data is at risk" : "is degraded"}.`;
}

/** The health without the problems that a failover may explain, and with each remedy only once. */
function lasting(health) {
  const now = performance.now();
  seenAt = new Map(health.problems.map(({ kind }) => [kind, seenAt.get(kind) ?? now]));
  const shown = health.problems.filter(({ kind }) => now - seenAt.get(kind) >= FAILOVER_MS);
  const isFirst = (problem) => shown.find(({ remedy }) => remedy === problem.remedy) === problem;
  const problems = shown.map((each) => (isFirst(each) ? each : { ...each, remedy: "" }));
  return { ...health, problems: problems.filter(({ kind, remedy }) => remedy || kind !== "cannot_sell") };
}

function showHealth() {
  const notice = byId("health");
  const health = model.cluster && lasting(model.cluster.health);
  if (!health || model.link.state === "lost") {
    notice.hidden = true;
    stoppedAt = null;
    return;
  }
  stoppedAt = health.selling ? null : (stoppedAt ?? performance.now());
  if (!health.selling && performance.now() - stoppedAt < FAILOVER_MS) return;
  const title = titleOf(health);
  const more = health.problems.slice(LISTED);
  notice.hidden = !title;
  set(notice, "data-state", title ? (health.selling ? "degraded" : "stopped") : null);
  notice.classList.toggle("critical", !health.selling || health.problems[0]?.severity === "critical");
  write(notice.querySelector("p"), title);
  list(notice.querySelector("ul"), health.problems.slice(0, LISTED));
  list(notice.querySelector("details ul"), more);
  notice.querySelector("details").hidden = !more.length;
  write(notice.querySelector("summary"), plural(more.length, "more problem"));
  announceChange(health, title);
}

export function startHealth() {
  on("cluster", showHealth); // at least once a second
  on("link", showHealth);
}
