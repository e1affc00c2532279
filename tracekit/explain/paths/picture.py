"""Words a call's path, as the picture ``waterfall`` that the terminal and the report draw."""

from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import accumulate
from typing import Any

import numpy as np

from tracekit.analysis.causes.disturbances import Disturbances
from tracekit.base.words import count, listed, listed_few, rough_duration
from tracekit.execution import Execution
from tracekit.explain.paths.causes import NONE, Causes
from tracekit.explain.paths.steps import Paths, Step, StepKind
from tracekit.trace.schema import CAUSE, TIMER, Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary import describe

MAX_BARS = 40
"""The most steps shown. Those that took longest are kept."""

CALL_FIELDS = ("f", "key", "value", "txn")
PLACES = {
    StepKind.MESSAGE: "in messages",
    StepKind.PROCESS: "in processes",
    StepKind.TIMER: "waiting for timers",
    StepKind.WAIT: "waiting for other work",
    StepKind.UNKNOWN: "in unknown steps",
}


def draw_path(execution: Execution, call: int) -> dict[str, Any]:
    """Returns the waterfall of a call's steps, with the sentences that go with it."""
    trace = execution.trace
    steps = execution.derive(Paths).list_steps(call)
    invoke = steps[0].start
    completion = steps[-1].end
    times = [step.took_ns or 0 for step in steps]
    ends = list(accumulate(times))

    # A simulated handler takes no time, and would only double the rows.
    worth_showing = [
        k for k, step in enumerate(steps) if times[k] or step.kind is not StepKind.PROCESS
    ] or [0]
    shown = sorted(sorted(worth_showing, key=lambda k: -times[k])[:MAX_BARS])
    bars = [
        {
            "event": trace.event(steps[k].end),
            "name": steps[k].text,
            "note": _note(execution, steps[k], invoke),
            "depth": 0,
            "start": ends[k] - times[k],
            "end": ends[k],
            "took": times[k],
            "own": times[k],
            "failed": False,
            "working": [[ends[k] - times[k], ends[k]]] if steps[k].call == invoke else [],
        }
        for k in shown
    ]

    outcome = Kind(trace.kind[completion]).label
    call_text = describe(_read_call(trace, invoke) | _read_call(trace, completion), outcome)
    title = f"{trace.event(invoke)}  {call_text}"
    sentences = [
        *_locate_time(steps),
        *_look_into_longest(execution, steps),
        *_list_doubts(execution, steps),
    ]
    return {
        "picture": "waterfall",
        "title": title if steps[0].took_ns is None else f"{title}: {rough_duration(ends[-1])}",
        "took": ends[-1],
        "spans": bars,
        "others": len(worth_showing) - len(shown),
        "events": [trace.event(invoke), *(trace.event(step.end) for step in steps)],
        "sentences": sentences + _describe_setbacks(execution, steps),
    }


def _read_call(trace: Trace, row: int) -> dict[str, Any]:
    values = {name: trace.columns[name].at(row) for name in CALL_FIELDS if name in trace}
    return {name: value for name, value in values.items() if value is not None}


def _note(execution: Execution, step: Step, invoke: int) -> str:
    notes = ["estimated"] if step.shared_with else []
    if step.call == NONE:
        notes.append("other work")
    elif step.call != invoke:
        notes.append(f"set off by {execution.trace.event(step.call)}")
    return ", ".join(notes)


def _locate_time(steps: Sequence[Step]) -> list[str]:
    """Names the step that took longest, and says how the time is divided."""
    times = [step.took_ns or 0 for step in steps]
    if len(steps) == 1 or not any(times):
        return []
    # Repeated steps count together, and so do those that are only timed together.
    by_texts: Counter[tuple[str, ...]] = Counter()
    for k, step in enumerate(steps):
        by_texts[tuple(steps[one].text for one in step.shared_with or [k])] += times[k]
    [(texts, took)] = by_texts.most_common(1)
    names = listed([f'"{text}"' for text in texts])
    sentence = f"The largest share, {rough_duration(took)}, went to {names}."

    totals = dict.fromkeys(PLACES, 0)
    for step, time in zip(steps, times, strict=True):
        totals[step.kind] += time
    shares = [f"{rough_duration(time)} {PLACES[kind]}" for kind, time in totals.items() if time]
    return [sentence, f"The call spent {listed(shares)}."]


def _look_into_longest(execution: Execution, steps: Sequence[Step]) -> list[str]:
    """If most time seems to be spent within a process, says what it may have been waiting for."""
    step = max(steps, key=lambda one: one.took_ns or 0)
    if step.call == NONE:  # The call's own trail ended earlier.
        step = next((one for one in steps if one.kind is StepKind.WAIT), step)
    if not step.took_ns or step.kind in (StepKind.MESSAGE, StepKind.TIMER, StepKind.UNKNOWN):
        return []
    trace = execution.trace
    causes = execution.derive(Causes)
    program = execution.program_order
    code = trace.process[step.end]
    process = trace.processes[code]
    during = program.of_process(code)[program.index[step.start] : program.index[step.end] + 1]
    sends = during[trace.kind[during] == Kind.SEND]

    sentences = []
    own = sends[(causes.root[sends] == steps[0].start) & (sends != step.end)][:MAX_BARS].tolist()
    if unanswered := [send for send in own if not causes.is_answered(send, step.end)]:
        send = unanswered[0]
        sentences.append(
            f"In that time, {process} got no reply to {trace.event(send)} ({execution.text(send)})."
        )
    strays = sends[trace.kind[causes.root[sends]] != Kind.INVOKE]
    if len(strays) and causes.is_logged[code] and TIMER not in trace:
        sentences.append(
            f"Meanwhile {process} sent {count(len(strays), 'message')} for no known call, starting "
            f"with {trace.event(strays[0])}. If a queue or a thread did this call's work, hand it the cause."
        )
    return sentences


def _list_doubts(execution: Execution, steps: Sequence[Step]) -> list[str]:
    """Says what the path does not know."""
    trace = execution.trace

    def name_processes(rows: Iterable[int]) -> str:
        return listed_few(list(dict.fromkeys(trace.processes[trace.process[row]] for row in rows)))

    causes = execution.derive(Causes)
    own = causes.list_effects(steps[0].start)
    # The replies of these processes cannot be told from those to other requests.
    silent = own[causes.sends_without_causes[trace.process[own]]].tolist()
    doubts = []
    if not len(execution.happens_before.receives):
        doubts.append("No message links two processes, so the path cannot leave the caller.")
    elif inferred := [step.end for step in steps if step.is_inferred] + silent:
        doubts.append(
            f"The path is inferred, because {CAUSE} is missing at {name_processes(inferred)}."
        )
    if unknown := [
        step.end for step in steps if step.kind is StepKind.UNKNOWN and step.is_inferred
    ]:
        doubts.append(
            f"It stops in {name_processes(unknown)}, where the next message may be another call's."
        )

    bound_ns = execution.derive(Paths).clocks.bound_ns
    if steps[0].took_ns is None:
        doubts.append("The call has no times.")
    elif any(step.shared_with for step in steps):
        doubts.append("Between different clocks only round trips are measured, and split evenly.")
        if bound_ns is None:
            doubts.append("If the clocks agree, say how well with --skew.")
        else:
            doubts.append(
                "The declared skew is too large for this call, or its messages refute it."
            )
    elif bound_ns and len(steps) > 1:
        doubts.append(
            f"A message's time may be off by the clocks' skew, {rough_duration(bound_ns)}."
        )
    return doubts


def _describe_setbacks(execution: Execution, steps: Sequence[Step]) -> list[str]:
    """Names the call's lost messages, and the faults and elections that it met."""
    trace = execution.trace
    causes = execution.derive(Causes)
    invoke = steps[0].start
    completion = steps[-1].end
    sentences = []

    own = causes.list_effects(invoke)
    sent_for_call = (causes.trigger[own] == invoke) | (trace.process[own] == trace.process[invoke])
    lost = own[causes.is_unreceived[own] & sent_for_call]
    if len(lost):
        first = int(lost[np.argmin(execution.happens_before.lamport(lost))])
        others = f" and {count(len(lost) - 1, 'other message')}" if len(lost) > 1 else ""
        sentences.append(
            f"No receive is recorded for {trace.event(first)} ({execution.text(first)}){others}."
        )

    # The times of faults come from yet another clock.
    if execution.derive(Paths).clocks.bound_ns == 0:
        involved = {trace.processes[code] for code in trace.process[own]}
        involved |= {trace.processes[trace.process[step.end]] for step in steps}
        involved |= {str(trace.fields(row).get("peer")) for row in lost[:MAX_BARS].tolist()}
        if met := execution.derive(Disturbances).between(invoke, completion, involved):
            sentences.append(f"During the call, {listed([one.clause for one in met])}.")
    return sentences
