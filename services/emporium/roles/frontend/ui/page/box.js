// A process as a box: its name, what it does, its epoch, the end of its log, and its faults.

import { count, draw, plural, set, write } from "./dom.js";
import { drawLog } from "./log.js";
import { emit, epochClass, leaderWord, model, nameOf } from "./model.js";
import { star } from "./strip.js";

// Heights in a replica's box: the leader's head, the line under it, the log and its distance from the foot.
const FORMS = {
  big: { head: 38, line: 62, log: 22, foot: 37 },
  middle: { head: 32, line: 51, log: 14, foot: 24 },
  low: { head: 32, line: null, log: 9, foot: 17 },
  compact: { head: 46, line: 62, log: 14, foot: 24 }, // the word under the name
};
const LOW = 78;
const BIG = 108;
const WIDE = 190;
const COMPACT = 170;
const MARGIN = 11;
const EDGE = 15;

const isReplica = ({ role }) => role === "order" || role === "catalog";
const faultOf = (process, kind) => (process.faults || []).find((fault) => fault.kind === kind);

/** Whether a voter counts for the majority. */
export const isHere = (process) => process.healthy && !faultOf(process, "paused");

/** Whether other processes show that it runs. Link and disk faults name only running processes. */
const runs = (process) =>
  process.leading ||
  model.cluster.health.problems.some(({ kind, processes }) => ["link_down", "slow_link", "slow_disk"].includes(kind) && processes.includes(nameOf(process)));

/** What a process does: a word, and the kind of its drawing. */
function stateOf(process) {
  if (faultOf(process, "dead")) return ["down", "dead"];
  if (faultOf(process, "paused")) return ["paused", "paused"];
  if (process.halted) return ["halted", "learner"];
  if (process.starting) return ["copying", "learner"];
  if (process.healthy === false && runs(process)) {
    return process.leading ? [leaderWord(process.role), "leader"] : ["unreachable", "learner"];
  }
  if (process.healthy === false && faultOf(process, "cut")) return ["isolated", "learner"];
  if (process.healthy === false) return ["offline", "dead"];
  if (process.self) return ["you are here", "here"];
  if (!isReplica(process) || process.epoch === undefined) return ["", "plain"];
  if (process.transferring) return ["handoff", "leader"];
  if (process.shutting_down) return ["stopping", "learner"];
  if (process.leading) return [leaderWord(process.role), "leader"];
  if (!process.voter) return ["learner", "learner"];
  if (process.stalled) return [process.reaches_majority ? "stuck" : "no majority", "learner"];
  if (!process.caught_up) return ["catching up", "learner"];
  if (!process.reaches_majority) return ["no majority", "learner"];
  return [leaderWord(process.role) === "primary" ? "backup" : "follower", "follower"];
}

/** A returning replica keeps the colour of its log until it has caught up. */
function colourOf(replica) {
  if (replica.caught_up || !replica.log?.runs?.length) return replica.epoch;
  return replica.log.runs.at(-1)[1];
}

/** Whether the process at the other end has this fault with everybody: then only that one shows it. */
const isOthers = ({ kind, from }) =>
  model.cluster.replicas
    .find((other) => nameOf(other) === from)
    ?.faults?.some((fault) => fault.kind === kind && !fault.from);

/** The faults of a replica's connections in words. */
function troubleOf(process) {
  const own = (process.faults || []).filter((fault) => !isOthers(fault));
  const cuts = own.filter(({ kind }) => kind === "cut");
  if (cuts.length > 1) return `no link to ${cuts.length} peers`;
  if (cuts.length) return `no link to ${cuts[0].from || "any peer"}`;
  const disk = own.find(({ kind }) => kind === "slow-disk");
  if (disk) return `${disk.ms} ms per sync`;
  const delay = own.find(({ kind }) => kind === "delay");
  if (!delay) return "";
  return delay.from ? `${delay.ms} ms to ${delay.from}` : `${delay.ms} ms delay`;
}

/** What stands under the name where there is nothing wrong. */
function factOf(process) {
  if (process.role === "frontend") return plural(process.viewers ?? 0, "viewer");
  if (process.role === "cache") return "cached items";
  if (process.role === "client") return process.text;
  return process.commit_index === undefined ? "" : `index ${count(process.commit_index)}`;
}

export function makeBox(name) {
  const part = (tag, kind) => draw(tag, { class: kind });
  const box = {
    frame: draw("rect", { class: "frame", rx: 6 }),
    band: part("path", "band"),
    star: star(),
    name: part("text", "name"),
    word: part("text", "word"),
    epoch: part("text", "fact epoch-text"),
    fact: part("text", "fact"),
    log: part("g", "log"),
    veil: draw("rect", { class: "veil", rx: 6 }),
    strike: part("path", "strike"),
  };
  box.root = draw("g", { "data-name": name }, ...Object.values(box));
  if (name === "client") return box;
  const choose = () => emit("choose", { name, node: box.root });
  const press = (event) => {
    if (event.key !== "Enter" && event.key !== " ") return;
    event.preventDefault();
    choose();
  };
  set(box.root, "role", "button");
  set(box.root, "tabindex", 0);
  set(box.root, "aria-haspopup", "dialog");
  set(box.root, "click", choose);
  set(box.root, "keydown", press);
  return box;
}

/** Puts a text to its place; without one it is hidden. */
function put(text, x, y, anchor = "start") {
  set(text, "visibility", y === null ? "hidden" : null);
  set(text, "x", x);
  set(text, "y", y ?? 0);
  set(text, "text-anchor", anchor);
}

/** The coloured part of a replica's box: its left edge, or the leader's head. */
const bandOf = (width, height) =>
  width > 6
    ? `M0 ${height}V6a6 6 0 0 1 6-6H${width - 6}a6 6 0 0 1 6 6V${height}z`
    : `M6 0V${height}a6 6 0 0 1-6-6V6a6 6 0 0 1 6-6z`;

function placeReplica(box, { width, height }, form, leads) {
  const { head, line, foot } = FORMS[form];
  const end = width - MARGIN;
  set(box.band, "d", bandOf(leads ? width : 6, leads ? head : height));
  set(box.star, "visibility", leads ? null : "hidden");
  set(box.log, "transform", `translate(${EDGE} ${height - foot})`);
  if (form === "compact") {
    set(box.star, "transform", "translate(8 27)");
    put(box.name, leads ? 8 : EDGE, 20);
    put(box.word, leads ? 27 : EDGE, 38);
    put(box.epoch, EDGE, line);
    put(box.fact, end, null);
    return;
  }
  const y = leads ? head / 2 + 6 : head - 12;
  set(box.star, "transform", `translate(12 ${head / 2 - 8})`);
  put(box.name, leads ? 34 : EDGE, y);
  put(box.word, end, y, "end");
  put(box.epoch, EDGE, line);
  put(box.fact, end, line, "end");
}

function placeOther(box, { height }) {
  set(box.star, "visibility", "hidden");
  put(box.name, MARGIN, 21);
  put(box.fact, MARGIN, 42);
  put(box.word, MARGIN, height > 70 ? 62 : null);
}

function formOf({ width, height }) {
  if (width < COMPACT) return "compact";
  if (height < LOW) return "low";
  return height >= BIG && width >= WIDE ? "big" : "middle";
}

/** Shows a process in its box at a place of the map; `scale` is that of its group's logs. */
export function showBox(box, process, place, scale) {
  const { x, y, width, height } = place;
  const [word, kind] = stateOf(process);
  const replica = isReplica(process);
  const form = formOf(place);
  const trouble = troubleOf(process);
  if (replica) placeReplica(box, place, form, kind === "leader");
  else placeOther(box, place);
  set(box.root, "transform", `translate(${x} ${y})`);
  set(box.root, "class", `box ${kind} ${replica ? `${form} ${epochClass(colourOf(process))}` : ""}`);
  for (const node of [box.frame, box.veil]) {
    set(node, "width", width);
    set(node, "height", height);
  }
  // The strike leaves the name legible.
  set(box.strike, "d", kind === "dead" ? `M4 ${height - 4}L${width - 4} 32` : "");
  write(box.name, process.title || nameOf(process));
  write(box.word, word);
  write(box.epoch, replica && process.epoch && !trouble ? `epoch ${process.epoch}` : "");
  write(box.fact, trouble || factOf(process));
  box.fact.classList.toggle("bad", Boolean(trouble));
  if (replica && process.log) drawLog(box.log, process.log, scale, width - 26, FORMS[form].log);
  if (process.role === "client") return;
  const epoch = process.epoch ? `, epoch ${process.epoch}` : "";
  const lag = process.lag ? `, ${plural(process.lag, "entry", "entries")} behind` : "";
  const label = `${nameOf(process)}: ${word || "running"}${epoch}${lag}${trouble && `, ${trouble}`}`;
  set(box.root, "aria-description", label);
}
