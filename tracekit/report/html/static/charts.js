// @ts-check
// Draws the charts with Plotly, which is unpacked only when they are first opened.

import { el } from "./dom.js";
import { unpackedText } from "./packing.js";

/** @type {Promise<any> | null} */
let library = null;

/** Loads Plotly, which is either packed into the page or a separate file. */
function plotly() {
  library = library || (async () => {
    const sheet = new CSSStyleSheet(); // for Plotly's rules, because its own style element would violate strict policies
    document.adoptedStyleSheets.push(sheet);
    document.head.append(Object.assign(el("meta", { id: "plotly.js-style-global" }), { sheet }));
    const packed = /** @type {HTMLElement} */ (document.getElementById("plotly"));
    const script = /** @type {HTMLScriptElement} */ (el("script"));
    if (packed.dataset.file) {
      const loaded = new Promise((resolve, reject) => { script.onload = resolve; script.onerror = reject; });
      script.src = packed.dataset.file;
      document.head.append(script);
      await loaded;
    } else {
      script.textContent = await unpackedText(packed.textContent || "");
      document.head.append(script);
    }
    return /** @type {any} */ (window).Plotly;
  })();
  return library;
}

/**
 * Redraws all charts in the theme's colors.
 * @param {string} packed see `charts.py` @param {HTMLElement} root @param {import("./theme.js").Theme} theme @param {(event: string) => void} open called when a point is clicked
 */
export async function drawCharts(packed, root, theme, open) {
  const [figures, Plotly] = [JSON.parse(await unpackedText(packed)), await plotly()];
  const axis = { gridcolor: theme.line, linecolor: theme.lineStrong, zerolinecolor: theme.lineStrong, automargin: true };
  const colorway = [theme.focus, theme.amber, theme.green, theme.pink, theme.olive, theme.indigo, theme.sky];
  root.replaceChildren(...figures.map((/** @type {any} */ { layout }) => el("div", { class: "chart", style: `height: ${layout.height ?? 320}px` })));
  for (const [k, { data, layout }] of figures.entries()) {
    for (const trace of data) trace.textfont = { color: theme.ink }; // inside bars, Plotly would choose black or white
    const node = /** @type {any} */ (root.children[k]);
    await Plotly.newPlot(node, data, { ...layout, colorway, paper_bgcolor: "transparent", plot_bgcolor: "transparent", font: { family: theme.sans, size: 12, color: theme.ink },
      title: { ...layout.title, font: { size: 13 }, x: 0, xref: "paper" }, hoverlabel: { bgcolor: theme.panel, bordercolor: theme.lineStrong, font: { color: theme.ink } },
      legend: { orientation: "h", y: -0.18 }, margin: { l: 50, r: 14, t: 44, b: 30 }, xaxis: { ...axis, ...layout.xaxis }, yaxis: { ...axis, ...layout.yaxis } },
    { displayModeBar: false, responsive: true });
    node.on("plotly_click", (/** @type {any} */ { points }) => points[0].customdata && open(points[0].customdata));
  }
}
