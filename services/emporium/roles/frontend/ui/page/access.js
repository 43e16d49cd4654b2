// What this visitor can do, given the store's settings and the token that they signed in with.
// The topic `access` reports every change.
//
// The token is in the storage of each tab, so it ends with the last tab. Tabs pass it to each other.

import { call, credentials, having, newKey, storageName } from "./api.js";
import { emit, model, on } from "./model.js";

const CART_LEVEL = 3;
const CAPACITY_LEVEL = 7;
const SCOPES = ["read", "sell", "manage", "operator"]; // each includes the scopes before it
const SESSION = storageName("session");
const SIGN_OUTS = storageName("sign-outs");
const tabs = new BroadcastChannel(SESSION);

let session = null; // {id, token, scope, name, signOuts}
let revoked = null; // the name of the token whose rejection ended the last session

/** A count that all tabs share, so that a tab which has missed a sign-out learns of it. */
function signOuts(added = 0) {
  try {
    const total = Number(localStorage.getItem(SIGN_OUTS)) + added;
    if (added) localStorage.setItem(SIGN_OUTS, total);
    return total;
  } catch (error) {
    return 0;
  }
}

function keep(next, rejected = null) {
  revoked = rejected;
  session = next?.signOuts >= signOuts() ? next : null;
  try {
    sessionStorage.setItem(SESSION, JSON.stringify(session));
  } catch (error) {
    // The token lasts as long as the page.
  }
  emit("access");
}

try {
  keep(JSON.parse(sessionStorage.getItem(SESSION)));
} catch (error) {
  // The token must be entered again after a reload.
}
addEventListener("pageshow", ({ persisted }) => persisted && keep(session, revoked));

function share(next, rejected) {
  keep(next, rejected);
  tabs.postMessage({ session, revoked });
}

tabs.addEventListener("message", ({ data }) => {
  if (data !== "ask") keep(data.session, data.revoked);
  else if (session) tabs.postMessage({ session });
});
if (!session) tabs.postMessage("ask");

const includes = (scope) => SCOPES.indexOf(session?.scope) >= SCOPES.indexOf(scope);

/** Resolves to the token's scope, or to null if it is not valid. A weaker token replaces none. */
export async function signIn(token) {
  const { token: scope, name = scope } = await call("v1/access", having("token"), { token });
  if (scope && (scope === session?.scope || !includes(scope))) share({ id: newKey(), token, scope, name, signOuts: signOuts() });
  return scope;
}

/** `rejected` names the token, if the store no longer accepts it. */
export function signOut(rejected) {
  signOuts(1);
  share(null, rejected);
}

/** Whether the store is private and nobody is signed in. */
export const isLocked = () => model.private && !session;

const waiting = []; // resolves the requests that wait for a sign-in
on("access", () => session && waiting.splice(0).forEach((resolve) => resolve()));

credentials.token = () => (model.private ? session?.token : undefined);
credentials.renew = async (rejected) => {
  model.private = true;
  if (rejected && rejected === session?.token) signOut(signedInAs());
  if (session) return;
  emit("access");
  await new Promise((resolve) => waiting.push(resolve));
};

export const signedInAs = () => session?.name ?? session?.scope;
/** Tells one sign-in from another, and reveals nothing about its token. */
export const signInId = () => session?.id;
export const revokedName = () => revoked;
export const hasScope = (scope) => includes(scope) || model.cluster?.controls?.token === false;
export const orderingNeedsToken = () => Boolean(model.cluster?.access?.ordering_needs_token);
export const mayOrder = () => !orderingNeedsToken() || hasScope("sell");
export const mayReadOrders = () => !model.cluster?.access?.orders_private || hasScope("read");

/** Runs `send(token)` with the token, if it has `scope`. A rejected token is discarded. */
export async function withToken(scope, send) {
  const token = includes(scope) ? session.token : undefined;
  try {
    return await send(token);
  } catch (error) {
    if (error.problem?.status === 401) {
      error.message = token ? "The token is no longer valid." : `This requires the ${scope} token.`;
      error.state = token ? "token-invalid" : "token-required";
      if (token && token === session?.token) signOut(signedInAs()); // unless it was replaced meanwhile
    }
    throw error;
  }
}

/** Like `call`, with a token for `scope`. */
export const callAs = (scope, path, expected, options = {}) =>
  withToken(scope, (token) => call(path, expected, { ...options, token }));

let level = null; // the highest so far, because a restarted replica replays earlier levels

/** Whether the store has carts. While the level is unknown, callers try them and handle
 * `feature-not-enabled`, so that a price is never left unchecked without need. */
export const cartsEnabled = () => level === null || level >= CART_LEVEL;

/** Whether the store is known to have capacities, and to find its current sales. */
export const capacitiesEnabled = () => level >= CAPACITY_LEVEL;

/** Resolves when the store's settings are known. */
export const settingsKnown = new Promise((resolve) => on("cluster", resolve));

let settings = "";
on("cluster", ({ feature_level: reported, access, controls, currency, price_decimals: decimals, sides }) => {
  if (reported !== null) level = Math.max(level, reported);
  const current = JSON.stringify([level, access, controls, currency, decimals, sides]);
  if (current === settings) return;
  settings = current;
  emit("access");
});
