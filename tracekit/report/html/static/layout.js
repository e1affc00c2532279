// @ts-check
// Divides the height among the processes. Those of the story come first. If not all fit, the others fold into thin strips, or away.

/**
 * @typedef {object} Lane
 * @property {number} process
 * @property {number} top
 * @property {number} height
 * @property {number} middle
 * @property {number} wire where messages arrive, below a client's operations
 * @property {boolean} main false if there is a story, and the process plays no part in it
 * @property {string} [name]
 */

export const MIN_HEIGHT = 34;
const STORY_HEIGHT = 64; // a step needs room for its label
const AMPLE_HEIGHT = 70;
const MAX_HEIGHT = 240;
const STRIP_HEIGHT = 17;
const SHARE_OF_STRIPS = 0.2;
const MAX_FULL_LANES = 200; // browsers limit the height of a canvas

/**
 * @param {number[]} processes those that may have a lane, in order
 * @param {number} height
 * @param {object} options
 * @param {Set<number>} options.story the processes with a step; if it is empty, all are equal
 * @param {Set<number>} options.clients
 * @param {boolean} options.isUnfolded whether each gets a full lane, even if that exceeds the height
 * @param {(process: number) => number} options.interest if not all strips fit, those with the most stay
 * @returns {{lanes: Lane[], height: number, folded: number}}
 */
export function layout(processes, height, { story, clients, isUnfolded, interest }) {
  const needed = STORY_HEIGHT * story.size + MIN_HEIGHT * (processes.length - story.size);
  const others = isUnfolded || needed <= height ? [] : processes.filter((process) => !story.has(process));
  const spare = Math.max(SHARE_OF_STRIPS * height, height - MAX_HEIGHT * story.size);
  const roomBesideStory = Math.min(spare, height - MIN_HEIGHT * story.size);
  const capacity = Math.max(0, Math.floor((story.size ? roomBesideStory : height) / STRIP_HEIGHT));
  const scored = others.map((process) => ({ process, score: interest(process) }));
  const ranked = scored.sort((a, b) => b.score - a.score).map(({ process }) => process);
  const hidden = new Set(ranked.slice(capacity));
  const strips = new Set(story.size ? ranked.slice(0, capacity) : []);
  const shown = processes.filter((process) => !hidden.has(process));

  const share = (height - STRIP_HEIGHT * strips.size) / (shown.length - strips.size);
  const least = isUnfolded && shown.length <= MAX_FULL_LANES ? MIN_HEIGHT : STRIP_HEIGHT;
  const fullHeight = Math.max(least, Math.min(MAX_HEIGHT, Math.floor(share)));
  // If equal lanes would be low, the story gets all that the others can spare.
  const isTight = story.size > 0 && needed <= height && fullHeight < AMPLE_HEIGHT;
  const storyHeight = Math.min(MAX_HEIGHT, STORY_HEIGHT + Math.floor((height - needed) / story.size));
  const measure = (/** @type {number} */ process) => {
    if (strips.has(process)) return STRIP_HEIGHT;
    if (!isTight) return fullHeight;
    return story.has(process) ? storyHeight : MIN_HEIGHT;
  };
  let bottom = 0;
  const lanes = shown.map((process) => {
    const top = bottom;
    const own = measure(process);
    const middle = top + own / 2;
    const wire = clients.has(process) ? middle + Math.min(20, own - 4) / 2 : middle;
    bottom += own;
    return { process, top, height: own, middle, wire, main: !story.size || story.has(process) };
  });
  return { lanes, height: bottom, folded: strips.size + hidden.size };
}

/**
 * Parses the user's choice of lanes: `n2 n*` puts n2 first, `-admin` hides admin, `n* [c*]` merges all clients into one lane.
 * @param {string} laneSpec @param {string[]} names of all processes @param {number[]} processes those that may have a lane
 * @returns {{name: string, members: number[]}[]}
 */
export function arrangeLanes(laneSpec, names, processes) {
  const words = [...laneSpec.match(/\S+/g) || []];
  const left = new Set(processes);
  const take = (/** @type {string} */ glob) => {
    const pattern = new RegExp(`^${glob.replace(/[^\w*]/g, "\\$&").replace(/\*+/g, ".*")}$`, "s");
    return processes.filter((p) => pattern.test(names[p]) && left.delete(p));
  };
  for (const word of words) if (word[0] === "-") take(word.slice(1));
  const wanted = words.filter((word) => word[0] !== "-");
  return (wanted.length ? wanted : ["*"]).flatMap((word) => (/^\[.+\]$/.test(word)
    ? [{ name: word.slice(1, -1), members: take(word.slice(1, -1)) }]
    : take(word).map((p) => ({ name: names[p], members: [p] })))).filter((row) => row.members.length);
}
