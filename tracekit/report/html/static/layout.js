// @ts-check
// Divides the height among the processes. Those in the story get most of it, and the others are hidden if space runs out.

/** @typedef {{process: number, top: number, height: number, middle: number, wire: number, main: boolean, name?: string}} Lane wire: where messages arrive, below a client's operations */

const MAIN = { least: 34, most: 140, share: 4 };
const OTHER = { least: 17, most: 100, share: 1 };

/**
 * @param {number[]} processes those that have a lane @param {Set<number>} story the processes with a step; if empty, all are equal
 * @param {Set<number>} clients @param {number} height @param {boolean} all show every lane, even if that exceeds the height
 * @returns {{lanes: Lane[], height: number, hidden: number}}
 */
export function layout(processes, story, clients, height, all) {
  const main = (/** @type {number} */ p) => story.size === 0 || story.has(p);
  const kind = (/** @type {number} */ p) => (main(p) && story.size ? MAIN : OTHER);
  let shown = processes;
  const least = () => shown.reduce((sum, p) => sum + kind(p).least, 0);
  if (!all && least() > height) {
    const others = shown.filter((p) => !story.has(p));
    const room = height - (least() - others.length * OTHER.least);
    const kept = new Set(others.slice(0, Math.max(story.size ? 0 : 1, Math.floor(room / OTHER.least))));
    shown = shown.filter((p) => story.has(p) || kept.has(p));
  }
  const shares = shown.reduce((sum, p) => sum + kind(p).share, 0);
  const spare = Math.max(0, height - least());
  const mains = story.size ? shown.filter(main).length : 0;
  const unused = mains * Math.max(0, MAIN.least + (spare * MAIN.share) / shares - MAIN.most); // this goes to the other lanes
  let top = 0;
  const lanes = shown.map((process) => {
    const { least: low, most, share } = kind(process);
    const high = Math.min(story.size ? most : 110, low + (spare * share) / shares + unused / (shown.length - mains || 1));
    const middle = top + high / 2;
    const lane = { process, top, height: high, middle, wire: middle + (clients.has(process) ? Math.min(20, high - 4) / 2 : 0), main: main(process) };
    top += high;
    return lane;
  });
  return { lanes, height: top, hidden: processes.length - shown.length };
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
