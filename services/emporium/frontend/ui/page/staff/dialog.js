// The dialog before every change. It follows the store while it is open, and asks again after a
// colleague's change: at once if it sees that change, or when the store rejects the outdated request.
//
// A subject is {read, news}. `read()` resolves to its current state, and `news(before, now)` describes
// a difference that needs a new decision, if there is one.
//
// `plan(state)` runs after every read and input. It returns {content, change}, or {obstacle} if the
// action is no longer possible. `change()` is for `submit`, and must be conditional on that state.

import { isProblem } from "../api.js";
import { openDialog } from "../confirm.js";
import { make, patch, report, write } from "../dom.js";
import { clearNotice, isIdle, submit } from "./changes.js";
import { LIVE_MS, keepLoaded } from "./loading.js";
import { field } from "./parts.js";

/** Resolves to the `change` that was on display when the user agreed, if any, and its `state`. */
async function ask({ question, no = "Cancel", yes, kind, subject, plan, inputs = [], options = [] }, state) {
  const news = make("p", { class: "warning", role: "alert" });
  const reviewed = make("input", { type: "checkbox", name: "reviewed" }); // stops a click that was already on its way
  const again = make("div", { hidden: "" }, field("I have seen this change, and want to continue", reviewed));
  const [status, content] = [make("p", { class: "problem", role: "status" }), make("div", { class: "stack", "aria-live": "polite" })];
  let shown = {};
  let first = state;
  const show = () => {
    shown = plan(state);
    const toggles = body.hidden === !shown.obstacle;
    report(status, shown.obstacle && "rejected", shown.obstacle);
    patch(content, ...(shown.content ?? []).filter(Boolean));
    body.hidden = agree.hidden = agree.disabled = Boolean(shown.obstacle);
    news.hidden = body.hidden;
    if (toggles) ((!body.hidden && inputs[0]?.querySelector("input")) || decline).focus();
  };
  const body = make("div", { class: "stack", hidden: "", input: show }, ...inputs, content, ...options, again);
  const closed = new AbortController();
  const { said } = keepLoaded(closed.signal, async () => {
    const now = await subject.read().finally(() => shown.obstacle || report(status, null, ""));
    if (!dialog.open) return;
    const text = state && subject.news(state, now);
    if (text) {
      write(news, subject.news(first, now) || text); // a second change must not hide the first
      Object.assign(reviewed, { required: true, checked: false });
      again.hidden = false;
    }
    first ??= now;
    state = now;
    show();
  }, LIVE_MS);
  const { dialog, buttons: [decline, agree], answer } = openDialog(question, [said, status, news, body], no, yes, kind);
  agree.hidden = agree.disabled = true;
  report(status, "pending", "Loading…");
  const agreed = await answer;
  closed.abort();
  return { state, change: agreed && shown.change?.() };
}

/** Asks, and submits the change. `inputs` precede the plan's content and `options` follow it; both
 * keep their values when the question returns. `seen` is a state that the user already knows.
 * Resolves as `submit` does, or to {} after a no. */
export async function decide(description, seen = null) {
  const view = location.search;
  while (isIdle()) {
    const { state, change } = await ask(description, seen);
    if (!change) break;
    const outcome = await submit(change);
    const outdated = isProblem(outcome, "item-changed") || isProblem(outcome, "order-state");
    if (!outdated || location.search !== view || document.querySelector("dialog")) return outcome;
    seen = state;
    clearNotice();
  }
  return {};
}
