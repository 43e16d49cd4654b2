// Protects buttons that place orders from accidental repeats.

const QUICK_MS = 500;
let clicked = null;

/** Makes a double click, a double tap or a held key inside `parent` count once. */
export function takeOnce(parent) {
  const click = (event) => {
    const { target, timeStamp, detail, pointerType } = event;
    const soon = target === clicked?.target && timeStamp - clicked.timeStamp < QUICK_MS;
    clicked = event;
    const tap = detail && pointerType !== "mouse"; // phones don't count them; a key has no detail
    if (detail > 1 || (tap && soon)) event.stopPropagation();
  };
  parent.addEventListener("click", click, true);
  parent.addEventListener("keydown", (event) => {
    if (event.repeat && event.key === "Enter") event.preventDefault();
  });
}
