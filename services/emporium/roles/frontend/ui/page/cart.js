// The cart at this store, which the tabs of a browser share: {id, customer, lines}. A line is {item, title,
// quantity, price, limited}, and keeps the price that the visitor saw when adding it.
//
// A checkout is a purchase whose `cartId` is the cart's id. The cart is locked while that purchase is
// open, and gets a new id when it ends. One cart therefore has only one idempotency key at a time.

import { newKey, storageName } from "./api.js";
import { emit, model, on } from "./model.js";
import { buy, purchases } from "./purchases.js";

export const MAX_LINES = 100;
export const MAX_QUANTITY = 1000000;
const name = () => storageName(`cart.${model.store}`);

export let cart = { id: newKey(), customer: "", lines: [] };

function readStored() {
  try {
    const stored = JSON.parse(localStorage.getItem(name()));
    if (Array.isArray(stored?.lines)) cart = stored;
  } catch (error) {
    // The browser has no storage.
  }
}

export function loadCart() {
  readStored();
  emit("cart");
}

export function saveCart(changes) {
  cart = { ...cart, ...changes };
  try {
    localStorage.setItem(name(), JSON.stringify(cart));
  } catch (error) {
    // The cart lasts as long as the page.
  }
  emit("cart");
}

const checkout = () => purchases().find(({ cartId }) => cartId === cart.id);
export const isLocked = () => Boolean(checkout());
export const lineOf = (item) => cart.lines.find((line) => line.item === item);

const changed = (item, changes) =>
  cart.lines.map((line) => (line.item === item ? { ...line, ...changes } : line));

/** Adds units of a catalog item. Returns false if the cart is locked or full. */
export function addToCart({ item, title, price, limit_per_customer: limit }, units) {
  const old = lineOf(item);
  if (isLocked() || (!old && cart.lines.length >= MAX_LINES)) return false;
  const quantity = Math.min(MAX_QUANTITY, units + (old?.quantity ?? 0));
  const line = { item, title, quantity, price, limited: Boolean(limit) };
  saveCart({ lines: old ? changed(item, line) : [...cart.lines, line] });
  return true;
}

/** A quantity of 0 removes the line. */
export function setQuantity(item, quantity) {
  if (!isLocked()) saveCart({ lines: changed(item, { quantity }).filter((line) => line.quantity) });
}

export const needsCustomer = () => cart.lines.some(({ limited }) => limited);

/** Orders the cart at its prices, or holds it if `holdSeconds` is given. */
export function checkOut(holdSeconds) {
  if (isLocked() || !cart.lines.length) return;
  const customer = needsCustomer() ? cart.customer : undefined;
  buy({ cartId: cart.id, lines: cart.lines, side: "buy", customer, holdSeconds });
}

/** The lines after a rejection, corrected so that the visitor can review them and order again. */
function corrected({ reason, item, price }) {
  if (reason === "customer_required") {
    return cart.lines.map((line) => ({ ...line, limited: line.limited || !item || line.item === item }));
  }
  return reason === "price_changed" ? changed(item, { price }) : cart.lines;
}

/** The new id follows from the purchase, so every tab computes the same cart. */
function endCheckout() {
  const purchase = checkout();
  if (!purchase || purchase.state === "open") return;
  readStored(); // a background tab hears of the order late, when the cart may be in use again
  if (cart.id !== purchase.cartId) return;
  const lines = purchase.state === "order" ? [] : corrected(purchase.rejection ?? {});
  saveCart({ id: purchase.key, lines });
}

on("purchases", endCheckout);
on("cart", endCheckout);
addEventListener("storage", ({ key }) => key === name() && loadCart());
