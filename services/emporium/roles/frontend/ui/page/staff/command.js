// Shows the command for a job that the pages do not do.

import { BASE } from "../api.js";
import { announce, make, write } from "../dom.js";
import { button, paragraph, warning } from "./parts.js";

const TOKEN = "Add --token-file with the file that holds your token.";

/** Returns {root, show}. `show(commands, caution)` takes the arguments of each command, and hides the
 * element if there are none. They must need no quoting, as is true of item ids and idempotency keys. */
export function commandHint(title, about) {
  const code = make("code");
  const copy = button("Copy", () => navigator.clipboard.writeText(code.textContent).then(() => announce("Copied.")));
  copy.hidden = !navigator.clipboard; // it needs HTTPS or localhost
  const note = warning("");
  const parts = [make("summary", {}, title), paragraph(`${about} ${TOKEN}`), note, make("div", {}, code, copy)];
  const root = make("details", { class: "card command", hidden: "" }, ...parts);
  const show = (commands, caution = "") => {
    write(note, caution);
    note.hidden = !caution;
    const url = location.origin + BASE.slice(0, -1);
    write(code, commands.map((each) => `emporium ${each} --url ${url}`).join(" &&\n"));
    root.hidden = !commands.length;
  };
  return { root, show };
}
