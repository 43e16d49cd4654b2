// Protects buttons from accidental repeats.

const QUICK_MS = 500;
const NEAR_PX = 16; // the first tap may have put another button under the finger
let clicked = null;

const isNear = (one, other) =>
  one.target === other.target ||
  (other.detail && Math.hypot(one.clientX - other.clientX, one.clientY - other.clientY) < NEAR_PX);

/** Makes a held Enter key inside `parent` count once. */
export function ignoreHeldEnter(parent) {
  parent.addEventListener("keydown", (event) => {
    if (event.repeat && event.key === "Enter") event.preventDefault();
  });
}

/** Makes a double click, a double tap or a held key inside `parent` count once. */
export function takeOnce(parent) {
  const click = (event) => {
    if (event === clicked) return; // an outer element has let it pass
    const { timeStamp, detail, pointerType } = event;
    const soon = clicked && isNear(event, clicked) && timeStamp - clicked.timeStamp < QUICK_MS;
    clicked = event;
    const tap = detail && pointerType !== "mouse"; // phones don't count them; a key has no detail
    if (detail > 1 || (tap && soon)) event.stopPropagation();
  };
  parent.addEventListener("click", click, true);
  ignoreHeldEnter(parent);
}
