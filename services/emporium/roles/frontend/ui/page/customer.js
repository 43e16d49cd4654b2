// The field for the customer ID, which items with a limit per customer require. All such fields
// show the same value.

import { cart, saveCart } from "./cart.js";
import { make } from "./dom.js";

/** Returns its element `root`, `show(needed)`, and `check()`, which asks for a missing value. */
export function customerField() {
  const input = () => saveCart({ customer: field.value.trim() });
  const attributes = { name: "customer", required: "", maxlength: 128, pattern: ".*\\S.*", input };
  const field = make("input", { ...attributes, autocomplete: "off", autocapitalize: "none" });
  const root = make("label", { class: "customer" }, "Customer ID", field);
  const show = (needed) => {
    root.hidden = !needed;
    if (field.value.trim() !== cart.customer) field.value = cart.customer;
  };
  return { root, show, check: () => root.hidden || field.reportValidity() };
}
