// The dialog before every change. It follows the store while it is open, and asks again after a
// colleague's change: at once if it sees that change, or when the store rejects the outdated request.
//
// A subject is {read, news}. `read()` resolves to its current state, and `news(before, now)` describes
// a difference that needs a new decision, if there is one.
//
// `plan(state)` runs after every read and input. It returns or resolves to {content, change, risks},
// or {obstacle} if the action is no longer possible. `change()` is for `submit`, and must be conditional
// on that state. `risks` identify the harmful effects. A plan that the store rejects has a `problem`.

import { isProblem } from "../api.js";
import { openDialog } from "../confirm.js";
import { make, patch, report, set, write } from "../dom.js";
import { clearNotice, isIdle, submit } from "./changes.js";
import { LIVE_MS, keepLoaded } from "./loading.js";
import { field } from "./parts.js";

/** Resolves to the `change` that was on display when the user agreed, if any, its `state` and its `problem`. */
async function ask({ question, no = "Cancel", yes, kind, subject, plan, inputs = [], options = [], isChoice }, state) {
  const news = make("p", { class: "warning", role: "alert" });
  const reviewed = make("input", { type: "checkbox", name: "reviewed" }); // stops a click that was already on its way
  const again = make("div", { hidden: "" }, field("I have seen this change, and want to continue", reviewed));
  const [status, content] = [make("p", { class: "problem", role: "status" }), make("div", { class: "stack", "aria-live": "polite" })];
  let shown = {};
  let first = state;
  let known = null; // the risks that the dialog opened with
  let turn = 0;
  const withdraw = () => {
    turn += 1;
    agree.disabled = true;
  };
  const show = async () => {
    turn += 1;
    const own = turn;
    const next = await plan(state);
    if (own !== turn || !dialog.open) return;
    const { risks = [] } = next;
    known ??= risks;
    if (risks.some((each) => !shown.risks?.includes(each))) reviewed.checked = false;
    reviewed.required = Boolean(news.textContent) || risks.some((each) => !known.includes(each));
    again.hidden = !reviewed.required;
    set(agree, "class", risks.length ? "danger" : kind);
    shown = next;
    const toggles = body.hidden === !shown.obstacle;
    report(status, shown.obstacle && "rejected", shown.obstacle);
    patch(content, ...(shown.content ?? []).filter(Boolean));
    body.hidden = agree.hidden = news.hidden = Boolean(shown.obstacle);
    agree.disabled = !shown.change;
    write(decline, shown.obstacle ? "Close" : no); // `no` may promise to keep what is gone
    if (toggles) ((!body.hidden && inputs[0]?.querySelector("input")) || decline).focus();
  };
  const input = ({ target }) => {
    if (target === reviewed) return;
    if (isChoice) known = null;
    withdraw();
    show().catch(refresh);
  };
  const body = make("div", { class: "stack", hidden: "", input }, ...inputs, content, ...options, again);
  const load = async () => {
    const now = await subject.read().finally(() => shown.obstacle || report(status, null, ""));
    if (!dialog.open) return;
    const text = state && subject.news(state, now);
    if (text) {
      write(news, subject.news(first, now) || text); // a second change must not hide the first
      reviewed.checked = false;
      withdraw();
    }
    first ??= now;
    state = now;
    await show();
  };
  const failed = (error) => {
    withdraw();
    throw error;
  };
  const closed = new AbortController();
  const { said, refresh } = keepLoaded(closed.signal, () => load().catch(failed), LIVE_MS);
  const { dialog, buttons: [decline, agree], answer } = openDialog(question, [said, status, news, body], no, yes, kind);
  agree.hidden = agree.disabled = true;
  report(status, "pending", "Loading…");
  const agreed = await answer;
  closed.abort();
  return { state, problem: shown.problem, change: agreed && shown.change?.() };
}

/** Asks, and submits the change. `inputs` precede the plan's content and `options` follow it; both
 * keep their values when the question returns. If the dialog `isChoice`, its inputs state their risks, so
 * only the risks that arise later need a second look. `seen` is a state that the user already knows.
 * Resolves as `submit` does, or to at most the plan's {problem} after a no. */
export async function decide(description, seen = null) {
  const view = location.search;
  while (isIdle()) {
    const { state, problem, change } = await ask(description, seen);
    if (!change) return { problem };
    const outcome = await submit(change);
    const outdated = isProblem(outcome, "item-changed") || isProblem(outcome, "order-state");
    if (!outdated || location.search !== view || document.querySelector("dialog")) return outcome;
    seen = state;
    clearNotice();
  }
  return {};
}
