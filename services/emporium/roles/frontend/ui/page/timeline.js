// The timeline: a lane for each process, with the time that it led, its silence and its faults, and red
// bars where nobody could buy. The frontends keep the history, so every viewer sees the same.

import { arrange, byId, choices, clockTime, download, draw, duration, make, plural, set, soon, write } from "./dom.js";
import { epochClass, leaderWord, model, nameOf, on, storeNow } from "./model.js";

const MINUTE = 60000;
const SPANS = [[1, "1 min"], [5, "5 min"], [null, "All"]];
const MOST = 10 * MINUTE;
const STEPS = [10000, 15000, 30000, MINUTE, 2 * MINUTE, 5 * MINUTE, 10 * MINUTE];
const LABEL = 74;
const TOP = 18;
const MARKS = {
  kill: ["✕", "killed"], start: ["▸", "started"], pause: ["‖", "paused"], resume: ["▸", "resumed"],
  cut: ["/", "partitioned"], heal: ["○", "healed"], delay: ["~", "delayed"], upgrade: ["↑", "upgraded"],
  chosen: ["⇄", "was selected for switchover"], "slow-disk": ["~", "has a slowed disk"],
};
const WORDS = {
  silent: "is not responding", healthy: "is healthy", voter: "is a voter", learner: "is a learner",
  caught_up: "has caught up", behind: "is lagging", transferring: "is transferring leadership",
  shutting_down: "is shutting down", nominated: "was nominated",
  outage: "cannot sell", recovery: "can sell again",
};
const RECORDING_MS = 4000; // the frontends record an outage within this time after its end
let chosenSpan = null;
let lastStop = null;

/** A change in words. */
export function textOf(change) {
  const { what, role, id, epoch, detail } = change;
  const more = detail ? ` (${detail})` : "";
  if (what === "leader") {
    if (id < 0) return `${role} has no ${leaderWord(role)}`;
    return `${role}-${id} is the ${leaderWord(role)}, epoch ${epoch}${more}`;
  }
  if (what === "route") return `${nameOf(change)} now receives requests for the ${leaderWord(role)}${more}`;
  return `${nameOf(change)} ${MARKS[what]?.[1] || WORDS[what] || what.replaceAll("_", " ")}${more}`;
}

/** The processes, one lane each. */
function lanesOf(cluster) {
  const of = (role) => cluster.replicas.filter((replica) => replica.role === role);
  const frontends = (cluster.frontends || []).map(({ id }) => ({ role: "frontend", id }));
  return [...frontends, ...of("order"), ...of("catalog"), ...of("cache")];
}

/** The times at which `begins` holds until `ends` does: [[from, to, change]]. */
function spells(changes, begins, ends, now) {
  const found = [];
  let open = null;
  for (const change of changes) {
    if (open && (begins(change) || ends(change))) {
      found.push([open.at, change.at, open]);
      open = null;
    }
    if (begins(change)) open = change;
  }
  if (open) found.push([open.at, now, open]);
  return found;
}

const spanOf = (now) => {
  if (chosenSpan) return chosenSpan * MINUTE;
  return Math.min(MOST, Math.max(MINUTE, now - (model.from ?? now)));
};

function drawLane(process, y, { x, now, start }, tall) {
  const { role, id } = process;
  const middle = y + tall / 2;
  const own = model.changes.filter((change) => change.role === role && change.id === id);
  const silent = spells(
    ...[own, ({ what }) => what === "silent", ({ what }) => what === "healthy", now],
  );
  const led = spells(
    model.changes.filter((change) => change.role === role && change.what === "leader"),
    (change) => change.id === id,
    (change) => change.id !== id,
    now,
  );
  const nodes = [
    draw("text", { class: "lane", x: 0, y: middle + 4 }, nameOf(process)),
    draw("path", { class: "alive", d: `M${x(Math.max(start, model.from ?? now))} ${middle}H${x(now)}` }),
  ];
  const visible = (spell) => spell[1] > start;
  for (const [from, to] of silent.filter(visible)) {
    const [left, right] = [x(from), Math.max(x(to), x(from) + 3)];
    const shape = { x: left, y: middle - 2, width: right - left, height: 4 };
    nodes.push(draw("rect", { class: "silence", ...shape }));
  }
  for (const [from, to, { epoch }] of led.filter(visible)) {
    const [left, width] = [x(from), Math.max(2, x(to) - x(from))];
    const shape = { x: left, y: y + 1.5, width, height: tall - 3, rx: 2 };
    nodes.push(draw("rect", { class: `led ${epochClass(epoch)}`, ...shape }));
    if (width > 60 && tall > 12) {
      nodes.push(draw("text", { class: "on", x: left + 10, y: middle + 3.7 }, `epoch ${epoch}`));
    }
  }
  return nodes;
}

/** The faults of a lane, over everything else. */
function drawMarks({ role, id }, y, { x, start }) {
  const own = model.changes.filter(
    (change) => change.what in MARKS && change.role === role && change.id === id && change.at >= start,
  );
  return own.map(({ what, at }) =>
    draw(
      "g",
      { class: `mark ${what}`, transform: `translate(${x(at)} ${y})` },
      draw("circle", { r: 7 }),
      draw("text", { y: 4, "text-anchor": "middle" }, MARKS[what][0]),
    ),
  );
}

/** The times in which nobody could buy; the last one may still go on. */
function gapsOf({ now, start }) {
  const since = model.cluster.sales?.stopped_since;
  if (since) lastStop = { from: since, to: now };
  const recorded = ({ from, to }) => from < lastStop.to && to > lastStop.from;
  const isRunning = since || (now - lastStop?.to < RECORDING_MS && !model.gaps.some(recorded));
  const gaps = isRunning ? [...model.gaps.filter((gap) => !recorded(gap)), lastStop] : model.gaps;
  return gaps.filter(({ to }) => to > start);
}

function drawGaps(gaps, { x, width }, height) {
  const labels = []; // where two labels would overlap, the longer gap keeps its own
  const longestFirst = [...gaps].sort((one, other) => other.to - other.from - (one.to - one.from));
  return longestFirst.flatMap(({ from, to }) => {
    const left = x(from);
    const wide = Math.max(3, x(to) - left);
    const bar = draw("rect", { class: "gap", x: left, y: TOP - 3, width: wide, height: height + 3 });
    const text = duration(to - from);
    const needed = text.length * 8;
    const middle = Math.min(Math.max(left + wide / 2, LABEL + needed / 2), width - needed / 2);
    const overlaps = (label) => Math.abs(label.middle - middle) < (label.needed + needed) / 2 + 6;
    if (labels.some(overlaps)) return [bar];
    labels.push({ middle, needed });
    return [bar, draw("text", { class: "stop", x: middle, y: 11, "text-anchor": "middle" }, text)];
  });
}

function drawAxis({ x, now, start, span, width }, y) {
  const most = (width - LABEL) / 70; // labels
  const step = STEPS.find((each) => span / each <= most);
  const nodes = [];
  for (let at = Math.ceil(start / step) * step; at < now; at += step) {
    nodes.push(draw("path", { class: "grid", d: `M${x(at)} ${TOP}V${y}` }));
    if (x(at) < x(now) - 30) {
      const place = { class: "axis", x: x(at), y: y + 13, "text-anchor": "middle" };
      nodes.push(draw("text", place, clockTime(at)));
    }
  }
  return nodes;
}

function showList() {
  if (!byId("events").open) return;
  const shown = model.changes.filter(({ number, at }) => number > 0 && at >= model.from);
  const rows = shown.slice(-200).reverse().map((change) => {
    const time = make("time", {}, clockTime(change.at, true));
    return make("li", { "data-event": change.what, "data-epoch": change.epoch }, time, ` ${textOf(change)}`);
  });
  arrange(byId("events").querySelector("ol"), rows);
}

export function showTimeline() {
  const picture = byId("lanes");
  if (!model.cluster || !picture.clientWidth) return;
  const unit = parseFloat(getComputedStyle(document.documentElement).fontSize) / 16;
  const width = picture.clientWidth / unit;
  const height = picture.clientHeight / unit;
  const now = storeNow();
  const span = spanOf(now);
  const start = Math.max(now - span, 0);
  const x = (at) => LABEL + (Math.max(0, at - start) / span) * (width - LABEL - 4);
  const view = { x, now, start, span, width };
  const lanes = lanesOf(model.cluster);
  const tall = (height - TOP - 16) / lanes.length;
  const over = (draws, middle = 0) =>
    lanes.flatMap((process, place) => draws(process, TOP + (place + middle) * tall, view, tall));
  const nodes = over(drawLane);
  const marks = over(drawMarks, 0.5);
  const body = tall * lanes.length;
  set(picture, "viewBox", `0 0 ${width} ${height}`);
  set(picture, "font-size", Math.min(12, tall)); // of the lanes' names
  const gaps = gapsOf(view);
  const stops = drawGaps(gaps, view, body);
  picture.replaceChildren(...drawAxis(view, TOP + body), ...nodes, ...stops, ...marks);
  const longest = Math.max(0, ...gaps.map(({ from, to }) => to - from));
  const stopped = gaps.length
    ? `${plural(gaps.length, "write outage")}, longest ${duration(longest)}`
    : `No write downtime${start > model.from ? ` in the last ${span / MINUTE} min` : ""}`;
  const text = model.whole && (gaps.length || model.cluster.health.selling) ? stopped : "";
  write(byId("longest"), text);
  set(byId("longest"), "data-outages", model.whole ? gaps.length : null);
  const label = `Timeline of ${lanes.length} processes over ${duration(span)}${text && `: ${text}`}.`;
  set(picture, "aria-label", label);
  press(chosenSpan);
  showList();
}

const STYLED = [
  ...["fill", "stroke", "stroke-width", "stroke-dasharray", "opacity"],
  ...["font-size", "font-family", "font-weight"],
];

/** The timeline as a file that needs no styles. */
function savePicture() {
  const picture = byId("lanes");
  const copy = picture.cloneNode(true);
  const originals = picture.querySelectorAll("*");
  copy.querySelectorAll("*").forEach((node, number) => {
    const style = getComputedStyle(originals[number]);
    for (const name of STYLED) set(node, name, style.getPropertyValue(name));
  });
  const [, , width, height] = picture.getAttribute("viewBox").split(" ");
  set(copy, "width", width);
  set(copy, "height", height);
  const paper = getComputedStyle(byId("timeline")).backgroundColor;
  copy.prepend(draw("rect", { width, height, fill: paper }));
  download([new XMLSerializer().serializeToString(copy)], "image/svg+xml", "emporium-timeline.svg");
}

function saveHistory() {
  const { from, changes, seconds, gaps } = model;
  const history = { from, to: storeNow(), changes, seconds, gaps };
  download([JSON.stringify(history, null, 1)], "application/json", "emporium-timeline.json");
}

let press = () => {};

export function startTimeline() {
  press = choices(byId("span"), SPANS, (minutes) => {
    chosenSpan = minutes;
    showTimeline();
  });
  const save = [["picture", "Save SVG"], ["JSON", "Save JSON"]];
  choices(byId("save"), save, (kind) => (kind === "JSON" ? saveHistory() : savePicture()));
  for (const button of byId("save").children) button.removeAttribute("aria-pressed");
  byId("events").addEventListener("toggle", showTimeline);
  new ResizeObserver(showTimeline).observe(byId("lanes"));
  const show = soon(showTimeline);
  on("cluster", show); // each second, at least
  on("history", show);
}
