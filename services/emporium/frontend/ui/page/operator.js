// Requests that change the store's processes, prices or load: with the operator's token, which
// stays in this tab, or without one under `--faults`.

import { callAs, setToken } from "./access.js";
import { report } from "./dom.js";
import { tokenForm } from "./signin.js";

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
    const form = operatorForm(() => {
      form.remove();
      asOperator(place, said, act);
    });
    place.append(form);
    form.querySelector("input").focus();
  }
}

/** A form for the token. It calls `done` once there is one. */
export const operatorForm = (done) =>
  tokenForm("Operator token (“emporium up” prints the path of the token file)", (token) => {
    setToken("operator", token);
    done();
  });
