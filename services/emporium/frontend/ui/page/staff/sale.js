// The Sale page: whether the store can sell, the countdown, revenue, and what is left.

import { hasScope } from "../access.js";
import { frontend } from "../bar.js";
import { capitalized, choices, count, dateTime, make, patch, plural, report, write } from "../dom.js";
import { model } from "../model.js";
import { money } from "../money.js";
import { UNCHECKED, capacityOf, excessOf, isChecked, mayDeduct, seatless, shortfall } from "./capacity.js";
import { salesChart } from "./chart.js";
import { deductEarlierSales } from "./item-actions.js";
import { LIVE_MS, keepLoaded, readSales } from "./loading.js";
import { linkTo, remember } from "./navigation.js";
import { card, empty, heading, pageHead, paragraph, tile, warning } from "./parts.js";
import { analysed, clusterNow, isBefore, itemLink, meter, orDash, stockTable } from "./stock.js";

const PERIODS = [["", "Whole sale"], ["3600", "Hour"], ["86400", "Day"], ["2592000", "30 days"]];
const MEASURES = [["revenue", "Revenue"], ["units", "Units"]];
const TICK_MS = 250;
const BRIEFLY = { archive_lag: "the archive is late", clock_offset: "a clock offset moves its sale windows" };

function someOf(items) {
  const titles = items.map(({ title }) => title);
  return new Intl.ListFormat("en-GB").format(titles.length > 4 ? [...titles.slice(0, 3), `${titles.length - 3} more`] : titles);
}

/** Counts the holds on whatever has run out. An overfull hall needs the first seats that return. */
function soldOut(gone, entries) {
  const limits = entries.filter(({ item }) => gone.some((each) => (each.limitedBy ?? each.item) === item));
  const counted = limits.filter(({ item }) => !limits.some(({ users }) => users.includes(item)));
  const heldOf = ({ item, users }) => Math.max(item.held, users.reduce((sum, { held, uses }) => sum + held * uses[item.item], 0));
  const held = counted.reduce((sum, each) => sum + Math.max(0, heldOf(each) - excessOf(each.item)), 0);
  return held ? `Sold out; ${plural(held, counted.every(({ users }) => users.length) ? "held seat" : "held unit")} may return.` : "Sold out.";
}

/** Whether the store can sell, as [state, text]. `isWhole` tells whether `entries` is the whole catalog. */
function verdict(entries, isWhole) {
  const { health } = model.cluster;
  if (model.link.state === "lost") return ["stopped", `No response from ${frontend()}. The figures below are stale.`];
  if (health?.selling === false) return ["stopped", `The store cannot sell: ${health.reason}.`];
  const [worst] = health?.problems ?? [];
  // Screen readers announce each change of the text, so measurements stay on the Cluster page.
  const degraded = worst && (BRIEFLY[worst.kind] ?? (["pending", "notice"].includes(worst.severity) ? "the cluster is degraded" : worst.text));
  const can = `The store can sell${degraded ? `, but ${degraded}` : ""}.`;
  const seats = entries.filter(({ item }) => item.uncounted_units).map(({ item }) => ` ${seatless(item.uncounted_units)} in “${item.title}”.`).join("");
  if (!isWhole) return [degraded || seats ? "degraded" : "selling", can + seats];
  const having = (state) => entries.filter(({ status }) => status[0] === state);
  const [open, gone] = [having("open").length, having("sold-out")];
  const offer = open ? `${plural(open, "item is", "items are")} on sale.` : "Nothing is on sale now.";
  const text = open || !gone.length ? `${can} ${offer}` : `${soldOut(gone, entries)}${degraded ? ` ${capitalized(degraded)}.` : ""}`;
  return [degraded || seats ? "degraded" : open ? "selling" : "idle", text + seats];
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
  const when = make("div", {}, make("h2", {}, `Opens ${dateTime(start)}`), make("p", { class: "soft" }, someOf(opening)));
  return [make("div", { class: "card opening" }, when, make("p", { role: "timer", "data-seconds": left }, ...digits))];
}

function tiles({ totals }) {
  const { revenue, units, confirmed, cancelled, held, expired } = totals ?? {};
  const noted = (text) => (totals ? text() : "");
  return [
    tile("Revenue", orDash(revenue, money), noted(() => "net of cancellations")),
    tile("Units sold", orDash(units), noted(() => "in confirmed orders")),
    tile("Confirmed orders", orDash(confirmed), noted(() => `${count(cancelled)} cancelled or replaced`)),
    tile("Open holds", orDash(held), noted(() => `${count(expired)} expired`)),
  ];
}

function capacity(entry) {
  const { item, sold, users } = entry;
  const { deducted_units: deducted, uncounted_units: uncounted } = item;
  const figure = (kind, units, label = capitalized(kind)) => make("li", { class: kind }, `${label} `, make("b", {}, count(units)));
  const share = (units, word) => `${Math.floor((100 * units) / (capacityOf(entry) || 1))}% ${word}`;
  const taken = deducted || uncounted ? share(capacityOf(entry) - item.stock + (uncounted ?? 0), "sold or held") : share(sold, "sold");
  const rows = [figure("sold", sold), figure("held", item.held), deducted ? figure("deducted", deducted, "Deducted for earlier sales") : ""];
  const caveat = isChecked(entry) ? shortfall(item) : UNCHECKED;
  return make(
    "div",
    { class: "capacity", "data-item": item.item },
    paragraph(itemLink(item), make("span", {}, taken)),
    meter(entry),
    make("ul", {}, ...rows, figure("remaining", item.stock), figure("whole", capacityOf(entry), "Total capacity")),
    caveat && warning(caveat),
    mayDeduct(item) && hasScope("manage") ? make("button", { type: "button", value: item.item }, "Deduct earlier sales") : "",
    users.length ? make("p", { class: "soft" }, `Used by ${someOf(users)}`) : "",
  );
}

function firstSteps() {
  const steps = [
    "Add what you sell. If ticket types share a hall, add the hall first.",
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
  const [opening, figures, capacities, stock] = [make("div"), make("dl", { class: "tiles" }), make("div"), make("div")];
  const chart = chartCard(state, () => loaded.refresh());
  const middle = make("div", { class: "columns", hidden: "" }, chart.root, capacities);
  let sales = null;
  capacities.addEventListener("click", async ({ target }) => {
    if (!target.matches("button")) return;
    const link = target.parentNode.querySelector("a");
    if ((await deductEarlierSales(sales.items.find(({ item }) => item.item === target.value).item)).data) link.focus();
  });

  const tick = () => {
    const entries = analysed(sales?.items ?? []);
    report(status, ...verdict(entries, sales?.all_items));
    patch(opening, ...countdown(entries));
    return entries;
  };
  const loaded = keepLoaded(signal, async () => {
    sales = await readSales({ last: state.last, utc_offset: -new Date().getTimezoneOffset() });
    const entries = tick();
    const shared = entries.filter(({ item, users }) => users.length || item.uncounted_units || item.deducted_units);
    const listed = stockTable(entries.filter((each) => each.status[0] !== "shared"));
    patch(figures, ...(entries.length ? tiles(sales) : []));
    middle.hidden = !entries.length;
    chart.show(sales);
    patch(capacities, ...(shared.length ? [card("Shared capacity", make("div", { class: "capacities" }, ...shared.map(capacity)))] : []));
    patch(stock, entries.length ? card(sales.all_items ? "Items" : "Best sellers", listed, linkTo("items", {}, "All items")) : firstSteps());
    return sales.progress < 1;
  }, LIVE_MS);

  const timer = setInterval(tick, TICK_MS);
  signal.addEventListener("abort", () => clearInterval(timer));
  tick();
  return [pageHead(null, [heading("Sale")], status), loaded.said, opening, figures, middle, stock];
}
