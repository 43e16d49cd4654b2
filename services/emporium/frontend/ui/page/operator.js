// Requests that change the store's processes, prices or load: with the operator's token, which
// stays in this tab, or without one under `--faults`.

import { call, storageName } from "./api.js";
import { make, report } from "./dom.js";
import { emit, model } from "./model.js";

const NAME = storageName("token");
let token = "";
try {
  token = sessionStorage.getItem(NAME) || "";
} catch (error) {
  // It is asked for again after a reload.
}

export const isOperator = () => Boolean(token) || model.cluster?.controls?.token === false;

export function setToken(text) {
  token = text.trim();
  try {
    sessionStorage.setItem(NAME, token);
  } catch (error) {
    // It lasts as long as the page.
  }
  emit("cluster", model.cluster);
}

/** Like `call`, with the operator's token. */
export async function operate(path, expected, options = {}) {
  const sent = token;
  try {
    return await call(path, expected, { ...options, token: sent });
  } catch (error) {
    if (error.problem?.status === 401) {
      error.message = sent ? "The operator token is not valid." : "This requires the operator token.";
      error.state = sent ? "token-invalid" : "token-required";
      if (sent && sent === token) setToken(""); // not one that was given meanwhile
    }
    throw error;
  }
}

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
    const form = tokenForm(() => {
      form.remove();
      asOperator(place, said, act);
    });
    place.append(form);
    form.querySelector("input").focus();
  }
}

/** A form for the token. It calls `done` once there is one. */
export function tokenForm(done) {
  const id = `token-${Math.random().toString(36).slice(2)}`;
  const field = make("input", { type: "password", id, autocomplete: "off", required: "" });
  const submit = (event) => {
    event.preventDefault();
    setToken(field.value);
    done();
  };
  const where = "Operator token (“emporium up” prints the path of the token file)";
  const button = make("button", { type: "submit" }, "Submit");
  return make("form", { class: "token", submit }, make("label", { for: id }, where), field, button);
}
