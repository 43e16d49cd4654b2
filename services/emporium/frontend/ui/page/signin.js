// Forms that ask for a token.

import { setToken } from "./access.js";
import { call, having } from "./api.js";
import { make, report } from "./dom.js";
import { on } from "./model.js";

let forms = 0;

/** A form that passes the entered token to `accept`. */
export function tokenForm(label, accept) {
  forms += 1;
  const id = `token-${forms}`;
  const field = make("input", { type: "password", id, autocomplete: "off", required: "", pattern: "[ -~]+" });
  const submit = (event) => {
    event.preventDefault();
    const token = field.value.trim();
    field.value = "";
    accept(token);
  };
  const button = make("button", { type: "submit" }, "Sign in");
  return make("form", { class: "token", submit }, make("label", { for: id }, label), field, button);
}

/** Every token can list orders, so a mistyped token is noticed before an order depends on it. */
const isRejected = (token) =>
  call("v1/orders?limit=1&read=local", having("orders"), { token }).then(
    () => false,
    (error) => error.problem?.status === 401,
  );

/** Asks for the token of `scope` while `allowed()` is false. Calls `done` after the sign-in. */
export function signInPrompt(scope, label, allowed, done) {
  const said = make("p", { class: "said", role: "status" });
  const form = tokenForm(label, async (token) => {
    report(said, "pending", "Checking the token…");
    if (await isRejected(token)) return report(said, "token-invalid", "This token is not valid.");
    report(said, null, "");
    setToken(scope, token);
    root.closest('[role="tabpanel"]').focus();
    return done?.();
  });
  const root = make("div", { class: "signin", hidden: "" }, form, said);
  on("access", () => { root.hidden = allowed(); });
  return root;
}
