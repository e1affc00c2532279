// @ts-check
// Starts the page: shows what the URL names, and wires up the keyboard and the search field.

import { button, el, visible } from "./dom.js";
import { RunSwitch } from "./groups.js";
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
  /** The runs that have been opened. @type {Map<HTMLElement, Report>} */
  const reports = new Map();
  /** The open run, or null while the groups are shown. @type {Report | null} */
  let current = null;

  /** @param {HTMLElement} root */
  const createReport = (root) => {
    copyExplanations(root);
    const report = new Report(data.runs[roots.indexOf(root)], root, pictures, () => {
      if (restoring || report !== current || location.hash !== known || address(report) === known) return;
      history.replaceState(null, "", location.href.split("#")[0] + address(report));
      known = location.hash;
    }, data.window);
    root.querySelector(".top")?.append(...drawSearch(report), ...drawButtons());
    reports.set(root, report);
    return report;
  };

  const follow = async () => {
    restoring++;
    delete document.documentElement.dataset.read;
    known = location.hash;
    const [place, view] = location.hash.slice(1).split("?");
    const id = new URLSearchParams(`id=${place}`).get("id") || ""; // unlike decodeURI, this never throws
    const root = runs.findRoot(id);
    current = root && (reports.get(root) ?? createReport(root));
    runs.show(root, id);
    await current?.open(id, new URLSearchParams(view || ""));
    if (!--restoring) document.documentElement.dataset.read = current?.article.id ?? "runs";
  };

  const switchTheme = () => {
    const root = document.documentElement;
    const dark = root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
    root.dataset.theme = dark ? "light" : "dark";
    reports.forEach((report) => report.repaint());
  };

  const drawButtons = () => [
    button("?", () => openHelp(current?.article), { "aria-label": "Help", title: "Help (?)" }),
    button("◐", switchTheme, { "aria-label": "Switch between light and dark mode", title: "Switch between light and dark mode (d)" }),
  ];
  const runs = new RunSwitch(roots);
  runs.groups?.querySelector(".top")?.append(...drawButtons());

  document.addEventListener("keydown", (key) => press(key, current, runs, switchTheme));
  if (location.protocol === "about:") document.addEventListener("click", stayInFrame);
  for (const name of ["beforeprint", "afterprint"]) window.addEventListener(name, () => {
    document.documentElement.classList.toggle("paper", name === "beforeprint");
    current?.repaint();
  });
  window.addEventListener("hashchange", follow);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => reports.forEach((report) => report.repaint()));
  follow();
}

/** The hash that leads back to what a run shows now. @param {Report} report */
function address(report) {
  const view = report.view().toString().replace(/%3A|%7E/g, decodeURIComponent); // keep event names readable
  return `#${report.article.id}${view ? `?${view}` : ""}`;
}

/** Fills in the documentation of checks, which only one run of the page brings along. @param {HTMLElement} root */
function copyExplanations(root) {
  for (const stub of root.querySelectorAll("[data-same-as]")) {
    const check = CSS.escape(stub.getAttribute("data-same-as") || "");
    const original = document.querySelector(`[data-explains="${check}"]`);
    if (original) stub.replaceChildren(...original.cloneNode(true).childNodes);
  }
}

/** Returns a run's search status and search field. @param {Report} report */
function drawSearch(report) {
  const status = el("output", { class: "muted" });
  const search = async () => {
    status.textContent = field.value && "searching…";
    const outcome = await report.search(field.value);
    if (outcome !== null) status.textContent = visible(outcome);
  };
  let example = report.lines ? "any text" : "n1 vote";
  if (report.data.ids) example = "an id";
  const field = /** @type {HTMLInputElement} */ (el("input", { type: "search", placeholder: `find: ${example}, term=2, before(n1:27)`, "aria-label": "Find events", spellcheck: "false",
    oninput: () => {
      if (!field.value) search();
    },
    onkeydown: async (/** @type {KeyboardEvent} */ key) => {
      key.stopPropagation(); // Escape clears only the search, so that the cursor stays at the match.
      await report.run?.events.read();
      if (key.key === "Enter") search();
      if (key.key !== "Escape") return;
      field.value = "";
      search();
      field.blur();
    } }));
  return [status, field];
}

/** In a notebook the page has no URL of its own, so its links would navigate the notebook. @param {MouseEvent} click */
function stayInFrame(click) {
  const link = /** @type {Element} */ (click.target).closest("a[href^='#']");
  if (!link) return;
  click.preventDefault();
  location.hash = link.getAttribute("href") || "";
}
