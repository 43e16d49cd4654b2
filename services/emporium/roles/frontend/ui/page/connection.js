// The stream of the cluster's events, and what happens without it.
//
// It is read with `fetch`, not with EventSource: a planned end is followed by a new stream at once,
// a refused or silent one by polling. When a frontend falls silent the page says so within two seconds
// and moves to another frontend that answers. Unfinished work goes with it (moving.js).

import { isLocked } from "./access.js";
import { BASE, call, credentials, having } from "./api.js";
import { pause } from "./dom.js";
import {
  emit, expectHistory, model, on, takeCluster, takeEvent, takeHistory, takeStep,
} from "./model.js";

const SILENT_MS = 1700; // the store sends a document each second
const POLLED_MS = 1000;
const HUNG_MS = 4000;
const MOVE_MS = 3500;
const STAY_MS = 60000;
const HISTORY = ["change", "second", "gap"];

let current = null; // aborts the open stream
let lastEvent = null;
let needsHistory = true;
let lastSecond = -Infinity;

function setLink(state, more = {}) {
  const before = model.link.state;
  model.link = { ...model.link, state, ...more };
  if (state !== before || more.next !== undefined) emit("link", model.link);
}

function news(state) {
  setLink(state, { news: performance.now(), next: null });
}

/** Takes one event of the stream: lines `event:`, `data:`, `id:`. */
function readEvent(text) {
  const fields = {};
  for (const line of text.split("\n")) {
    const colon = line.indexOf(": ");
    if (colon > 0) fields[line.slice(0, colon)] = line.slice(colon + 2);
  }
  if (fields.id) lastEvent = fields.id;
  if (!fields.data) return;
  const data = JSON.parse(fields.data);
  if (fields.event === "second") lastSecond = performance.now();
  if (fields.event === "cluster") takeCluster(data);
  else if (HISTORY.includes(fields.event)) takeEvent(fields.event, data);
  else if (fields.event === "step") takeStep(data);
  news("live");
}

let asking = false;
/** Asks for the whole history until it is there. */
async function getHistory() {
  if (asking || !needsHistory) return;
  asking = true;
  while (asking) {
    try {
      expectHistory();
      // The history of a frontend that has just started is empty until it has copied the store's.
      const isWhole = (data) => having("changes", "seconds", "gaps")(data) && data.from < data.to;
      const history = await call("v1/cluster/history", isWhole);
      takeHistory(history);
      lastSecond = performance.now();
      asking = false;
    } catch (error) {
      model.whole = false;
      await pause(2000);
    }
  }
}

/** Reads events to the end of a stream and calls `alive` for each chunk. Returns whether any came. */
async function readEvents(body, alive) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  let received = false;
  for (;;) {
    const { value, done } = await reader.read();
    if (done) return received;
    alive();
    const events = (rest + value).split("\n\n");
    rest = events.pop();
    events.forEach(readEvent);
    received ||= events.length > 0;
  }
}

/** Reads one stream to its end. Returns false if it was refused or fell silent, as it does behind a
 * buffering proxy. Throws when it breaks. Each attempt gets its own time, however long the outage. */
async function readStream() {
  const stream = new AbortController();
  current = stream;
  let timer = 0;
  const alive = () => {
    clearTimeout(timer);
    timer = setTimeout(() => stream.abort("silent"), HUNG_MS);
  };
  try {
    alive();
    const headers = lastEvent ? { "Last-Event-ID": lastEvent } : {};
    const token = credentials.token();
    if (token) headers.Authorization = `Bearer ${token}`;
    const options = { headers, redirect: "manual", signal: stream.signal };
    const answer = await fetch("v1/cluster/events", options);
    if (answer.status === 401) {
      clearTimeout(timer);
      await readCluster(); // waits for the sign-in
      return credentials.token() !== token;
    }
    const isStream = answer.ok && answer.headers.get("Content-Type")?.startsWith("text/event-stream");
    if (!isStream) return false;
    // Without an event id, the stream does not repeat what was published since the last one ended.
    if (!headers["Last-Event-ID"] || performance.now() - lastSecond > 2500) getHistory();
    return await readEvents(answer.body, alive);
  } catch (error) {
    if (stream.signal.reason === "silent") return false;
    throw error;
  } finally {
    clearTimeout(timer);
    stream.abort();
  }
}

const readCluster = () => call("v1/cluster", having("replicas", "leaders"), { timeoutMs: HUNG_MS });

/** Asks for documents instead of a stream, for a while. */
async function poll(ms) {
  const end = performance.now() + ms;
  for (let turn = 0; performance.now() < end; turn += 1) {
    takeCluster(await readCluster());
    news("polling");
    if (turn % 3 === 0) getHistory();
    await pause(POLLED_MS);
  }
}

const visible = () =>
  new Promise((done) => {
    if (!document.hidden) done();
    else document.addEventListener("visibilitychange", done, { once: true });
  });

/** Follows the store as long as the page is open. A hidden tab has no stream. */
export async function follow({ history = true } = {}) {
  needsHistory = history;
  let polls = 5000;
  for (;;) {
    await visible();
    try {
      if (await readStream()) polls = 5000;
      else {
        await poll(polls * (0.75 + Math.random() / 2));
        polls = Math.min(60000, polls * 2);
      }
    } catch (error) {
      if (document.hidden) continue;
      if (error.name !== "AbortError") setLink("lost");
      lastSecond = -Infinity; // the frontend may have restarted
      await pause(500);
    }
  }
}

/** The other frontends, as this browser would reach them: by the name that it uses now. None behind
 * a proxy or a forwarded port: another store may answer here at the ports that this one knows. */
function others() {
  const own = location.port || "80";
  const known = (model.cluster?.frontends || [])
    .filter(({ address }) => address)
    .map((each) => ({ ...each, port: each.address.split(":").pop() }));
  const direct = BASE === "/" && known.some((each) => each.self && each.port === own);
  if (location.protocol !== "http:" || !direct) return [];
  return known
    .filter((each) => !each.self && each.healthy !== false && each.port !== own)
    .map((each) => ({ id: each.id, origin: `http://${location.hostname}:${each.port}` }));
}

/** Whether this frontend responds at all, if only to say that it is overloaded. */
const isAlive = () => readCluster().then(() => true, (error) => Boolean(error.problem));

let moving = false;
async function move(luggage) {
  moving = true;
  // A late stream proves nothing: the frontend, or this browser, may just be busy.
  const candidates = others().length && !(await isAlive()) ? others() : [];
  for (const { id, origin } of candidates) {
    if (model.link.state !== "lost") break;
    setLink("lost", { next: id });
    const question = { mode: "no-cors", signal: AbortSignal.timeout(HUNG_MS) };
    const answers = await fetch(`${origin}/v1/cluster`, question).then(() => true, () => false);
    if (model.link.state !== "lost") break; // this frontend is back
    if (answers) {
      const leave = () => location.replace(`${origin}/${location.search}#${luggage()}`);
      on("placed", leave); // the visitor can still click until the other page arrives
      leave();
      await pause(STAY_MS); // the other page loads meanwhile, unless the user stays for an unsaved form
      break;
    }
    setLink("lost", { next: null });
  }
  await pause(2000);
  moving = false;
}

/** Looks five times a second whether the store has fallen silent. `luggage()` is the fragment to move with. */
export function watch(luggage) {
  const silence = performance.now() - model.link.news;
  if (isLocked()) setLink("locked", { news: performance.now() });
  else if (document.hidden) model.link.news = performance.now();
  else if (silence > SILENT_MS && model.link.state !== "polling") setLink("lost");
  else if (silence > SILENT_MS + POLLED_MS) setLink("lost");
  if (model.link.state === "lost" && silence > MOVE_MS && !moving) move(luggage);
}

on("access", () => isLocked() && current?.abort());
document.addEventListener("visibilitychange", () => document.hidden && current?.abort());
