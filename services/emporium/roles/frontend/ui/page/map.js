// The map: every process as a box, the way of purchases as lines. Nothing moves that wasn't measured.

import { isHere, makeBox, showBox } from "./box.js";
import { arrange, byId, count, draw, patch, set, soon, write } from "./dom.js";
import { arrangeTiers, isNarrow, lineBetween } from "./layout.js";
import { scaleOf } from "./log.js";
import { leaderWord, model, nameOf, on } from "./model.js";
import { describeSides, drawLinks } from "./partition.js";

const TITLES = { client: "Customers", frontend: "Frontends", cache: "Cache" };
const LIT_MS = 6000;
const HOP_MS = 260;

const boxes = new Map(); // by name: the parts of its drawing
const lines = new Map(); // by "from to"
const titles = new Map(); // by role
const under = draw("g", { "aria-hidden": "true" });
const over = draw("g", { "aria-hidden": "true" });
const links = draw("g", { "aria-hidden": "true" });
let places = null;

function showTitle({ role, x, y, width }, replicas) {
  if (!titles.has(role)) {
    const note = draw("text", { class: "note", "text-anchor": "end" });
    titles.set(role, { name: draw("text", { class: "tier" }), note });
  }
  const { name, note } = titles.get(role);
  for (const [node, at] of [[name, x], [note, x + width]]) {
    set(node, "x", at);
    set(node, "y", y);
  }
  write(name, TITLES[role] || role[0].toUpperCase() + role.slice(1));
  const voters = replicas.filter((replica) => replica.voter);
  const here = voters.filter(isHere);
  if (!note.classList.contains("lit")) {
    const mode = leaderWord(role) === "leader" ? `${model.cluster.modes[role]} · ` : "";
    write(note, voters.length ? `${mode}${here.length} of ${voters.length} voters` : "");
    note.classList.toggle("bad", here.length * 2 <= voters.length);
  }
  return [name, note];
}

/** The lines on which purchases and reads go now: [from, to]. */
function ways({ frontends, groups, caches }) {
  const leaders = Object.fromEntries(
    groups.map((group) => [group[0].role, group.find(({ leading }) => leading)]),
  );
  const alive = frontends.filter(({ healthy }) => healthy !== false);
  const found = alive.map((each) => ["client", nameOf(each)]);
  if (leaders.order) {
    const via = model.cluster.health.via.order; // known only for this frontend
    const entry = (frontend) => ({ role: "order", id: (frontend.self ? via : null) ?? leaders.order.id });
    found.push(...alive.map((each) => [nameOf(each), nameOf(entry(each))]));
    if (leaders.catalog) found.push([nameOf(leaders.order), nameOf(leaders.catalog)]);
  }
  if (leaders.catalog) {
    const holders = caches.filter(({ healthy }) => healthy);
    found.push(...holders.map((each) => [nameOf(leaders.catalog), nameOf(each)]));
  }
  return found;
}

function showLines(found, narrow) {
  const names = found.map(([from, to]) => `${from} ${to}`);
  found.forEach(([from, to], number) => {
    const name = names[number];
    if (!lines.has(name)) lines.set(name, draw("path", { class: "way" }));
    const [one, other] = [places.boxes.get(from), places.boxes.get(to)];
    set(lines.get(name), "d", lineBetween(one, other, narrow));
  });
  for (const name of lines.keys()) if (!names.includes(name)) lines.delete(name);
  arrange(under, [...lines.values()]);
}

/** The processes by tier. */
function tiersOf(cluster) {
  const of = (role) => cluster.replicas.filter((replica) => replica.role === role);
  const frontends = (cluster.frontends || []).map((each) => ({ ...each, role: "frontend" }));
  const clients = cluster.load?.clients || 0;
  const customer = { role: "client", id: -1, healthy: true, title: clients ? `You + ${clients}` : "You" };
  customer.text = clients ? "simulated" : "browser";
  const groups = [of("order"), of("catalog")].filter((group) => group.length);
  return { customer, frontends, groups, caches: of("cache") };
}

function showMap() {
  const { cluster } = model;
  const picture = byId("picture");
  if (!cluster || !picture.clientWidth) return;
  const unit = parseFloat(getComputedStyle(document.documentElement).fontSize) / 16;
  const width = byId("stage").clientWidth / unit;
  const narrow = isNarrow(width);
  const parts = tiersOf(cluster);
  patch(byId("sides"), ...parts.groups.flatMap(describeSides));
  const tiers = [[parts.customer], parts.frontends, ...parts.groups, parts.caches]
    .filter((members) => members.length)
    .map((members) => ({ role: members[0].role, members, names: members.map(nameOf) }));
  places = arrangeTiers(tiers, width, byId("stage").clientHeight / unit);
  set(picture, "viewBox", `0 0 ${width} ${places.height}`);
  set(picture, "height", narrow ? `${places.height / 16}rem` : "100%");
  byId("stage").classList.toggle("narrow", narrow);
  const lowest = [...places.boxes].filter(([name]) => /^(client|frontend)/.test(name));
  const bottom = Math.max(...lowest.map(([, { y, height }]) => y + height));
  byId("legend").hidden = narrow || bottom > places.height - 44;
  const rate = cluster.sales?.purchases_per_second || 0;
  const nodes = tiers.flatMap(({ members }) => {
    const scale = scaleOf(members, rate);
    return members.map((process) => {
      const name = nameOf(process);
      if (!boxes.has(name)) boxes.set(name, makeBox(name));
      showBox(boxes.get(name), process, places.boxes.get(name), scale);
      return boxes.get(name).root;
    });
  });
  const { step } = scaleOf(parts.groups[0] || [], rate);
  write(byId("scale"), step > 1 ? `${count(step)} entries per cell` : "latest entries");
  const heads = places.tiers.flatMap((tier, number) => showTitle(tier, tiers[number].members));
  for (const name of boxes.keys()) if (!places.boxes.has(name)) boxes.delete(name);
  arrange(over, heads);
  showLines(ways(parts), narrow);
  patch(links, ...parts.groups.flatMap((group) => drawLinks(group, places.boxes)));
  arrange(picture, [hatch, under, links, over, ...nodes]);
}

const hatch = draw(
  "defs",
  {},
  draw(
    "pattern",
    { id: "hatch", width: 8, height: 8, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" },
    draw("path", { d: "M0 0V8", class: "hatch" }),
  ),
);

/** Lights up the way of an own purchase, tier after tier, with the time that each has taken. */
function lightUp({ timings }) {
  const leader = (role) => `${role}-${model.cluster.leaders[role]?.id}`;
  const own = (model.cluster?.frontends || []).find(({ self }) => self);
  if (!own || !timings.frontend) return;
  const stops = ["client", nameOf({ ...own, role: "frontend" }), leader("order"), leader("catalog")];
  const { frontend, order = 0, catalog = 0 } = timings;
  const shares = { frontend: frontend - order, order: order - catalog, catalog };
  const calm = matchMedia("(prefers-reduced-motion: reduce)").matches;
  Object.entries(shares).forEach(([role, ms], hop) => {
    const line = lines.get(`${stops[hop]} ${stops[hop + 1]}`);
    const { note } = titles.get(role) || {};
    setTimeout(() => {
      line?.classList.add("lit");
      note?.classList.add("lit");
      if (note) write(note, `${ms.toFixed(ms < 10 ? 1 : 0)} ms`);
    }, calm ? 0 : hop * HOP_MS);
    setTimeout(() => {
      line?.classList.remove("lit");
      note?.classList.remove("lit");
    }, LIT_MS);
  });
}

export function startMap() {
  const show = soon(showMap);
  on("cluster", show);
  on("path", lightUp);
  new ResizeObserver(show).observe(byId("stage"));
}
