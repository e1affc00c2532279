// @ts-check
// Starts the page: shows what the URL names, and wires up the keyboard and the search field.

import { button, el, visible } from "./dom.js";
import { openHelp } from "./help.js";
import { press } from "./keys.js";
import { pause } from "./packing.js";
import { Report } from "./report.js";

/** @param {Record<string, (moment: any, data: any) => Node>} pictures by the name in `moment.picture` */
export async function start(pictures) {
  await pause();
  const data = JSON.parse(/** @type {HTMLElement} */ (document.getElementById("data")).textContent || "");
  await pause();
  document.documentElement.classList.add("live");
  const roots = /** @type {HTMLElement[]} */ ([...document.querySelectorAll(".run")]);
  let restoring = 0;
  let known = ""; // any other hash is still waiting for `follow`
  const reports = roots.map((root, k) => new Report(data.runs[k], root, pictures, () => {
    if (restoring || reports[k] !== current || location.hash !== known || address() === known) return;
    history.replaceState(null, "", location.href.split("#")[0] + address());
    known = location.hash;
  }, data.window));
  let current = chooseFirst(reports);

  const address = () => {
    const view = current.view().toString().replace(/%3A|%7E/g, decodeURIComponent); // keep event names readable
    return `#${current.article.id}${view ? `?${view}` : ""}`;
  };

  const follow = async () => {
    restoring++;
    delete document.documentElement.dataset.read;
    known = location.hash;
    const [place, view] = location.hash.slice(1).split("?");
    const id = new URLSearchParams(`id=${place}`).get("id") || ""; // unlike decodeURI, this never throws
    const target = reports.find((report) => report.articles.some((article) => article.id === id));
    current = target || current;
    roots.forEach((root, k) => { root.hidden = reports[k] !== current; });
    for (const select of document.querySelectorAll("select")) select.value = String(reports.indexOf(current));
    await current.open(target ? id : "", new URLSearchParams(view || ""));
    if (!--restoring) document.documentElement.dataset.read = current.article.id;
  };

  const switchTheme = () => {
    const root = document.documentElement;
    const dark = root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
    root.dataset.theme = dark ? "light" : "dark";
    for (const report of reports) report.repaint();
  };

  for (const [k, root] of roots.entries()) {
    const status = el("output", { class: "muted" });
    const search = async () => {
      status.textContent = field.value && "searching…";
      const outcome = await reports[k].search(field.value);
      if (outcome !== null) status.textContent = visible(outcome);
    };
    let example = reports[k].lines ? "any text" : "n1 vote";
    if (data.runs[k].ids) example = "an id";
    const field = /** @type {HTMLInputElement} */ (el("input", { type: "search", placeholder: `find: ${example}, term=2, before(n1:27)`, "aria-label": "Find events", spellcheck: "false",
      oninput: () => {
        if (!field.value) search();
      },
      onkeydown: async (/** @type {KeyboardEvent} */ key) => {
        key.stopPropagation(); // Escape clears only the search, so that the cursor stays at the match.
        await reports[k].run?.events.read();
        if (key.key === "Enter") search();
        if (key.key !== "Escape") return;
        field.value = "";
        search();
        field.blur();
      } }));
    const runs = reports.length > 1 && el("select", { "aria-label": "Recording", onchange: (/** @type {any} */ event) => { location.hash = `#${reports[Number(event.target.value)].articles[0].id}`; } },
      reports.map((report, at) => el("option", { value: String(at) }, report.root.dataset.title || "")));
    const help = button("?", () => openHelp(reports[k].article), { "aria-label": "Help", title: "Help (?)" });
    root.querySelector(".top")?.append(...[runs, status, field, help, button("◐", switchTheme, { "aria-label": "Switch between light and dark mode", title: "Switch between light and dark mode (d)" })].filter((node) => node instanceof Node));
  }

  document.addEventListener("keydown", (key) => press(key, current, switchTheme));
  if (location.protocol === "about:") document.addEventListener("click", stayInFrame);
  for (const name of ["beforeprint", "afterprint"]) window.addEventListener(name, () => {
    document.documentElement.classList.toggle("paper", name === "beforeprint");
    current.repaint();
  });
  window.addEventListener("hashchange", follow);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => reports.forEach((report) => report.repaint()));
  follow();
}

/** Chooses the run that decides the outcome. A comparison opens on its first run. @param {Report[]} reports */
function chooseFirst(reports) {
  if (reports[0].article.dataset.check === "diff") return reports[0];
  const find = (/** @type {string} */ verdict) => reports.find(({ root }) => root.querySelector(`h1.${verdict}`));
  return find("violated") ?? find("unknown") ?? find("stuck") ?? reports[0];
}

/** In a notebook the page has no URL of its own, so its links would navigate the notebook. @param {MouseEvent} click */
function stayInFrame(click) {
  const link = /** @type {Element} */ (click.target).closest("a[href^='#']");
  if (!link) return;
  click.preventDefault();
  location.hash = link.getAttribute("href") || "";
}
