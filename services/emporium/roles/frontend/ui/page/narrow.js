// On a narrow screen the health notice and the shop come before the status figures and the map. The
// elements move in the document, so that keyboards and screen readers follow the visible order.

import { byId } from "./dom.js";

export function startNarrowLayout() {
  const narrow = matchMedia("(width < 70rem)");
  const place = () => {
    if (narrow.matches) {
      byId("panel").before(byId("health"));
      byId("panel").after(byId("figures"), byId("map"));
    } else {
      byId("map").prepend(byId("health"));
      byId("strip").append(byId("figures"));
      byId("panel").before(byId("map"));
    }
  };
  narrow.addEventListener("change", place);
  place();
}
