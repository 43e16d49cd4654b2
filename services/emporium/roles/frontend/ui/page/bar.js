// The bar at the top of every page: the edition, the connection, the theme and the sign-out.

import { signOut, signedInAs } from "./access.js";
import { announce, byId, report, write } from "./dom.js";
import { model, on } from "./model.js";

const THEMES = ["auto", "light", "dark"];

export const frontend = () => {
  const id = model.cluster?.seen_by?.id;
  return id === undefined ? "This frontend" : `frontend-${id}`;
};

function showLink() {
  const { state } = model.link;
  const texts = { connecting: "Connecting", live: `Live from ${frontend()}`, lost: "Disconnected", locked: "Signed out" };
  report(byId("link"), state, texts[state] || `Polling ${frontend()}`);
}

function showTheme(theme) {
  document.documentElement.dataset.theme = theme;
  write(byId("theme"), `Theme: ${theme}`);
}

/** The choice of light or dark: projectors need another one than the teacher's screen. */
function startTheme() {
  let theme = "auto";
  try {
    theme = localStorage.getItem("emporium.theme") || theme;
  } catch (error) {
    // Without storage it follows the system.
  }
  showTheme(theme);
  byId("theme").addEventListener("click", () => {
    theme = THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length];
    showTheme(theme);
    try {
      localStorage.setItem("emporium.theme", theme);
    } catch (error) {
      // It lasts as long as the page.
    }
  });
}

export function startBar() {
  startTheme();
  on("cluster", ({ edition }) => {
    write(byId("edition"), edition);
    showLink();
  });
  on("link", ({ state }) => {
    const wasLost = byId("link").dataset.state === "lost";
    showLink();
    if (state === "lost") announce(`${frontend()} is not responding.`);
    else if (wasLost) announce(`${byId("link").textContent}.`);
  });
  on("access", () => {
    const name = signedInAs() ?? "";
    Object.assign(byId("holder"), { textContent: name, title: `Signed in as ${name}`, hidden: !name });
    byId("sign-out").hidden = !name;
  });
  byId("sign-out").addEventListener("click", () => {
    byId("theme").focus();
    signOut();
  });
}
