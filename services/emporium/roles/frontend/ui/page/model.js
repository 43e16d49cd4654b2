// What the page knows of the store, and who wants to hear when it changes.
//
// Topics: `cluster` (a new document), `history` (changes, seconds or gaps), `link` (the connection
// to this frontend), `step` (of a scenario), `purchases`, `placed` (the visitor started a purchase),
// `path` (the measured way of a purchase), `cart`, `access` (tokens or the store's settings).

export const model = {
  cluster: null,
  store: null, // the id of the store that the Cluster page is bound to (store.js)
  changes: [], // {number, at, what, role, id, epoch, detail}, oldest first
  seconds: [], // {at, purchases, refused, unknown, p50_ms, p99_ms}
  gaps: [], // {from, to}: nobody could buy
  from: null, // the history's beginning
  whole: false, // whether the history is there, not only what came since
  private: false, // whether the store has said that every request needs a token
  link: { state: "connecting", news: performance.now(), next: null },
};

const listeners = new Map();
export const on = (topic, listener) => {
  listeners.set(topic, [...(listeners.get(topic) || []), listener]);
};
export const emit = (topic, value) => {
  for (const listener of listeners.get(topic) || []) listener(value);
};

let ahead = 0; // ms by which the store's clock is ahead of the browser's
/** Now, by the store's clock, in ms since 1970. */
export const storeNow = () => Date.now() + ahead;

const STEP_MS = 5000; // more than a response is delayed
const timeOf = ({ at }) => (typeof at === "number" ? at : Date.parse(at));

/** After the store's clock has stepped back, nothing may be dated in the future. */
function rewind(now) {
  model.from &&= Math.min(model.from, now);
  model.changes = model.changes.map((change) => ({ ...change, at: Math.min(change.at, now) }));
  model.seconds = model.seconds.filter(({ at }) => at < now);
  model.gaps = model.gaps.filter(({ to }) => to < now);
}

export function takeCluster(cluster) {
  const now = timeOf(cluster);
  if (model.cluster && now < timeOf(model.cluster) - STEP_MS) rewind(now);
  ahead = now - Date.now();
  model.cluster = cluster;
  emit("cluster", cluster);
}

const KEPT_MS = 10 * 60 * 1000;
const byTime = (one, other) => one.at - other.at || one.number - other.number;

let coming = null; // what the stream has brought since the whole history was asked for

/** The whole history is asked for now. */
export function expectHistory() {
  coming = [];
}

/** Takes the whole history, and again what came while it was on its way. */
export function takeHistory(history) {
  for (const name of ["changes", "seconds", "gaps"]) model[name] = [...history[name]];
  model.changes.sort(byTime);
  model.from = history.from;
  model.whole = true;
  for (const [add, event] of coming || []) add(event);
  coming = null;
  emit("history");
}

// Each returns whether the event is new: a stream begins with what came after the last change.
const ADD = {
  change(change) {
    const same = ({ number, at }) => number === change.number && at === change.at;
    if (model.changes.some(same)) return false;
    model.changes = [...model.changes, change].sort(byTime).slice(-2000);
    return true;
  },
  second(second) {
    const oldest = second.at - KEPT_MS;
    model.seconds = model.seconds.filter(({ at }) => at >= oldest && at !== second.at);
    model.seconds.push(second);
    model.from = Math.max(model.from ?? second.at, oldest);
    return true;
  },
  gap(gap) {
    if (model.gaps.some(({ from, to }) => from <= gap.from && to >= gap.to)) return false;
    const oldest = storeNow() - KEPT_MS;
    const others = model.gaps.filter(({ from, to }) => to >= oldest && (to <= gap.from || from >= gap.to));
    model.gaps = [...others, gap].sort((one, other) => one.from - other.from);
    return true;
  },
};

/** Takes one event of the history: a `change`, a `second` or a `gap`. */
export function takeEvent(name, event) {
  coming?.push([ADD[name], event]);
  if (!ADD[name](event)) return;
  emit(name, event);
  emit("history");
}

const steps = new Set();

/** Takes a step of a scenario. */
export function takeStep(step) {
  const text = JSON.stringify(step);
  if (!steps.has(text)) emit("step", step);
  steps.add(text);
}

export const nameOf = ({ role, id }) => (id < 0 ? role : `${role}-${id}`);

/** In mode primary-backup people read "primary", else "leader". */
export const leaderWord = (role) => {
  const mode = model.cluster?.modes?.[role];
  return !mode || mode === "primary-backup" ? "primary" : "leader";
};

/** The class of an epoch's colour: neighbours differ. */
export const epochClass = (epoch) => (epoch ? `epoch e${epoch % 5}` : "epoch none");
