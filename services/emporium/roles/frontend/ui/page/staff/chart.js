// The bar chart of sales over time. Positions are percentages, so it needs no layout code.

import { count, dateTime, draw, make, plural } from "../dom.js";
import { decimals, money } from "../money.js";
import { table } from "./parts.js";

const UNITS = [[86400, "day"], [3600, "hour"], [60, "minute"], [1, "second"]];
const TIME_LABELS = 6;
const compact = { notation: "compact", maximumSignificantDigits: 3 };

function intervalOf(seconds) {
  const [size, name] = UNITS.find(([each]) => seconds % each === 0);
  return seconds === size ? name : plural(seconds / size, name);
}

/** Values from the top down at round distances, which include zero and enclose all `values`. */
function gridOf(values, smallest) {
  const [low, high] = [Math.min(0, ...values), Math.max(smallest, ...values)];
  const rough = Math.max(1, (high - low) / 4);
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map((each) => each * power).find((each) => each >= rough);
  const [top, bottom] = [Math.ceil(high / step), Math.floor(low / step)];
  return Array.from({ length: top - bottom + 1 }, (_, place) => (top - place) * step || 0);
}

function timeFormat(stepS, points) {
  const day = { day: "numeric", month: "short" };
  const time = { hour: "2-digit", minute: "2-digit", second: stepS < 60 ? "2-digit" : undefined };
  const days = (stepS * points) / 86400;
  return new Intl.DateTimeFormat("en-GB", days > TIME_LABELS ? day : { ...(days > 1.1 && day), ...time });
}

/** The chart of `series[measure]`, and the same figures as a table. Null without any sales. */
export function salesChart(series, measure) {
  const { step_seconds: stepS, units, revenue } = series;
  const values = series[measure];
  const places = [...values.keys()];
  const changed = places.filter((place) => units[place] || revenue[place]);
  if (!changed.length) return null;
  const startOf = (place) => Date.parse(series.start) + place * stepS * 1000;
  const timeOf = (place) => dateTime(startOf(place), stepS < 60);
  const grid = gridOf(values, measure === "revenue" ? 10 ** decimals() : 1);
  const x = (place) => `${(100 * place) / values.length}%`;
  const y = (value) => (100 * (grid[0] - value)) / (grid[0] - grid.at(-1));
  const lines = grid.flatMap((value) => {
    const at = `${y(value)}%`;
    const text = measure === "revenue" ? money(value, compact) : value.toLocaleString("en", compact);
    const line = draw("line", { class: value ? "grid" : "zero", x2: "100%", y1: at, y2: at });
    return [line, draw("text", { class: "value", x: -8, y: at, dy: 4 }, text)];
  });
  const [format, every] = [timeFormat(stepS, values.length), Math.ceil(values.length / TIME_LABELS)];
  const daylightMs = stepS < 86400 ? 0 : 3600000; // days keep today's UTC offset, so one may start at 23:00
  const times = places
    .filter((place) => place % every === 0 && place < values.length - every / 2)
    .map((place) => draw("text", { x: x(place), y: "100%", dy: 18 }, format.format(startOf(place) + daylightMs)));
  const bars = changed.map((place) => {
    const [top, bottom] = [y(Math.max(values[place], 0)), y(Math.min(values[place], 0))];
    const box = { x: x(place + 0.1), width: x(0.8), y: `${top}%`, height: `${bottom - top}%`, rx: 2 };
    const title = draw("title", {}, `${timeOf(place)}: ${plural(units[place], "unit")}, ${money(revenue[place])}`);
    return draw("rect", { class: values[place] < 0 ? "bar back" : "bar", ...box }, title);
  });
  const caption = `${measure === "revenue" ? "Revenue" : "Units sold"} per ${intervalOf(stepS)}, net of cancellations`;
  const parts = [draw("g", {}, ...lines), draw("g", { class: "times" }, ...times), draw("g", {}, ...bars)];
  const rows = changed.map((place) => [timeOf(place), count(units[place]), money(revenue[place])]);
  return {
    caption,
    picture: make("div", { class: "plot" }, draw("svg", { role: "img", "aria-label": caption }, ...parts)),
    figures: table([["From", "main"], ["Units", "number"], ["Revenue", "number"]], rows),
  };
}
