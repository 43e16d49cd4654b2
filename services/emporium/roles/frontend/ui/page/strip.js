// The strip: what an audience reads first. While nobody can buy, a red stop-watch runs.

import { archiveOf } from "./archive.js";
import { frontend } from "./bar.js";
import { announce, byId, clockTime, count, draw, duration, make, set, write } from "./dom.js";
import { epochClass, leaderWord, model, on, storeNow } from "./model.js";

const STAR = "M8 1l2.1 4.6 5 .6-3.7 3.4 1 4.9L8 12l-4.4 2.5 1-4.9L.9 6.2l5-.6z";

const FRESH_MS = 15000;
const UNCHECKED_MS = 10000; // the store checks each second

/** The shape of a leader, beside the word. */
export const star = (attributes = {}) => draw("path", { d: STAR, class: "star", ...attributes });

function show(id, text, title) {
  const figure = byId(id);
  write(figure.querySelector("dd"), text);
  if (title) write(figure.querySelector("dt"), title);
}

function showLeader(role) {
  const figure = byId(`leader-${role}`);
  const leader = model.cluster.leaders?.[role];
  const value = figure.querySelector("dd");
  const text = leader ? `${role}-${leader.id}` : "none";
  if (value.dataset.shown === `${text} ${leader?.epoch}`) return;
  value.dataset.shown = `${text} ${leader?.epoch}`;
  value.textContent = "";
  if (leader) {
    value.append(draw("svg", { viewBox: "0 0 16 16", "aria-hidden": "true" }, star()), text);
  } else value.append(text);
  const title = `${role} ${leaderWord(role)}${leader ? `, epoch ${leader.epoch}` : ""}`;
  write(figure.querySelector("dt"), title);
  set(figure, "class", `figure leads ${leader ? epochClass(leader.epoch) : "bad"}`);
}

function showPromises({ checks, replicas, health, feature_level: level }) {
  const figure = byId("promises");
  figure.hidden = !checks;
  if (!checks) return;
  const { lost, double, replicas_equal: equal, at } = checks;
  // The checks compare stock with what orders took, so they pass for a hall that earlier sales overfill.
  const overfull = Math.max(0, ...replicas.map((each) => each.overfull_items ?? 0));
  const oversold = checks.oversold + overfull;
  const seatless = overfull ? "Includes " : level === 5 && "Excludes "; // level 6 counts them
  seats.firstChild.data = seatless;
  if (!seatless) seats.remove();
  else if (!seats.isConnected) figure.append(seats);
  const late = at && storeNow() - at > UNCHECKED_MS;
  const checked = late ? `Last checked at ${clockTime(at)}` : "Live consistency checks";
  const title = at ? checked : "Consistency checks";
  const missing = health.problems.some(({ kind }) => kind === "missing_orders"); // from before these checks began
  const counts = missing ? "Orders are missing" : `${lost} lost · ${double} duplicate · ${oversold} oversold`;
  show("promises", at ? counts : "not checked yet", equal === false ? "Replicas have diverged" : title);
  figure.classList.toggle("bad", missing || lost > 0 || double > 0 || oversold > 0 || equal === false);
  figure.classList.toggle("unsure", !at || late);
}

const seats = make("dd", { class: "seats" }, "Excludes ", make("a", { href: "?view=sale" }, "overfull shared capacity"));

function showArchive(cluster) {
  const archive = archiveOf(cluster);
  if (archive) byId("archive").hidden = false; // it stays during a failover, so that the page does not move
  byId("archive").classList.toggle("bad", Boolean(archive?.warning));
  show("archive", archive?.lag ?? "–");
  write(byId("verified"), archive?.verified ?? "–");
}

/** The purchases of the last second, or how long nobody can buy. */
function showSales() {
  const sales = model.cluster?.sales;
  if (!sales) return;
  const stopped = sales.stopped_since !== null && sales.stopped_since !== undefined;
  byId("sales").classList.toggle("stopped", stopped);
  if (stopped) {
    const ms = Math.max(0, storeNow() - sales.stopped_since);
    show("sales", `${(ms / 1000).toFixed(1)} s`, "Write downtime");
  } else {
    const rate = sales.purchases_per_second;
    const text = rate > 0 && rate < 10 ? rate.toFixed(1).replace(".0", "") : count(Math.round(rate));
    const gap = model.gaps.at(-1);
    const fresh = gap && storeNow() - gap.to < FRESH_MS;
    show("sales", text, fresh ? `Purchases/s, after ${duration(gap.to - gap.from)} down` : "Purchases/s");
    byId("sales").classList.toggle("back", Boolean(fresh));
  }
}

export function showStrip(cluster) {
  showSales();
  const slowest = cluster.sales?.p99_ms;
  show("slowest", slowest === null || slowest === undefined ? "–" : duration(slowest));
  showLeader("order");
  showLeader("catalog");
  showPromises(cluster);
  showArchive(cluster);
}

/** How old everything is without a connection. */
function showLink() {
  const { state, news, next } = model.link;
  const lost = state === "lost";
  const seconds = ((performance.now() - news) / 1000).toFixed(1);
  document.body.classList.toggle("old", lost);
  byId("old").hidden = !lost;
  if (!lost) return;
  const then = next === null ? "Reconnecting…" : `Trying frontend-${next}…`;
  const age = model.cluster ? " The data shown is stale." : "";
  write(byId("old"), `${frontend()} has not responded for ${seconds} s.${age} ${then}`);
}

export function startStrip() {
  on("cluster", showStrip);
  on("link", showLink);
  on("gap", ({ from, to }) => announce(`The store can sell again, after ${duration(to - from)} of downtime.`));
  setInterval(() => {
    showLink();
    if (model.link.state !== "lost") showSales();
  }, 100);
}
