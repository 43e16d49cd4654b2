// Scenarios: each can be played against this store; its captions are shown on the map.

import { call, having, pathTo } from "./api.js";
import { confirmOrders } from "./confirm.js";
import { announce, byId, make, set, write } from "./dom.js";
import { model, on } from "./model.js";
import { asOperator, operate } from "./operator.js";
import { addView, offerView } from "./panel.js";

const LASTING_MS = 15000;
let clearing = 0;

/** Shows a step where the audience looks. */
function showStep(step, names) {
  const caption = byId("caption");
  const result = step.state === "failed" ? "Failed" : step.verdict && "Passed";
  const place = result || `${step.step}${step.steps ? ` of ${step.steps}` : ""}`;
  const name = make("b", {}, `${names.get(step.scenario) || "Scenario"} · ${place}`);
  const found = step.verdict || step.detail;
  const detail = found ? ` ${found}` : "";
  const seed = step.verdict ? ` (seed ${step.seed})` : "";
  caption.replaceChildren(name, make("span", {}, `${step.caption}${detail}${seed}`));
  set(caption, "class", step.state);
  set(caption, "data-seed", step.verdict ? step.seed : null);
  caption.hidden = false;
  announce(`${result ? `${result}. ` : ""}${step.caption}${detail}`);
  clearTimeout(clearing);
  if (step.state === "running") return;
  clearing = setTimeout(() => { caption.hidden = true; }, LASTING_MS);
}

export function startScenarios() {
  const names = new Map();
  const list = make("ol", { class: "scenarios" });
  const said = make("p", { class: "said", role: "status" });
  const place = make("div", {}, said); // the token's form comes here, too
  const play = async (number) => {
    if (!(await confirmOrders(`Run scenario ${number}?`))) return;
    const start = () => operate(pathTo`v1/scenarios/${number}`, having("number"), { method: "POST" });
    await asOperator(place, said, start);
  };
  const row = ({ number, name: id, teaches, playable, reason }) => {
    const name = id[0].toUpperCase() + id.slice(1).replaceAll("-", " ");
    names.set(number, name);
    const button = make("button", { type: "button", class: "quiet", click: () => play(number) }, "Run");
    set(button, "aria-label", `Run scenario ${number}: ${name}`);
    const title = make("h3", {}, `${number}. ${name}`);
    const offer = playable ? button : make("p", { class: "soft" }, `Not available: it ${reason}.`);
    return make("li", {}, title, make("p", { class: "soft" }, teaches), offer);
  };
  const load = async () => {
    if (list.children.length) return;
    try {
      const found = await call("v1/scenarios", (data) => data[0]?.teaches);
      list.replaceChildren(...found.map(row));
      write(said, "");
    } catch (error) {
      write(said, `Could not load the scenarios: ${error.message}.`);
    }
  };
  addView("scenarios", "Scenarios", make("div", {}, place, list), load);
  offerView("scenarios", false);
  on("access", () => offerView("scenarios", model.cluster?.controls?.enabled !== false));
  on("step", (step) => showStep(step, names));
}
