// The page of one order: its lines, its customer and its history.

import { callAs, hasScope } from "../access.js";
import { having, isProblem, pathTo } from "../api.js";
import { capitalized, count, dateTime, make, patch } from "../dom.js";
import { money } from "../money.js";
import { commandHint } from "./command.js";
import { LIVE_MS, keepLoaded } from "./loading.js";
import { go, linkTo, urlOf } from "./navigation.js";
import { cancelOrder, confirmOrder, reduceOrder, unitsOf } from "./order-actions.js";
import { readOrder } from "./order-search.js";
import { customerLink, orderBadge } from "./orders.js";
import { owedNote } from "./owed.js";
import { button, card, heading, pageHead, paragraph, table } from "./parts.js";
import { itemLink } from "./stock.js";
import { titleCache } from "./titles.js";

const TITLED_LINES = 20; // further lines show their ids
const COLUMNS = [["Item", "main"], ["Quantity", "number"], ["Price", "number"], ["Amount", "number"]];

/** Until its upgrade is finalized, a store does not tell when a state changed. */
const readHistory = ({ number, committed_at: at }) =>
  callAs("read", pathTo`v1/orders/${number}/history`, having("history")).then(
    ({ history }) => history,
    (error) => (isProblem(error, "feature-not-enabled") ? [{ state: "placed", at }] : Promise.reject(error)),
  );

/** The notes on what is owed for the replacement that began the order, and for its end. */
async function readOwed(order, history) {
  const [former, successor] = await Promise.all([order.replaces, order.replaced_by].map((number) => number && readOrder(number)));
  return {
    atStart: former ? owedNote(former, await readHistory(former), order) : "",
    atEnd: successor || order.state === "cancelled" ? owedNote(order, history, successor) : "",
  };
}

function exchange({ number, request_id: key, lines }) {
  return `buy ${lines.map(({ item, quantity }) => `${item}:${quantity}`).join(" ")} --replaces ${number} --replaces-request-id=${key}`;
}

function historyList(order, history, { atStart, atEnd }) {
  const other = (text, number) => (number ? [text, linkTo("order", { id: number }, `order ${number}`)] : []);
  const steps = history.map(({ state, at }, place) => {
    const successor = place === history.length - 1 ? other(", replaced by ", order.replaced_by) : [];
    const what = paragraph(capitalized(state), ...(place ? [] : other(", replacing ", order.replaces)), ...successor);
    const owed = [place ? "" : atStart, place === history.length - 1 ? atEnd : ""];
    return make("li", { "data-state": state }, what, make("time", { datetime: at }, dateTime(at, true)), ...owed);
  });
  const due = order.state === "held" ? [make("li", { class: "due" }, paragraph("Expires unless confirmed"), make("time", {}, dateTime(order.expires_at, true)))] : [];
  return make("ol", { class: "history" }, ...steps, ...due);
}

export function orderPage({ id = "" }, signal) {
  const [title, state, details] = [heading(`Order ${id}`), make("p"), make("div", { class: "columns" })];
  const { titleOf, read: readTitles } = titleCache();
  const exchanging = commandHint("Exchange tickets", "Change the items and quantities to all that the customer is to have. The command replaces the order at once.");
  let order = null;

  const act = (action) => async () => {
    const { data } = await action(order, titleOf);
    if (document.activeElement === document.body) title.focus(); // the button vanished behind the dialog
    if (data && !signal.aborted && data.number !== order.number) go(urlOf("order", { id: data.number }), { keepNotice: true });
  };
  const buttons = [button("Reduce", act(reduceOrder)), button("Cancel order", act(cancelOrder)), button("Confirm", act(confirmOrder), null)];
  const offer = (...offered) =>
    buttons.forEach((each, place) => {
      if (!offered[place] && each === document.activeElement) title.focus();
      each.hidden = !offered[place];
    });
  offer();

  const { said } = keepLoaded(signal, async () => {
    const current = await readOrder(id);
    if (order && current.state === order.state && current.replaced_by === order.replaced_by) return;
    const titled = current.lines.slice(0, TITLED_LINES).map(({ item }) => item);
    const [history] = await Promise.all([readHistory(current), readTitles(titled)]);
    const owed = await readOwed(current, history);
    order = current;
    const live = hasScope("sell") && order.side === "buy" && ["held", "confirmed"].includes(order.state);
    offer(live && unitsOf(order.lines) > 1, live, live && order.state === "held");
    exchanging.show(live && order.state === "confirmed" ? [exchange(order)] : []);
    const rows = order.lines.map(({ item, quantity, price }) => [itemLink({ item, title: titleOf(item) }), count(quantity), money(price), money(quantity * price)]);
    const total = make("p", { class: "total" }, make("span", {}, "Total"), make("span", {}, money(order.total)));
    const customer = make("p", { class: "padded" }, order.customer ? customerLink(order.customer) : "This order names no customer.");
    const reference = order.reference ? [card("Reference", make("p", { class: "padded" }, order.reference))] : [];
    patch(state, orderBadge(order));
    patch(
      details,
      card("Lines", make("div", {}, table(COLUMNS, rows), total)),
      make("div", { class: "stack" }, card("Customer", customer), ...reference, card("History", historyList(order, history, owed))),
    );
  }, LIVE_MS);
  return [pageHead(linkTo("orders", {}, "← Orders", { class: "back" }), [title, state], ...buttons), said, details, exchanging.root];
}
