// Amounts of money, which the API states in cents.

import { model } from "./model.js";

/** An amount in the store's currency, such as 1,299.00, $5.50 or CHF 5.50. */
export function money(cents) {
  const currency = model.cluster?.currency ?? "";
  const space = /[\p{L}.]$/u.test(currency) ? "\u00a0" : "";
  return currency + space + (cents / 100).toLocaleString("en", { minimumFractionDigits: 2 });
}

export const totalOf = (lines) => lines.reduce((sum, { price, quantity }) => sum + price * quantity, 0);
