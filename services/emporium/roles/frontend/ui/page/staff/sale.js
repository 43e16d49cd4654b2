// The Sale page: whether the store can sell, its problems, the current sales, and revenue.

import { capacitiesEnabled, hasScope } from "../access.js";
import { frontend } from "../bar.js";
import { capitalized, choices, count, dateTime, make, patch, plural, report, write } from "../dom.js";
import { model } from "../model.js";
import { money } from "../money.js";
import { UNCHECKED, capacityOf, excessOf, hasOwnLimit, isChecked, shortfall } from "./capacity.js";
import { salesChart } from "./chart.js";
import { LIVE_MS, keepLoaded, readSales } from "./loading.js";
import { linkTo, remember } from "./navigation.js";
import { card, empty, heading, pageHead, paragraph, someOf, tile, warning } from "./parts.js";
import { analysed, clusterNow, isBefore, isCurrent, isOpen, itemLink, meter, orDash, stockTable } from "./stock.js";

const PERIODS = [["", "Whole sale"], ["3600", "Hour"], ["86400", "Day"], ["2592000", "30 days"]];
const MEASURES = [["revenue", "Revenue"], ["units", "Units"]];
const MAX_PROBLEMS = 10; // that `select=current` selects
const TICK_MS = 250;
const BRIEFLY = { archive_lag: "the archive is late", clock_offset: "a clock offset moves its sale windows" };

const titlesOf = (items) => someOf(items.map(({ title }) => title));

/** Counts the holds on whatever has run out. An overfull hall needs the first seats that return. */
function soldOut(gone, entries) {
  const limits = entries.filter(({ item }) => gone.some((each) => (each.limitedBy ?? each.item) === item));
  const counted = limits.filter(({ item }) => !limits.some(({ users }) => users.includes(item)));
  const heldOf = ({ item, users, split }) => Math.max(split.held ?? 0, users.reduce((sum, { held, uses }) => sum + held * uses[item.item], 0));
  const held = counted.reduce((sum, each) => sum + Math.max(0, heldOf(each) - excessOf(each.item)), 0);
  return held ? `Sold out; ${plural(held, counted.every(({ users }) => users.length) ? "held seat" : "held unit")} may return.` : "Sold out.";
}

/** Whether the store can sell, as [state, text]. `isWhole` tells whether `entries` has every open sale. */
function verdict(entries, isWhole) {
  const { health } = model.cluster;
  if (model.link.state === "lost") return ["stopped", `No response from ${frontend()}. The figures below are stale.`];
  if (!health.selling) return ["stopped", `The store cannot sell: ${health.reason}.`];
  const [worst] = health.problems;
  // Screen readers announce each change of the text, so measurements stay on the Cluster page.
  const degraded = worst && (BRIEFLY[worst.kind] ?? (["pending", "notice"].includes(worst.severity) ? "the cluster is degraded" : worst.text));
  const can = `The store can sell${degraded ? `, but ${degraded}` : ""}.`;
  const isTroubled = degraded || entries.some(({ item }) => item.uncounted_units);
  if (!isWhole) return [isTroubled ? "degraded" : "selling", can];
  const having = (state) => entries.filter(({ status }) => status[0] === state);
  const [open, gone] = [having("open").length, having("sold-out")];
  const offer = open ? `${plural(open, "item is", "items are")} on sale.` : "Nothing is on sale now.";
  const text = open || !gone.length ? `${can} ${offer}` : `${soldOut(gone, entries)}${degraded ? ` ${capitalized(degraded)}.` : ""}`;
  return [isTroubled ? "degraded" : open ? "selling" : "idle", text];
}

function countdown(entries) {
  const waiting = entries.map(({ item }) => item).filter((item) => item.on_sale && isBefore(item));
  if (!waiting.length) return [];
  const start = Math.min(...waiting.map((item) => Date.parse(item.sale_starts_at)));
  const opening = waiting.filter((item) => Date.parse(item.sale_starts_at) === start);
  const left = Math.ceil((start - clusterNow()) / 1000);
  const parts = { days: left / 86400, hours: (left / 3600) % 24, min: (left / 60) % 60, sec: left % 60 };
  const digits = Object.entries(parts).map(([unit, value]) =>
    make("span", {}, make("b", {}, count(Math.floor(value)).padStart(2, "0")), ` ${unit} `));
  const when = make("div", {}, make("h2", {}, `Opens ${dateTime(start)}`), make("p", { class: "soft" }, titlesOf(opening)));
  return [make("div", { class: "card opening" }, when, make("p", { role: "timer", "data-seconds": left }, ...digits))];
}

function tiles({ totals }) {
  const { revenue, units, confirmed, cancelled, held, expired } = totals ?? {};
  const noted = (text) => (totals ? text() : "");
  return [
    tile("Revenue", orDash(revenue, money), noted(() => "all items, net of cancellations")),
    tile("Units sold", orDash(units), noted(() => "in confirmed orders")),
    tile("Confirmed orders", orDash(confirmed), noted(() => `${count(cancelled)} cancelled or replaced`)),
    tile("Open holds", orDash(held), noted(() => `${count(expired)} expired`)),
  ];
}

const problem = ({ item }) => make("p", { class: "warning" }, `${shortfall(item)} `, linkTo("item", { id: item.item }, `Go to “${item.title}”`));

function problemsOf(rooms, isWhole) {
  const listed = rooms.filter(({ item }) => item.uncounted_units).map(problem);
  if (isWhole || listed.length < MAX_PROBLEMS) return listed;
  return [paragraph(`More rooms than these ${listed.length} may lack seats. `, linkTo("items", {}, "Check all items")), ...listed];
}

function capacity(entry) {
  const { item, split, users } = entry;
  const [whole, excess] = [capacityOf(entry), excessOf(item)];
  const occupied = whole - item.stock + (item.uncounted_units ?? 0); // without a capacity, moved orders still count
  const figure = (kind, units, label = capitalized(kind)) => (units === undefined ? "" : make("li", { class: kind }, `${label} `, make("b", {}, count(units))));
  const rest = excess ? figure("seatless", excess, "Overfull by") : figure("remaining", item.stock);
  return make(
    "div",
    { class: "capacity", "data-item": item.item },
    paragraph(itemLink(item), make("span", {}, `${count(occupied)} of ${count(whole)} occupied`)),
    meter(entry),
    make("ul", {}, figure("sold", split.sold), figure("held", split.held), figure("occupied", item.deducted_units || undefined, "Deducted for earlier sales"), rest),
    isChecked(entry) ? "" : warning(UNCHECKED),
    users.length ? make("p", { class: "soft" }, `Used by ${titlesOf(users)}`) : "",
  );
}

/** The `current` sales, the `rooms` that they use or that lack seats, and the `others`. */
function grouped(entries) {
  const current = entries.filter(({ item }) => isCurrent(item)).sort((a, b) => isBefore(a.item) - isBefore(b.item));
  const limited = entries.filter(({ item }) => hasOwnLimit(item));
  const rooms = limited.filter(({ item, users, status }) => item.uncounted_units || users.some(isCurrent) || (!current.length && status[0] === "shared"));
  return { current, rooms, others: entries.filter((each) => !current.includes(each) && !rooms.includes(each)) };
}

/** Says which open sales the entries omit, if any. */
function omitted(sales) {
  if (sales.all_items) return "";
  if (sales.open_items === undefined) return "Until the store's upgrade is finalized, this page lists only the best sellers and the next item to open.";
  const listed = sales.items.filter(({ item }) => isOpen(item)).length;
  return listed < sales.open_items ? `This page lists ${listed} of ${plural(sales.open_items, "open sale")}, including the newest.` : "";
}

const listing = (title, entries) => (entries.length ? [card(title, stockTable(entries), linkTo("items", {}, "All items"))] : []);

function firstSteps() {
  const steps = [
    "Add a room and its tickets, or goods.",
    "Set when the sale starts, or open it by hand.",
    "Give your backend the sell token. Its orders appear here.",
  ];
  const add = hasScope("manage") ? linkTo("item", {}, "Add an item", { class: "button" }) : "";
  return make("div", { class: "card" }, empty("Set up your sale", make("ol", {}, ...steps.map((each) => make("li", {}, each))), add));
}

function chartCard(state, changed) {
  const [plot, caption, figures] = [make("div"), make("summary"), make("div")];
  const group = (label, options, name) => {
    const root = make("div", { class: "choices", role: "group", "aria-label": label });
    const press = choices(root, options, (value) => {
      state[name] = value;
      remember({ [name]: value });
      press(value);
      changed();
    });
    if (!options.some(([value]) => value === state[name])) state[name] = options[0][0];
    press(state[name]);
    return root;
  };
  const body = make("div", { class: "chart" }, plot, make("details", {}, caption, figures));
  const root = card("Sales over time", body, group("Measure", MEASURES, "chart"), group("Period", PERIODS, "last"));
  const show = ({ series, progress }) => {
    const chart = series && salesChart(series, state.chart);
    const counting = () => [paragraph(`Counting orders: ${Math.floor(100 * progress)}%`), make("progress", { value: progress, "aria-label": "Counted orders" })];
    patch(plot, chart?.picture ?? make("div", { class: "plot empty" }, ...(series ? ["No sales in this period"] : counting())));
    caption.parentNode.hidden = !chart;
    if (!chart) return;
    patch(figures, chart.figures);
    write(caption, chart.caption);
  };
  return { root, show };
}

export function salePage(state, signal) {
  const status = make("p", { id: "verdict", role: "status" });
  const [problems, opening, open, capacities, closed] = ["problems", "opening", "current", "rooms", "closed"].map((id) => make("div", { id, class: "stack" }));
  const [figures, more] = [make("dl", { class: "tiles" }), make("p", { id: "omitted", class: "soft" })];
  const chart = chartCard(state, () => loaded.refresh());
  const middle = make("div", { class: "columns", hidden: "" }, chart.root, capacities);
  let sales = null;

  const tick = () => {
    const entries = analysed(sales?.items ?? []);
    report(status, ...verdict(entries, sales && !omitted(sales)));
    patch(opening, ...countdown(entries));
    return entries;
  };
  const loaded = keepLoaded(signal, async () => {
    sales = await readSales({ select: capacitiesEnabled() ? "current" : "", last: state.last, utc_offset: -new Date().getTimezoneOffset() });
    const entries = tick();
    const { current, rooms, others } = grouped(entries);
    patch(problems, ...problemsOf(rooms, sales.all_items));
    patch(open, ...(entries.length ? listing("Current sales", current) : [firstSteps()]));
    write(more, omitted(sales));
    patch(figures, ...(entries.length ? tiles(sales) : []));
    middle.hidden = !entries.length;
    chart.show(sales);
    patch(capacities, ...(rooms.length ? [card("Capacity", make("div", { class: "capacities" }, ...rooms.map(capacity)))] : []));
    patch(closed, ...listing("Not on sale", others));
    return sales.progress < 1;
  }, LIVE_MS);

  const timer = setInterval(tick, TICK_MS);
  signal.addEventListener("abort", () => clearInterval(timer));
  tick();
  return [pageHead(null, [heading("Sale")], status), loaded.said, problems, opening, open, more, figures, middle, closed];
}
