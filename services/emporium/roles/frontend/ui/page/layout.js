// Where the boxes of the map are: tiers from left to right, or on a narrow screen from top to bottom.
// All lengths are in units of a sixteenth of the root's font size, so that a projector scales them.

const GAP = 10;
const TITLE = 28;
const SIDE = { client: 106, frontend: 132, cache: 112 };
const LOW = { client: 58, frontend: 58, cache: 58 };

export const isNarrow = (width) => width < 620;

/** Returns {height, tiers: [{role, x, y, width}], boxes: Map name → {x, y, width, height}}. */
export function arrangeTiers(tiers, width, height) {
  return isNarrow(width) ? fromTop(tiers, width) : fromLeft(tiers, width, height);
}

function fromLeft(tiers, width, height) {
  const between = Math.max(22, width * 0.028);
  const fixed = tiers.reduce((sum, { role }) => sum + (SIDE[role] || 0), 0);
  const groups = tiers.filter(({ role }) => !SIDE[role]).length;
  const wide = (width - fixed - between * (tiers.length - 1) - 2) / groups;
  const boxes = new Map();
  const places = [];
  let x = 1;
  for (const { role, names } of tiers) {
    const own = SIDE[role] || wide;
    const room = height - TITLE - 2;
    const fitting = (room - GAP * (names.length - 1)) / names.length;
    const tall = Math.min(fitting, SIDE[role] ? 76 : 132);
    const used = tall * names.length + GAP * (names.length - 1);
    let y = TITLE + (room - used) / 2;
    places.push({ role, x, y: y - 10, width: own });
    for (const name of names) {
      boxes.set(name, { x, y, width: own, height: tall });
      y += tall + GAP;
    }
    x += own + between;
  }
  return { height, tiers: places, boxes };
}

function fromTop(tiers, width) {
  const boxes = new Map();
  const places = [];
  let y = 0;
  for (const { role, names } of tiers) {
    places.push({ role, x: 1, y: y + 16, width: width - 2 });
    y += 24;
    const tall = LOW[role] || 96;
    const columns = Math.min(3, Math.max(names.length, LOW[role] ? 2 : 3));
    const wide = (width - 2 - GAP * (columns - 1)) / columns;
    names.forEach((name, place) => {
      const column = place % columns;
      if (place && !column) y += tall + GAP;
      boxes.set(name, { x: 1 + column * (wide + GAP), y, width: wide, height: tall });
    });
    y += tall + 14;
  }
  return { height: y, tiers: places, boxes };
}

/** A line from one box to the next tier's. */
export function lineBetween(one, other, narrow) {
  if (narrow) {
    const [x1, x2] = [one.x + one.width / 2, other.x + other.width / 2];
    const [y1, y2] = [one.y + one.height, other.y];
    const bend = (y2 - y1) / 2;
    return `M${x1} ${y1}C${x1} ${y1 + bend} ${x2} ${y2 - bend} ${x2} ${y2}`;
  }
  const [x1, x2] = [one.x + one.width, other.x];
  const [y1, y2] = [one.y + one.height / 2, other.y + other.height / 2];
  const bend = (x2 - x1) / 2;
  return `M${x1} ${y1}C${x1 + bend} ${y1} ${x2 - bend} ${y2} ${x2} ${y2}`;
}
