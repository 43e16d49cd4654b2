// Explains why the store rejected a purchase. A lookup by key gives only the reason, without details.

import { linesOf } from "./attempts.js";
import { count } from "./dom.js";
import { money } from "./money.js";

const MAX_STOCK = 1000000000;

function explain({ reason = "", available, price, limit }, line, { side, stock, quantity }) {
  switch (reason) {
    case "price_changed":
      if (price === undefined || !line) return "the price has changed";
      return `the price changed from ${money(line.price)} to ${money(price)}`;
    case "stock_limit":
    case "out_of_stock":
      if (side === "sell" && stock + quantity > MAX_STOCK) return `the stock cannot exceed ${count(MAX_STOCK)}`;
      if (side === "sell") return "the store buys at most as many units as it has in stock";
      if (available === undefined) return "not enough stock";
      return available ? `only ${count(available)} left` : "sold out";
    case "customer_limit":
      return `the limit${limit ? ` of ${count(limit)}` : ""} per customer would be exceeded`;
    case "customer_required":
      return "a customer ID is required";
    case "hold_limit":
      return "the store has too many open holds";
    case "token_invalid":
      return "the token is no longer valid";
    case "conflict":
      return "the key was used for a different order";
    case "feature_not_enabled":
      return "carts are unavailable until the store's upgrade is finalized";
    default:
      return reason.replaceAll("_", " ");
  }
}

export function rejectionText(purchase) {
  const { rejection, cartId } = purchase;
  const line = linesOf(purchase).find(({ item }) => item === rejection.item);
  const text = explain(rejection, line, purchase);
  if (!line && rejection.item) return `${text} (#${rejection.item})`; // an item that a line uses
  return cartId && line ? `${text} (${line.title})` : text;
}
