// Purchases a second and their latency over the last 60 seconds, one point for each second.

import { byId, draw, duration, make, set, soon } from "./dom.js";
import { model, on, storeNow } from "./model.js";

const SPAN = 60;
const MIN_LEFT = 34;
const DIGIT = 7.5; // the width of one digit of an axis label
const BOTTOM = 15;
const TOP = 6;

/** The next of 1, 2, 5, 10, 20 … */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, value)));
  return [1, 2, 5, 10].find((each) => each * power >= value) * power;
}

/** The points without null, in runs: a second that isn't known interrupts the line. */
function runsOf(points) {
  const runs = [[]];
  for (const [x, y] of points) {
    if (y === null) runs.push([]);
    else runs.at(-1).push(`${x.toFixed(1)} ${y.toFixed(1)}`);
  }
  return runs.filter((run) => run.length);
}

function chart(picture, lines) {
  const unit = parseFloat(getComputedStyle(document.documentElement).fontSize) / 16;
  const [width, height] = [picture.clientWidth / unit, picture.clientHeight / unit];
  if (!width) return;
  const now = Math.floor(storeNow() / 1000);
  const newest = Math.floor((model.seconds.at(-1)?.at ?? 0) / 1000);
  const last = now - newest < 4 ? newest : now - 1;
  const by = new Map(model.seconds.map((second) => [Math.floor(second.at / 1000), second]));
  const seconds = Array.from({ length: SPAN + 1 }, (_, place) => by.get(last - SPAN + place));
  // The history leaves out seconds without a purchase.
  const known = (place) => (last - SPAN + place) * 1000 >= (model.from ?? Infinity);
  const none = (place) => (known(place) ? { purchases: 0 } : {});
  const values = lines.map(({ of }) => seconds.map((each, place) => of(each || none(place)) ?? null));
  const most = roundUp(Math.max(4, ...values.flat()));
  const left = Math.max(MIN_LEFT, String(most).length * DIGIT + 6);
  const x = (place) => left + (place / SPAN) * (width - left - 3);
  const y = (value) => TOP + (1 - value / most) * (height - TOP - BOTTOM);
  const nodes = [0, most / 2, most].flatMap((value) => [
    draw("path", { class: "grid", d: `M${left} ${y(value)}H${width}` }),
    draw("text", { class: "axis", x: left - 5, y: y(value) + 4, "text-anchor": "end" }, String(value)),
  ]);
  for (const [text, place, anchor] of [["60 s ago", left, "start"], ["now", width - 2, "end"]]) {
    nodes.push(draw("text", { class: "axis", x: place, y: height - 2, "text-anchor": anchor }, text));
  }
  lines.forEach(({ name, filled }, number) => {
    const runs = runsOf(values[number].map((value, at) => [x(at), value === null ? null : y(value)]));
    for (const run of runs) {
      const [line, from, to] = [run.join("L"), run[0].split(" ")[0], run.at(-1).split(" ")[0]];
      const area = `M${line}L${to} ${y(0)}L${from} ${y(0)}z`;
      if (filled) nodes.push(draw("path", { class: "area", d: area }));
      nodes.push(draw("path", { class: `curve ${name}`, d: `M${line}h.1` })); // one second is a dot
    }
  });
  set(picture, "viewBox", `0 0 ${width} ${height}`);
  picture.replaceChildren(...nodes);
}

function caption(picture, title, figures) {
  const keys = figures.map(([name, text]) => make("span", { class: `key ${name}` }, text));
  picture.parentElement.querySelector("figcaption").replaceChildren(make("b", {}, title), ...keys);
  const label = `${title} in the last 60 seconds; currently ${figures.map(([, text]) => text).join(", ")}`;
  set(picture, "aria-label", label);
}

export function showCharts() {
  const second = model.seconds.at(-1);
  const ms = (value) => (value === null || value === undefined ? "–" : duration(value));
  const sales = byId("chart-sales");
  const latency = byId("chart-latency");
  const figures = [["purchases", `${second?.purchases ?? 0} purchases/s`]];
  if (second?.refused) figures.push(["refused", `${second.refused} rejected`]);
  caption(sales, "Throughput", figures);
  caption(latency, "Latency", [
    ["p50", `p50 ${ms(second?.p50_ms)}`],
    ["p99", `p99 ${ms(second?.p99_ms)}`],
  ]);
  chart(sales, [{ name: "purchases", of: (each) => each.purchases, filled: true }]);
  chart(latency, [
    { name: "p50", of: (each) => each.p50_ms },
    { name: "p99", of: (each) => each.p99_ms },
  ]);
}

export function startCharts() {
  const show = soon(showCharts);
  on("history", show);
  new ResizeObserver(show).observe(byId("charts"));
}
