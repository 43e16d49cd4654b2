// Binds the page to one store. Another store can take over the same address, and a restore gives a
// store a new id, because it reuses order numbers. Saved purchases and carts carry their store's id.

import { call, having } from "./api.js";
import { model, on } from "./model.js";

/** Resolves once `model.store` is set. It never changes, because the page reloads for another store. */
export const storeKnown = new Promise((resolve) => {
  let reloading = false;
  const take = ({ store }) => {
    if (!store || reloading) return;
    model.store ??= store;
    resolve();
    reloading = store !== model.store;
    if (reloading) location.reload();
  };
  on("cluster", take);
  // A buffering proxy delays the stream by seconds. After a failure, the stream still brings the id.
  call("v1/cluster", having("replicas")).then(take, () => {});
});
