// Requests that change the store's processes or load: with the operator's token, or without one
// under `--faults`.

import { callAs } from "./access.js";
import { report } from "./dom.js";
import { tokenForm } from "./signin.js";

const LABEL = "Operator token (“emporium up” prints the path of the token file)";

/** Like `call`, with the operator's token. */
export const operate = (...parts) => callAs("operator", ...parts);

/** Does what an operator may do. Without the token it is asked for in `place`, and done then. */
export async function asOperator(place, said, act) {
  report(said, "pending", "…");
  try {
    await act();
    report(said, null, "");
  } catch (error) {
    const { status, detail } = error.problem || {};
    const text = status === 401 ? error.message : detail || `Not confirmed: ${error.message}.`;
    report(said, error.state || "error", text);
    if (status !== 401 || place.querySelector("form.token")) return;
    const form = tokenForm("operator", LABEL, () => {
      form.remove();
      asOperator(place, said, act);
    });
    place.append(form);
    form.querySelector("input").focus();
  }
}
