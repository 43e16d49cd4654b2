const pad = (number) => String(Math.floor(number)).padStart(2, "0");
const timers = document.querySelectorAll("[data-end]");
let edited = false;
addEventListener("change", () => (edited = true));

// Set the cookie of admission.sign_in, which saves a new buyer its redirect.
addEventListener("submit", () => {
  if (!isSecureContext || document.cookie.includes("new-buyer-")) return;
  document.cookie = `new-buyer-${crypto.randomUUID()}=1; Max-Age=6000; Path=/; SameSite=Lax; Secure`;
});

// If the times differ, either the page comes from a cache or the visitor's clock is wrong.
let offset = document.body.dataset.now * 1000 - Date.now();
if (Math.abs(offset) < 4000) offset = Math.max(offset, 0);
else if (timers.length) {
  fetch("/", { method: "HEAD", cache: "no-store" }).then(({ headers }) => {
    if (headers.has("Date")) offset = Date.parse(headers.get("Date")) - Date.now();
  });
}

for (const timer of timers) {
  const ticking = setInterval(() => {
    const left = Math.max(0, Math.ceil(timer.dataset.end - (Date.now() + offset) / 1000));
    timer.textContent = `${Math.floor(left / 3600)}:${pad((left / 60) % 60)}:${pad(left % 60)}`;
    if (left) return;
    clearInterval(ticking);
    // Only the cached page reloads itself, after the cache's entry has expired.
    const isCached = location.pathname === "/";
    const link = Object.assign(document.createElement("a"), { href: isCached ? "/" : "/orders", text: "Reload" });
    if (edited || !isCached) timer.after(" ", link);
    else setTimeout(() => (edited ? timer.after(" ", link) : location.reload()), 2000 + Math.random() * 4000);
  }, 250);
}
