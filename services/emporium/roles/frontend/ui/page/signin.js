// Forms that ask for a token.

import { hasScope, isLocked, signIn } from "./access.js";
import { askFirst } from "./confirm.js";
import { byId, make, report } from "./dom.js";
import { model, on } from "./model.js";

const UNENCRYPTED =
  `This page uses plain HTTP, so anyone on the network between you and ${location.hostname} ` +
  "can read the token. Use HTTPS or a forwarded local port instead.";
let forms = 0;

/** Browsers consider HTTPS and the local machine secure. */
const maySend = () =>
  isSecureContext || askFirst("Send the token unencrypted?", UNENCRYPTED, "Cancel", "Send anyway", "danger");

/** A form that signs in, and calls `done` if the token has `scope`. */
export function tokenForm(scope, label, done) {
  forms += 1;
  const id = `token-${forms}`;
  const field = make("input", { type: "password", id, autocomplete: "off", required: "", pattern: "[ -~]+" });
  const said = make("p", { class: "said", role: "status" });
  const submit = async (event) => {
    event.preventDefault();
    const token = field.value.trim();
    field.value = "";
    if (!(await maySend())) return;
    report(said, "pending", "Checking the token…");
    try {
      const found = await signIn(token);
      if (!found) report(said, "token-invalid", "This token is not valid.");
      else if (!hasScope(scope)) report(said, "token-weak", `This is the ${found} token. Enter the ${scope} token.`);
      else {
        report(said, null, "");
        done?.();
      }
    } catch (error) {
      report(said, "error", `Could not check the token: ${error.message}.`);
    }
  };
  const button = make("button", { type: "submit" }, "Sign in");
  return make("form", { class: "token", submit }, make("label", { for: id }, label), field, button, said);
}

/** Replaces the Cluster page with a form while a private store is locked. */
export function startGate() {
  const form = tokenForm("read", "This store is private. Enter your token.");
  const gate = make("div", { class: "card gate", role: "main" }, make("h2", {}, "Sign in"), form);
  on("access", () => {
    byId("public-links").hidden = model.private; // a link cannot send the token
    if (!isLocked()) gate.remove();
    else if (!gate.isConnected) {
      document.querySelector("dialog")?.close();
      document.body.append(gate);
      form.querySelector("input").focus();
    }
  });
}

/** Asks for the token of `scope` while `allowed()` is false. Calls `done` after the sign-in. */
export function signInPrompt(scope, label, allowed, done) {
  const form = tokenForm(scope, label, () => {
    root.closest('[role="tabpanel"]').focus();
    done?.();
  });
  const root = make("div", { class: "signin", hidden: "" }, form);
  on("access", () => { root.hidden = allowed(); });
  return root;
}
