// @ts-check
// What the page knows about one run: its events, its bands, and the events of its findings.

import { readExplanations } from "./allowed.js";
import { MessageTypes } from "./arrows.js";
import { Events, FAULT } from "./events.js";
import { Ids } from "./ids.js";
import { integers, pause } from "./packing.js";
import { readPaths } from "./paths.js";
import { openState } from "./state.js";
import { theme } from "./theme.js";

/** @typedef {import("./bands.js").Fault} Fault */

/** @param {any} data see `page.schema.json` */
export async function openRun(data) {
  // A history of clients has no events of the servers. Those that a fault hit still get a lane.
  const hits = data.faults.spans.filter((/** @type {Fault} */ fault) => fault.process && fault.kind === "fault");
  const processes = [...new Set([...data.processes, ...hits.map((/** @type {Fault} */ fault) => fault.process)])];
  const events = await Events.open(data.events, processes);
  const victims = findVictims(hits, processes);
  /** The process in whose lane an event is shown. @param {number} event */
  const laneOf = (event) => victims.get(event) ?? events.process[event];
  await pause();
  const marks = Object.entries(data.findings).filter(([, finding]) => finding.steps.length && ["violated", "unknown", "differs"].includes(finding.verdict))
    .map(([id, { steps, culprit, verdict, required }]) => ({ id, event: steps.at(culprit).event, colour: required ? verdict : "muted" }));
  // Faults are drawn as bands across all lanes, so the process that injects them needs no lane.
  const shown = [...events.processes.keys()].filter((p) => !events.lanes[p].length || events.kind[events.lanes[p][0]] !== FAULT);
  if (shown.every((p) => /^\d+$/.test(events.processes[p]))) shown.sort((p, q) => Number(events.processes[p]) - Number(events.processes[q]));
  const quoted = new Map(data.quoted);
  /** The `show` command that asks about an event. @param {string} option @param {number} event */
  const command = (option, event) => {
    const name = events.name(event);
    return `${data.show} ${option} ${quoted.get(events.process[event])?.replace(/0(?=.$)/, name.slice(name.lastIndexOf(":") + 1)) ?? name}`;
  };
  /** @type {Promise<import("./state.js").State> | undefined} */
  let state;
  /** Unpacks the recorded fields and the state, once. The diagram can be drawn before that. */
  const readState = () => (state ??= events.read().then(() => openState(data.state, events)));
  return { events, laneOf, readState, state: null, milestones: null, command, shown, clients: events.clients, partial: data.partial, time: data.time, inferred: data.inferred, show: data.show, faults: data.faults, theme: theme(), findings: data.findings, omitted: data.events.omitted,
    phases: data.phases && (await phasesOf(data.phases, events)), holdings: await Promise.all(data.holdings.map(holdingsOf)), marks,
    ids: data.ids && (await Ids.open(data.ids)),
    instances: /** @type {Map<string, string>} */ (new Map(data.instances)),
    types: await MessageTypes.open(data.types),
    paths: await readPaths(data.paths),
    explanations: await readExplanations(data.explanations) };
}

/** The process that a fault hit, by the events that start and end it. @param {Fault[]} faults @param {string[]} processes */
function findVictims(faults, processes) {
  const victims = new Map();
  for (const { end, process } of faults) victims.set(end, processes.indexOf(process));
  for (const { start, process } of faults) victims.set(start, processes.indexOf(process));
  return victims;
}

/** @param {any} packed */
async function holdingsOf(packed) {
  const [lock, holder, start, end, open] = await Promise.all([packed.lock, packed.holder, packed.start, packed.end, packed.open].map(integers));
  return { locks: packed.locks, lock, holder, start, end, open };
}

/** The phases of each process: where each started, its number, and whether the process led it. @param {any} packed @param {Events} events */
async function phasesOf(packed, events) {
  const [at, phase, leads] = await Promise.all([packed.at, packed.phase, packed.leads].map(integers));
  /** @type {{at: number[], phase: number[], leads: number[]}[]} */
  const lanes = events.processes.map(() => ({ at: [], phase: [], leads: [] }));
  for (let k = 0; k < at.length; k++) {
    const lane = lanes[events.process[at[k]]];
    lane.at.push(at[k]);
    lane.phase.push(phase[k]);
    lane.leads.push(leads[k]);
  }
  return { word: packed.word, lanes };
}
