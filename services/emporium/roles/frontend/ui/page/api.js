// Requests to the store. A proxy, gateway or login page may respond in its place, so a response
// counts only if it is the expected document or one of the store's problem documents.
//
// Paths are relative to the page, which a reverse proxy may serve under a sub-path.

import { model } from "./model.js";

/** The path under which the store is served: "/" or, for example, "/shop/". */
export const BASE = new URL(".", location.href).pathname;

/** A name in the browser's storage. Stores under different sub-paths of one origin share none. */
export const storageName = (name) => `emporium${BASE === "/" ? "" : BASE}.${name}`;

const PROBLEM = "urn:emporium:problem:";
const DEFAULT_TIMEOUT_MS = 5000; // the store's deadline, until the cluster document states it
const NETWORK_MS = 10000;

/** See core/http/web/private_store.py. */
const needsSignIn = ({ reason }) => reason === "private_store";

/** Set by access.js. `token()` is sent by default, and `renew(rejected)` waits for another token. */
export const credentials = {};

/** A failed request. The message is for visitors; `problem` is set if the store itself responded. */
export class RequestError extends Error {
  constructor(message, problem = null) {
    super(message);
    this.problem = problem;
  }
}

/** The details of transient errors are written for programmers, so visitors get a summary. */
function describe({ status, detail, title }) {
  if (status === 429) return "too many requests";
  return status >= 500 ? "the store is temporarily unavailable" : detail || title;
}

/** Fetches a response and its body. The deadline is evaluated while waiting, because the first
 * requests start before the cluster document says how slow this store may be. */
async function exchange(path, options, timeoutMs) {
  const started = performance.now();
  const controller = new AbortController();
  const timer = setInterval(() => {
    const storeMs = model.cluster?.request_timeout_ms ?? DEFAULT_TIMEOUT_MS;
    if (performance.now() - started > (timeoutMs ?? storeMs + NETWORK_MS)) controller.abort();
  }, 250);
  try {
    const response = await fetch(path, { ...options, redirect: "manual", signal: controller.signal });
    return [response, await response.text()];
  } catch (error) {
    const late = controller.signal.aborted;
    throw new RequestError(late ? "the store did not respond in time" : "the store cannot be reached");
  } finally {
    clearInterval(timer);
  }
}

function parse(text) {
  try {
    return JSON.parse(text) ?? {};
  } catch (error) {
    return {};
  }
}

/** A UUID of version 7: the time in ms, then 72 random bits. A cart's key is a credential. */
export function newKey() {
  const time = Date.now().toString(16).padStart(12, "0");
  const random = Array.from(crypto.getRandomValues(new Uint8Array(10)), (byte) =>
    byte.toString(16).padStart(2, "0"),
  ).join("");
  return `${time}7${random.slice(1, 4)}8${random.slice(5)}`;
}

const ROUTING = /^\.*$|[/\\?#%;\x00-\x1f\p{Cs}]/gu;

/** A template tag for a path in which each value stays one segment. Text that could change the route
 * despite quoting becomes U+FFFD, so the store rejects the id; see client/_paths.py. */
export const pathTo = (parts, ...values) =>
  String.raw(parts, ...values.map((value) => encodeURIComponent(String(value ?? "").replace(ROUTING, "\ufffd"))));

/** A path with those of the query parameters that have a value. */
export function withQuery(path, parameters) {
  const query = String(new URLSearchParams(Object.entries(parameters).filter(([, value]) => value)));
  return query ? `${path}?${query}` : path;
}

/** Sends a request and returns {data, response, text}. `expected(data, response)` recognizes the store's
 * successful response to it. Throws RequestError for anything else. If a private store asks for a token
 * and the caller gave none, the request is repeated after the sign-in. */
export async function request(path, expected, { method = "GET", body, key, store, token, timeoutMs } = {}) {
  const headers = {};
  if (method !== "GET") headers["Emporium-Same-Origin"] = "1"; // see core/http/web/cross_site.py
  if (body) headers["Content-Type"] = "application/json";
  if (key) headers["Idempotency-Key"] = key;
  if (store) headers["Emporium-Store"] = store; // any other store rejects the request
  const sent = token ?? credentials.token?.();
  if (sent) headers.Authorization = `Bearer ${sent}`;
  const options = { method, headers, body: JSON.stringify(body) };
  const [response, text] = await exchange(path, options, timeoutMs);
  const data = parse(text);
  if (response.ok && expected(data, response)) return { data, response, text };
  if (String(data.type).startsWith(PROBLEM) && data.status === response.status) {
    if (token || !needsSignIn(data)) throw new RequestError(describe(data), data);
    await credentials.renew(sent);
    return request(path, expected, { method, body, key, store, timeoutMs });
  }
  const kind = response.type === "opaqueredirect" ? "a redirect" : `HTTP ${response.status}`;
  throw new RequestError(`another server responded instead of the store (${kind})`);
}

/** Like `request`, but returns only the document. */
export const call = async (...parts) => (await request(...parts)).data;

/** Recognizes a document by its fields. */
export const having = (...fields) => (data) => fields.every((field) => data[field] !== undefined);

/** Whether the store responded with a problem of this type. */
export const isProblem = ({ problem }, type) => problem?.type === PROBLEM + type;

/** Rethrows the error of an order lookup by someone who may read every order. */
export const noSuchOrder = (number) => (error) => {
  if ([400, 404].includes(error.problem?.status)) error.message = `there is no order ${number}`.trim();
  throw error;
};

/** Whether the same request may succeed later. */
export const isTransient = ({ problem }) => !problem || problem.status >= 500 || problem.status === 429;

const REJECTIONS = [
  "not-found", "out-of-stock", "conflict", "price-changed", "not-on-sale", "customer-required",
  "customer-limit", "hold-limit",
];

/** Whether the store rejected this idempotency key for good. Other problems concern one attempt,
 * and an earlier attempt may have succeeded. */
export function rejectsKey({ problem }, key) {
  if (!problem?.definite || !REJECTIONS.some((type) => isProblem({ problem }, type))) return false;
  return problem.request_id === key;
}

/** Makes a function that runs `read`, or runs it once more afterwards if it is still `busy`. At a
 * slow store, overlapping reads would use up the browser's connections. `read` must not throw. */
export function oneAtATime(read) {
  let outdated = false;
  async function refresh() {
    outdated = true;
    if (refresh.busy) return;
    refresh.busy = true;
    while (outdated) {
      outdated = false;
      await read();
    }
    refresh.busy = false;
  }
  return refresh;
}
