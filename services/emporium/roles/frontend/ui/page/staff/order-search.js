// Finds the orders for the Orders page. A search is a list of queries, whose orders are merged.

import { callAs } from "../access.js";
import { having, isProblem, noSuchOrder, pathTo, withQuery } from "../api.js";
import { currentInstant, inBatches } from "./guests.js";
import { itemsNamed } from "./titles.js";

const PAGE_ORDERS = 25;
const CURSOR_NUMBERS = 1e8; // the last digits of `next` are the order number that a search has reached

export const readOrder = (number) =>
  callAs("read", pathTo`v1/orders/${number}`, having("number", "lines")).catch(noSuchOrder(number));

const orderOrNull = (number) =>
  readOrder(number).catch((error) => (isProblem(error, "not-found") ? null : Promise.reject(error)));
const newestFirst = (orders) => [...orders.values()].sort((one, other) => other.number - one.number);

/** The newest orders of the `queries` below the number `before`, as {orders, next, at}. A request covers a bounded range,
 * so each query is read until it would fill the page. `goesOn(orders, left)` gets the orders so far and the number
 * still to search, and says whether to continue. */
async function readPage(queries, before, at, goesOn) {
  if (queries.length > 1) at ??= await currentInstant();
  const found = new Map();
  let hasMore = false;
  for (const query of queries) {
    let [limit, cursor] = [PAGE_ORDERS, before];
    do {
      const path = withQuery("v1/ledger", { ...query, limit, before: cursor, at });
      const { orders, next, at: instant } = await callAs("read", path, having("orders", "next"));
      at ??= instant;
      for (const order of orders) found.set(order.number, order);
      limit -= orders.length;
      cursor = next;
    } while (
      cursor &&
      limit &&
      (await goesOn(newestFirst(found).slice(0, PAGE_ORDERS), (cursor % CURSOR_NUMBERS) - 1))
    );
    hasMore ||= Boolean(cursor);
  }
  const orders = newestFirst(found).slice(0, PAGE_ORDERS);
  return { orders, at, next: hasMore || found.size > PAGE_ORDERS ? orders.at(-1)?.number : null };
}

/** A page of the search, as {orders, next, at, queries, numbered, isPart}.
 *
 * `q` is first taken as an order number, a whole reference and a whole customer, which the store has indexed. Only if
 * that finds nothing, or with `part`, is every customer searched for it. The `numbered` order comes first, and ignores
 * the other filters. */
export async function findOrders({ q, part, item, title, state, before, at }, goesOn) {
  const batches = title && !item ? inBatches((await itemsNamed(title)).map((each) => each.item)).map(String) : [item];
  if (!batches.length) return { orders: [] };
  const read = async (...filters) => {
    const queries = filters.flatMap((filter) => batches.map((ids) => ({ ...filter, item: ids, state })));
    return { ...(await readPage(queries, before, at, goesOn)), queries };
  };
  if (!q) return read({});
  if (!part) {
    const number = /^#?0*([1-9]\d{0,14})$/.exec(q)?.[1];
    const numbered = number && (await orderOrNull(number));
    // Below feature level 5, the store cannot list a customer's newest orders.
    const page = await read({ reference: q }, { customer: q }).catch((error) =>
      numbered && isProblem(error, "feature-not-enabled") ? read({ reference: q }) : Promise.reject(error),
    );
    const others = page.orders.filter((each) => each.number !== numbered?.number);
    const orders = numbered && !before ? [numbered, ...others] : others;
    if (orders.length || before) return { ...page, orders, numbered: numbered?.number };
  }
  return { ...(await read({ q })), isPart: true };
}
