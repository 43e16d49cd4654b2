// The time left of a hold, by the store's clock. It is only a display: see holds.js.

import { make, set, write } from "./dom.js";
import { model, storeNow } from "./model.js";

const TICK_MS = 250;

/** 9:05, or 1:00:00 from an hour on. */
function digits(seconds) {
  const [hours, minutes] = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60];
  const padded = (number) => String(number).padStart(2, "0");
  return `${hours ? `${hours}:${padded(minutes)}` : minutes}:${padded(seconds % 60)}`;
}

function tick(node) {
  if (!model.cluster) return; // the store's clock is not known yet
  const seconds = Math.max(0, Math.floor((Number(node.dataset.until) - storeNow()) / 1000));
  set(node, "data-seconds", seconds);
  write(node, seconds ? `${digits(seconds)} left to confirm` : "Time is up. Checking with the store…");
}

/** Screen readers read a timer on request and do not announce its ticks. */
export const makeCountdown = () => make("p", { class: "countdown", role: "timer" });

/** `until` is a time of the store in ms, or null to hide the countdown. */
export function showCountdown(node, until) {
  node.hidden = !until;
  set(node, "data-until", until);
  if (until) tick(node);
}

setInterval(() => document.querySelectorAll(".countdown[data-until]").forEach(tick), TICK_MS);
