// The page at "/" is the same for everybody. A buyer with orders needs their own page, also after Back.
addEventListener("pageshow", () => {
  if (location.pathname === "/" && document.cookie.includes("has-orders=")) location.replace("/orders");
});

// Turn a form's response into a GET in the history, so that Back and Reload do not ask to send the form again.
if (document.querySelector("[data-state], [role=alert]")) history.replaceState(null, "", location.href);
