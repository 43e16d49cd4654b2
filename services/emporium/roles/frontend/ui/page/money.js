// Amounts of money, which the API states in the currency's minor unit, such as cents.

import { model } from "./model.js";

export const decimals = () => model.cluster?.price_decimals ?? 2;

/** An amount in the store's currency, such as 1,299.00, $5.50 or CHF 5.50. */
export function money(cents, format = { minimumFractionDigits: decimals() }) {
  const currency = model.cluster?.currency ?? "";
  const space = /[\p{L}.]$/u.test(currency) ? "\u00a0" : "";
  const amount = (Math.abs(cents) / 10 ** decimals()).toLocaleString("en", format);
  return `${cents < 0 ? "−" : ""}${currency}${space}${amount}`;
}

/** An amount for a form field, such as 1299.00. */
export const plainMoney = (cents) => (cents / 10 ** decimals()).toFixed(decimals());

/** The inverse of `plainMoney`, or null. A decimal comma is accepted unless it could separate thousands. */
export function parseMoney(text) {
  const [, whole, fraction = ""] = /^(\d{1,12})(?:(?:\.|,(?!\d{3}))(\d+))?$/.exec(text.trim()) ?? [];
  return whole && fraction.length <= decimals() ? Number(whole + fraction.padEnd(decimals(), "0")) : null;
}

export const totalOf = (lines) => lines.reduce((sum, { price, quantity }) => sum + price * quantity, 0);
