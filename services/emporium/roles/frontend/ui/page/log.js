// The end of a replica's log as cells: coloured by epoch, full up to the commit index. All replicas of
// a group share the scale, so that one that lags is seen. Under load a cell stands for more entries.

import { draw } from "./dom.js";
import { epochClass } from "./model.js";

const CELLS = 12;
const WINDOW_S = 3; // heartbeats are younger than that, so their age alone shows no lag

/** The scale of a group: {first, step}, `step` entries for each cell. `rate`: entries a second. */
export function scaleOf(replicas, rate) {
  const newest = Math.max(0, ...replicas.map(({ log }) => log?.last || 0));
  let step = 1;
  while (step * CELLS < rate * WINDOW_S) step *= 10;
  return { first: Math.max(0, Math.ceil(newest / step) - CELLS) * step, step };
}

/** Draws a log into `parent`, `width` × `height` from its origin. */
export function drawLog(parent, log, { first, step }, width, height) {
  const key = [log.last, log.commit, first, step, width, height, log.runs].join();
  if (parent.dataset.shown === key) return;
  parent.dataset.shown = key;
  const end = first + CELLS * step;
  const place = (index) => (Math.min(Math.max(index - first, 0), end - first) * width) / (end - first);
  const nodes = [draw("rect", { class: "track", width, height, rx: 2 })];
  const runs = log.runs || [];
  runs.forEach(([start, epoch], number) => {
    const stop = number + 1 < runs.length ? runs[number + 1][0] - 1 : log.last;
    const parts = [
      [start - 1, Math.min(stop, log.commit), "cell"],
      [Math.max(start - 1, log.commit), stop, "cell pending"],
    ];
    for (const [from, to, name] of parts) {
      const [x, x2] = [place(from), place(to)];
      const shape = { x, width: x2 - x, height, class: `${name} ${epochClass(epoch)}` };
      if (x2 > x) nodes.push(draw("rect", shape));
    }
  });
  for (let cell = 1; cell < CELLS; cell += 1) {
    const x = (cell * width) / CELLS;
    nodes.push(draw("path", { d: `M${x} 0V${height}`, class: "between" }));
  }
  if (log.commit > first) {
    const x = Math.max(1, place(log.commit));
    nodes.push(draw("path", { d: `M${x} -4V${height + 4}`, class: "commit" }));
  }
  parent.replaceChildren(...nodes);
}
