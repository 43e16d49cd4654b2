// Derives the id of a new item from its title.

import { folded } from "../search.js";
import { itemOrNull } from "./titles.js";

const MAX_STEM = 48; // of the 64 characters of an id
const MAX_NUMBERED = 9;

const hashOf = (text) => [...text].reduce((hash, each) => (hash * 31 + each.codePointAt(0)) % 36 ** 6, 0).toString(36);

/** The title's Latin letters and digits, or a hash of a title that has no such letter. */
function stemOf(title) {
  const words = folded(title.normalize("NFKC")).match(/[a-z0-9]+/g) ?? [];
  const stem = words.join("-").slice(0, MAX_STEM).replace(/-$/, "");
  return /[a-z]/.test(stem) ? stem : `item-${hashOf(title)}`;
}

/** Returns a function that finds an unused `id` for the title, and whether it met a `namesake` on the way. */
export function idFinder(title) {
  const stem = stemOf(title);
  const numbered = Array.from({ length: MAX_NUMBERED }, (_, place) => (place ? `${stem}-${place + 1}` : stem));
  const random = `${stem}-${hashOf(String(Math.random()))}`;
  return async () => {
    let namesake = false;
    for (const id of numbered) {
      const other = await itemOrNull(id);
      if (!other) return { id, namesake };
      namesake ||= other.title === title;
    }
    return { id: random, namesake };
  };
}
