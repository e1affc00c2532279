// @ts-check
// The current theme's colors from the style sheet, for drawing on a canvas.

const NAMES = ["ink", "muted", "line", "line-strong", "panel", "sunken", "violated", "unknown", "holds", "cause", "focus", "select", "past", "future", "fault",
  "pink", "sky", "amber", "green", "olive", "indigo"];
const GOLDEN = (Math.sqrt(5) - 1) / 2;
const phaseColors = new Map();

/**
 * The color of a term, in both themes. Golden-ratio steps never repeat a hue, and keep neighbors far apart.
 * Hues nearly repeat after 5, 8 and 13 steps, so lightness has a period of 3. Red is reserved for violations.
 * @param {number} number
 */
function phase(number) {
  if (!phaseColors.has(number)) phaseColors.set(number, choosePhaseColor(number));
  return phaseColors.get(number);
}

/** @param {number} number */
function choosePhaseColor(number) {
  const hue = 35 + 295 * ((0.95 + Math.abs(number) * GOLDEN) % 1);
  return `hsl(${hue.toFixed(1)}, 66%, ${[62, 49, 37][Math.abs(number) % 3]}%)`;
}

/** @typedef {{sans: string, mono: string, phase: (number: number) => string} & Record<string, any>} Theme */

/** @returns {Theme} */
export function theme() {
  const probe = document.createElement("i");
  document.body.append(probe);
  /** @type {Record<string, any>} */
  const values = {};
  for (const name of NAMES) {
    probe.style.color = `var(--${name})`;
    values[name.replace(/-(\w)/, (_, letter) => letter.toUpperCase())] = getComputedStyle(probe).color;
  }
  const style = getComputedStyle(document.body);
  probe.className = "id";
  values.mono = getComputedStyle(probe).fontFamily;
  values.sans = style.fontFamily;
  probe.remove();
  return /** @type {Theme} */ ({ ...values, phase });
}
