// Counts down from the server's remaining seconds, because the visitor's clock may be wrong.
const pad = (number) => String(Math.floor(number)).padStart(2, "0");
let edited = false;
addEventListener("change", () => (edited = true));

for (const timer of document.querySelectorAll('[data-seconds]:not([data-seconds="0"])')) {
  const end = Date.now() + timer.dataset.seconds * 1000;
  const ticking = setInterval(() => {
    const left = Math.max(0, Math.ceil((end - Date.now()) / 1000));
    timer.textContent = `${Math.floor(left / 3600)}:${pad((left / 60) % 60)}:${pad(left % 60)}`;
    if (left) return;
    clearInterval(ticking);
    const link = Object.assign(document.createElement("a"), { href: "/", text: "Reload" });
    const update = () => (edited ? timer.after(" ", link) : location.reload());
    setTimeout(update, 1000 + Math.random() * 2000); // spreads the rush
  }, 250);
}
