// Sends the staff's changes, one at a time. Each is stored with its idempotency key before it is
// sent, and repeated until the store decides it, also after a reload or at another frontend.
//
// A change: {scope, method, path, body, doing, done, key, at, author, store}. `doing` and `done` are for the notice.
// A confirmation or cancellation also has the `orderKey` that names its order, and a reduction has
// the `formerTotal`. A `foreign` change came in a link.
//
// Only the sign-in of its `author` sends a change. Anyone else, and everyone for a foreign change, must
// review it first, and so becomes its author. Each attempt names its `store`, so any other store rejects it.

import { hasScope, signInId, signedInAs, withToken } from "../access.js";
import { isProblem, isTransient, newKey, request, storageName, withQuery } from "../api.js";
import { byId, capitalized, make, pause, report, set, write } from "../dom.js";
import { on } from "../model.js";
import { arrive, pack } from "../moving.js";
import { foreignChange, review } from "./moved.js";
import { button } from "./parts.js";
import { explain, resultOf } from "./results.js";

const STORED = storageName("change");
const RETRY_MS = 500;
const GIVE_UP_MS = 10 * 60 * 1000; // a change must not surprise anyone long afterwards

let pending = null;
let storeId = null; // the last known one, because a frontend that has just started reports none
on("cluster", ({ store }) => { storeId = store ?? storeId; });

const authored = (change) => ({ ...change, foreign: false, author: { id: signInId(), name: signedInAs() }, store: change.store ?? storeId });
const isForAnotherStore = ({ store }) => Boolean(store && storeId) && store !== storeId;
const needsReview = (change) => Boolean(change) && (change.foreign || !change.author || change.author.id !== signInId());

const reviewing = button("Review", async () => {
  const change = pending;
  if (!(await review(change)) || pending !== change) return;
  keep(authored(change));
  byId("notice").focus();
  pursue(pending, false);
}, null);

function keep(change) {
  pending = change;
  set(document.querySelector("#bar nav a:last-child"), "target", change && "_blank"); // Cluster would end the retries
  try {
    sessionStorage.setItem(STORED, JSON.stringify(change));
  } catch (error) {
    // It is retried as long as the page is open.
  }
}

export function notify(state, text, ...more) {
  const notice = byId("notice");
  report(notice.querySelector("p"), state, text);
  notice.querySelector("p").append(...more);
  reviewing.hidden = !(needsReview(pending) && state === "unknown");
  write(notice.querySelector("button.quiet"), pending ? (needsReview(pending) ? "Discard" : "Stop retrying") : "Dismiss");
}

export const isPending = () => Boolean(pending);
export const clearNotice = () => pending || notify(null, "");

/** Whether another change may begin. Otherwise the notice about the pending one takes the focus. */
export function isIdle() {
  if (pending) byId("notice").focus();
  return !pending;
}

function giveUp(advice = "Check whether it took effect before you repeat it.") {
  const { doing } = pending;
  keep(null);
  notify("unknown", `${doing}: the outcome is unknown. ${advice}`);
}

/** Whether a problem settles the change, as every rejection of its first attempt does. Others concern one
 * attempt, and an earlier one may have succeeded. A confirmation or cancellation is settled by the order's
 * state instead of its key. */
function isFinal(error, { key, orderKey }, isFirst) {
  const { status, request_id: named } = error.problem ?? {};
  if (isTransient(error)) return false;
  if (status === 401 || status === 403) return isFirst;
  if (named) return named === key;
  return isFirst || Boolean(orderKey) || status === 400 || status === 413 || isProblem(error, "feature-not-enabled");
}

function send({ scope, method, path, body, key, orderKey, store }) {
  const isOwn = (data, { headers }) => (data.request_id ?? headers.get("Idempotency-Key")) === (orderKey ?? key);
  return withToken(scope, (token) => request(withQuery(path, { request_id: orderKey }), isOwn, { method, body, key, store, token }));
}

async function pursue(change, isFirst) {
  const settle = (outcome) => {
    keep(null);
    document.dispatchEvent(new Event("changed"));
    return outcome;
  };
  notify("pending", `${change.doing}…`);
  for (let first = isFirst; pending === change; first = false) {
    if (Date.now() - change.at > GIVE_UP_MS) giveUp();
    else if (isForAnotherStore(change)) giveUp("Another or a restored store now runs at this address, so the change is not sent again.");
    else if (!hasScope(change.scope)) notify("retrying", `${change.doing}… Sign in to continue.`);
    else if (needsReview(change)) notify("unknown", `${change.doing} was interrupted.`);
    else {
      try {
        const reply = await send(change);
        if (pending !== change) break;
        const outcome = settle({ data: reply.data });
        notify(...resultOf(change, reply));
        return outcome;
      } catch (error) {
        if (pending !== change) break;
        if (isFinal(error, change, first)) {
          const outcome = settle({ problem: error.problem });
          notify("rejected", `${change.doing} failed. ${error.state ? error.message : explain(error.problem)}`);
          return outcome;
        }
        notify("retrying", `${change.doing}… ${capitalized(error.message)}. Retrying; it cannot be applied twice.`);
      }
    }
    await pause(RETRY_MS);
  }
  return {};
}

/** Resolves to {data} or {problem}, or to {} if the outcome stays unknown. */
export function submit(change) {
  if (!isIdle()) return Promise.resolve({});
  keep(authored({ ...change, key: newKey(), at: Date.now() }));
  return pursue(pending, true);
}

export const luggage = () => pack({ change: pending });

export function startChanges() {
  const click = () => {
    if (pending) return giveUp();
    byId("page").focus({ preventScroll: true });
    return clearNotice();
  };
  byId("notice").append(make("p", { role: "status" }), reviewing, button("", click));
  try {
    keep(JSON.parse(sessionStorage.getItem(STORED)));
  } catch (error) {
    // Without storage there is nothing to resume.
  }
  arrive(({ change }, sameSite) => {
    if (sameSite && change && !pending) keep(foreignChange(change));
  });
  if (pending) pursue(pending, false);
}
