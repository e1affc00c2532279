// @ts-check
// Writes the value of a logical clock at each event.

/**
 * @typedef {import("./drawing.js").Scene & {colours: import("./theme.js").Theme}} Scene
 * @typedef {import("./events.js").Events} Events
 * @typedef {object} Clock see `clocks.py`
 * @property {string} caption what the values are
 * @property {string[]} fields those that make up a value
 * @property {number} components the length of a vector, or 0
 * @property {boolean} abridged whether only the process's own component is written
 */

const LINE = 14;
const STEM = 4;
/** With less room than this for each event, in pixels, a value could belong to any of several. */
const MIN_SPACING = 12;

/**
 * Reserves room for the values, and returns a function that writes them over the messages.
 * @param {Scene} scene
 * @param {Clock} clock
 * @param {boolean} isStory whether to place the values of the story's steps, or all the others
 */
export function placeClocks(scene, clock, isStory) {
  const { pen, colours, events, labels } = scene;
  const steps = new Map(scene.story.map((step) => [step.event, step]));
  const chosen = isStory ? [...steps.keys()] : listDistinct(scene).filter((event) => !steps.has(event));
  const font = `700 12.5px ${colours.mono}`;
  const distance = isStory ? 12 : 8;

  pen.font = font;
  const placed = chosen.flatMap((event) => {
    const text = formatClock(events, clock, event);
    const lane = scene.lane.get(events.process[event]);
    const x = scene.x(event);
    if (!text || !lane || x < scene.left || x > scene.right) return [];
    const left = x - labels.widthOf([text]) / 2;
    const place = labels.place([text], [[left, lane.wire - distance - LINE], [left, lane.wire + distance]], LINE);
    const color = steps.get(event)?.wrong && !clock.abridged ? scene.broken : colours.ink;
    return place ? [{ text, place, color, x, y: lane.wire }] : [];
  });
  return () => {
    pen.font = font;
    for (const { text, place, color, x, y } of placed) {
      labels.backed([text], place, LINE, color, colours.panel);
      pen.fillRect(x - 0.5, place[1] < y ? y - distance : y + distance - STEM, 1, STEM);
    }
  };
}

/** The events in view, in the lanes where they can be told apart. @param {Scene} scene */
function listDistinct(scene) {
  const most = (scene.right - scene.left) / MIN_SPACING;
  const lanes = scene.lanes.filter((lane) => lane.height >= 2 * LINE).map(scene.drawn);
  return lanes.filter((drawn) => drawn.length <= most).flat().filter((event) => !scene.types.isHidden(event));
}

/** Returns an empty string if the event has no value. @param {Events} events @param {Clock} clock @param {number} event */
function formatClock(events, { fields, components, abridged }, event) {
  const value = fields.flatMap((field) => events.value(field, event) ?? []).join(", ");
  if (!components || !value) return value;

  // A recorded vector may leave out its last zeros, and the page cuts off a very long one.
  const counts = value.match(/\d+(?=[,\]])/g) ?? [];
  if (abridged) return counts[events.process[event]] ?? "";
  const padded = Array.from({ length: components }, (_, k) => counts[k] ?? "0");
  return `[${padded.join()}]`;
}
