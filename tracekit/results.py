"""What a check found: a verdict as a value, with the evidence that it rests on.

The JSON form is part of a contract, ``tracekit.result/1``; its schema ships as
``tracekit/result.schema.json``.
"""

import textwrap
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import field, replace
from enum import StrEnum
from typing import Any

from tracekit.base.ci_commands import defuse
from tracekit.base.immutable import immutable_value, public_value
from tracekit.base.statements import Link, code_of, facts_of
from tracekit.base.words import Style, clean, plain, shorten_apart, wrapped
lazy from tracekit.english.headers import shorter_forms


class Verdict(StrEnum):
    """HOLDS means that a check made comparisons that could have failed, and none did.

    UNKNOWN is never a pass.
    """

    HOLDS = "holds"
    VIOLATED = "violated"
    UNKNOWN = "unknown"
    NOT_APPLICABLE = "not-applicable"

    def __bool__(self) -> bool:
        """True only for HOLDS, so that ``assert result.verdict`` is safe."""
        return self == "holds"


@immutable_value
class WitnessEvent:
    """One event of a witness.

    It has the event's name, what it did in a few words, its ``file:line``, and that line as logged.
    """

    event: str
    text: str
    source: str | None = None
    logged: str | None = field(default=None, compare=False)


@immutable_value
class Edge:
    """Why one event of a witness precedes another, or is linked to it.

    Examples are ``message 207`` and ``same process``.

    reason: a statement with a `Link` code, or a plain phrase.
    message: the send and the receive, if a single message links the two events.
    """

    start: str
    end: str
    reason: str
    message: tuple[str, str] | None = None


@immutable_value
class Step:
    """One step of a violation's witness. The terminal and the report show the same steps.

    Attributes
    ----------
    event, text, source, logged: see `WitnessEvent`.
    after: the number of the earlier step that it follows from, counted from 1, or None.
    tie: how it follows from that step: ``message 27 from n3``. Empty if it is simply the next event
        of its process.
    message: see `Edge`.
    rival: whether it is one of `Violation.rivals`.
    """

    event: str
    text: str
    source: str | None = None
    after: int | None = None
    tie: str = ""
    message: tuple[str, str] | None = None
    rival: bool = False
    logged: str | None = field(default=None, compare=False)


@immutable_value
class Cause:
    """What the servers did that led to a violation in the clients' history.

    It states only what was recorded.

    Attributes
    ----------
    code: a stable name for the sort of cause, such as ``late-write``.
    summary: one or two sentences: ``replica-2 served the read 14 ms before the write reached it.``
    server: the process that gave the response.
    events, edges: the witness again, with the events of the servers and any faults among its own.
    unmapped: the fields of those events that are lines or spans beside the trace, so that they can
        be drawn.
    """

    code: str
    summary: str
    server: str
    events: tuple[WitnessEvent, ...]
    edges: tuple[Edge, ...] = ()
    unmapped: tuple[Mapping[str, Any], ...] = field(default=(), compare=False, repr=False)


CUT_UNCHECKED = "cut not checked"
"""Ends the remark about snapshots whose log shows no cut."""
PER = "per"
"""The fact of a monitor's violation that gives the value of each field in its `per`."""
ORDERINGS = "orderings"
"""The fact of a violation that lists all that it needs from the clocks of different sources.

Each entry names two events, and the nanoseconds by which the second comes too late for the first.
The violation remains as long as none of these gaps closes.
"""
SERVES = "serves the read"
"""The step of a cause that says only who responded."""
BROKEN = "<- rule broken here"
PARTS_OF_SUM = "parts of the sum"
"""A violation with this fact blames no event. Its events are some of that many parts."""
ATTRIBUTES = "attributes by node"
"""The fact that gives the value of each attribute of a simulated protocol at each node."""


@public_value
class Violation:
    """One violation of a property. Printing it gives its witness, as in the terminal.

    Attributes
    ----------
    anomaly: a stable code: ``two-leaders-in-term``.
    summary: one or two sentences that an engineer understands without the witness.
    events: the few events that show it, in causal order, except that the one that breaks the rule
        is last.
    edges: the links between those events, each with its reason.
    facts: the numbers and names behind the summary, as plain JSON values.
    damage: its consequence in this run, actual or possible. Empty if that was not determined.
    moment: the data for the family's picture, as plain JSON, or None. Its key ``picture`` names a
        file in ``tracekit/report/html/static/families``.
    check: the check that found it. `Result.violations` fills this in.
    rivals: events that conflict with the last one and are equally suspect, such as the other of two
        leaders.
    unless: a sentence that names the single missing line or clock difference that would explain it,
        if one would.
    cause: what the servers did, if the recording shows it.
    broken_assumption: a sentence that names what the protocol needs for this rule and the run did
        not give it.
    other_lines: the last few other log lines with the id that a monitor's `per` names, each as its
        ``file:line`` and its text.
    guess: the guessed columns and labels that it rests on, and how to correct them.
    """

    anomaly: str
    summary: str
    events: tuple[WitnessEvent, ...] = ()
    edges: tuple[Edge, ...] = ()
    facts: Mapping[str, Any] = field(default_factory=dict)
    damage: str = ""
    moment: Mapping[str, Any] | None = field(default=None, repr=False)
    check: str = ""
    rivals: tuple[str, ...] = ()
    unless: str = field(default="", kw_only=True)
    cause: Cause | None = field(default=None, kw_only=True, compare=False)
    broken_assumption: str = field(default="", kw_only=True)
    other_lines: tuple[tuple[str, str], ...] = field(default=(), kw_only=True, compare=False)
    guess: str = field(default="", kw_only=True, compare=False)

    @property
    def steps(self) -> tuple[Step, ...]:
        """The witness: each event with its link to an earlier one.

        The last step breaks the rule.
        """
        return steps_of(self.events, self.edges, self.rivals)

    @property
    def story(self) -> tuple[Step, ...]:
        """The steps together with those of the cause.

        The one that breaks the rule, `culprit`, need not be the last.
        """
        if not self.cause:
            return self.steps
        return steps_of(self.cause.events, self.cause.edges, self.rivals)

    @property
    def culprit(self) -> str | None:
        """The name of the event that breaks the rule."""
        return self.events[-1].event if self.events else None

    @property
    def argument(self) -> tuple[str, ...]:
        """The reasons of edges that are whole sentences. They are shown below the steps."""
        return tuple(edge.reason for edge in self.edges if code_of(edge.reason) is Link.ARGUMENT)

    def __str__(self) -> str:
        return defuse("\n".join(finding(self)))

    def __repr__(self) -> str:
        return defuse(clean(f"<Violation {self.anomaly}: {self.summary}>"))

    def _repr_mimebundle_(self, include: object = None, exclude: object = None) -> dict[str, str]:
        """Makes a notebook show the whole story of one violation, but not of each in a list."""
        return {"text/plain": str(self)}


def steps_of(
    events: Sequence[WitnessEvent], edges: Sequence[Edge], rivals: Collection[str] = ()
) -> tuple[Step, ...]:
    """Links each event to an earlier one, preferably the one directly above it."""
    numbers = {event.event: number for number, event in enumerate(events, 1)}
    # Two rows that claim to be the same event have one name, which does not tell their order.
    links = [
        edge
        for edge in edges
        if edge.start != edge.end and code_of(edge.reason) is not Link.ARGUMENT
    ]
    steps = []
    above = ""
    for event in events:
        step = Step(
            event.event, event.text, event.source, rival=event.event in rivals, logged=event.logged
        )
        into = [edge for edge in links if edge.end == event.event]
        if edge := next((edge for edge in into if edge.start == above), into[0] if into else None):
            tie = _tie(edge, numbers.get(edge.start), edge.start == above)
            step = replace(step, after=numbers.get(edge.start), tie=tie, message=edge.message)
        steps.append(step)
        above = event.event
    return tuple(steps)


def _tie(edge: Edge, number: int | None, adjacent: bool) -> str:
    """Words the link to an earlier step.

    adjacent: that step is directly above, so it need not be named.
    """
    link = code_of(edge.reason)
    earlier = f"step {number}" if number else edge.start
    if template := facts_of(edge.reason).get("tie"):
        return str(template).format(earlier)
    if link is Link.PROGRAM_ORDER:
        return "" if adjacent else f"after {earlier}"
    if link is Link.READS_FROM:
        return f"written at {earlier}"
    if link is Link.MESSAGE:
        sender = edge.message[0] if edge.message else edge.start
        return (
            f"{edge.reason} from "
            f"{sender.rpartition(':')[0] if adjacent or edge.message else earlier}"
        )
    return edge.reason if adjacent else f"{edge.reason} ({earlier})"


@public_value
class CheckResult:
    """What one check found. The analysis fills in `check`, `required` and `seconds`.

    Attributes
    ----------
    examined: how much was examined, by unit: ``{"elections": 31}``.
    violations: the first few, root causes first. `violations_total` counts them all.
    reasons: why the check cannot decide, such as a missing field or an exhausted budget. Empty if
        it decided.
    tried: what the user can do about a reason: ``--budget 10m``.
    suspected: the first few would-be violations that unrecorded events might explain.
    applicable: whether any of the property's events occur.
    method: how it was decided: ``zones (unique values)``.
    certificate: short evidence for HOLDS, such as a linearization, as plain JSON.
    facts: measurements, as plain JSON values by name.
    remark: the measurements as one line.
    rests_on: what the verdict assumes, one phrase each: ``model: kv (declared)``.
    broken_assumptions: the protocol's assumptions that this run breaks. They never replace the
        verdict.
    remarkable: whether the remark is worth showing to somebody who did not ask for it.
    next_lines: the sorts of log line whose templates could show the cause of its violations.
    common_cause: what the causes of its violations share:
        ``All 6 stale reads were served by replica-2.``
    position: among the violated checks of the run, the place of its first violation in causal
        order, from 0. The model that ``--expect`` names comes before the other models.
    consequence_of: the check whose violation led to this one's first, if the protocol links the
        two.
    later_than: the run's first violated check, if this one was violated later and is not known to
        be a consequence.
    """

    examined: Mapping[str, int] = field(default_factory=dict)
    violations: tuple[Violation, ...] = ()
    violations_total: int = 0
    reasons: tuple[str, ...] = ()
    tried: tuple[str, ...] = ()
    suspected: tuple[Violation, ...] = ()
    applicable: bool = True
    method: str = ""
    certificate: Any = field(default=None, repr=False)
    facts: Mapping[str, Any] = field(default_factory=dict)
    remark: str = ""
    rests_on: tuple[str, ...] = ()
    broken_assumptions: tuple[str, ...] = ()
    check: str = ""
    required: bool = False
    implied_by: str | None = None
    seconds: float = 0.0
    remarkable: bool = field(default=True, kw_only=True, compare=False)
    next_lines: tuple[str, ...] = field(default=(), kw_only=True, compare=False)
    common_cause: str = field(default="", kw_only=True, compare=False)
    position: int = field(default=0, kw_only=True, compare=False)
    consequence_of: str | None = field(default=None, kw_only=True, compare=False)
    later_than: str | None = field(default=None, kw_only=True, compare=False)

    @property
    def verdict(self) -> Verdict:
        """Derived from the findings.

        A violation wins over a reason for doubt, and HOLDS needs something examined.
        """
        if self.violations_total or self.violations:
            return Verdict.VIOLATED
        if self.reasons:
            return Verdict.UNKNOWN
        if self.implied_by is None and not any(self.examined.values()):
            return Verdict.UNKNOWN if self.applicable else Verdict.NOT_APPLICABLE
        return Verdict.HOLDS

    def __bool__(self) -> bool:
        """True only if the check holds."""
        return self.verdict is Verdict.HOLDS

    def to_json(self) -> dict[str, Any]:
        """The check's part of the JSON contract."""
        return {
            "check": self.check,
            "required": self.required,
            "verdict": str(self.verdict),
            "implied_by": self.implied_by,
            "examined": dict(self.examined),
            "method": self.method,
            "seconds": round(self.seconds, 6),
            "reasons": list(self.reasons),
            "reason_codes": codes_json(self.reasons),
            "tried": list(self.tried),
            "suspected": [violation_json(v) for v in self.suspected],
            "certificate": self.certificate,
            "facts": dict(self.facts),
            "remark": self.remark,
            "next_lines": list(self.next_lines),
            "common_cause": self.common_cause,
            "position": self.position if self.violations else None,
            "consequence_of": self.consequence_of,
            "later_than": self.later_than,
            "violations_total": self.violations_total or len(self.violations),
            "violations": [violation_json(v) for v in self.violations],
        }


def codes_json(statements: tuple[str, ...]) -> list[str]:
    """The stable code of each statement."""
    return [str(code_of(statement)) for statement in statements]


def violation_json(violation: Violation) -> dict[str, Any]:
    """A violation's part of the JSON contract."""
    lines = [{"source": source, "text": text} for source, text in violation.other_lines]
    return {
        "anomaly": violation.anomaly,
        "summary": violation.summary,
        "damage": violation.damage,
        "unless": violation.unless,
        "facts": dict(violation.facts),
        "events": _events_json(violation.events),
        "rivals": list(violation.rivals),
        "edges": _edges_json(violation.edges),
        "steps": _steps_json(violation.steps),
        "moment": None if violation.moment is None else dict(violation.moment),
        "broken_assumption": violation.broken_assumption,
        "cause": _cause_json(violation.cause, violation.story) if violation.cause else None,
        **({"other_lines": lines} if lines else {}),
        **({"guess": violation.guess} if violation.guess else {}),
    }


def _cause_json(cause: Cause, story: Sequence[Step]) -> dict[str, Any]:
    return {
        "code": cause.code,
        "summary": cause.summary,
        "server": cause.server,
        "events": _events_json(cause.events),
        "edges": _edges_json(cause.edges),
        "steps": _steps_json(story),
    }


def _events_json(events: Sequence[WitnessEvent]) -> list[dict[str, Any]]:
    return [
        {
            "event": e.event,
            "source": e.source,
            "text": e.text,
            **({"logged": e.logged} if e.logged else {}),
        }
        for e in events
    ]


def _edges_json(edges: Sequence[Edge]) -> list[dict[str, Any]]:
    return [
        {"from": e.start, "to": e.end, "reason": e.reason, "code": str(code_of(e.reason))}
        for e in edges
    ]


def _steps_json(steps: Sequence[Step]) -> list[dict[str, Any]]:
    return [
        {
            "event": s.event,
            "text": s.text,
            "after": s.after,
            "tie": s.tie,
            "message": s.message and list(s.message),
        }
        for s in steps
    ]


def finding(violation: Violation, width: int = 100, style: Style = plain) -> list[str]:
    """The lines of a violation: its summary, cause, steps with their links, and consequence."""
    lines = wrapped(clean(violation.summary), width)
    lines += wrapped(clean(violation.cause.summary), width) if violation.cause else []
    if violation.broken_assumption:
        lines += wrapped(clean(f"Assumption broken: {violation.broken_assumption}"), width)
    if PARTS_OF_SUM in violation.facts:
        lines += ["", *_format_parts(violation.steps, violation.facts[PARTS_OF_SUM], width, style)]
    elif violation.events:
        lines += ["", *_format_steps(violation.story, violation.culprit, width, style)]
    if violation.facts.get(ATTRIBUTES):
        lines += ["", *_format_attributes(violation.facts[ATTRIBUTES], width)]
    if violation.guess:
        lines += ["", *wrapped(clean(violation.guess), width)]
    if violation.other_lines:
        ids = violation.facts[PER].values()
        lines += ["", *_format_other_lines(violation.other_lines, ids, width, style)]
    lines += [""] if violation.argument else []
    for first, *more in (wrapped(clean(sentence), width - 4) for sentence in violation.argument):
        lines += [f"  {first}", *(f"    {line}" for line in more)]
    lines += (
        ["", *wrapped(clean(f"Consequence: {violation.damage}"), width)] if violation.damage else []
    )
    lines += ["", *wrapped(clean(violation.unless), width)] if violation.unless else []
    return lines


def _format_attributes(attributes: Mapping[str, Mapping[str, str]], width: int) -> list[str]:
    """Returns a table with a column per node. Values that do not fit follow it, one per line."""
    nodes = list(dict.fromkeys(node for values in attributes.values() for node in values))
    margin = max(map(len, attributes)) + 4
    room = (width - margin) // len(nodes) - 2
    table = [["".ljust(margin - 2), *map(clean, nodes)]]
    below = []
    for name, values in attributes.items():
        cells = [clean(values.get(node, "-")) for node in nodes]
        if max(map(len, (*cells, *nodes))) <= room:
            table.append([f"  {clean(name)}", *cells])
            continue
        owners = nodes if len(set(cells)) > 1 else ["all"]
        indent = max(map(len, owners)) + 2
        texts = shorten_apart(cells, max(width - margin - indent, 20))
        for label, owner, text in zip([name, *[""] * len(nodes)], owners, texts, strict=False):
            below.append(f"  {clean(label):{margin - 2}}{clean(owner):{indent}}{text}")

    widths = [max(map(len, column)) for column in zip(*table, strict=True)]
    rows = ["  ".join(map(str.ljust, row, widths, strict=True)).rstrip() for row in table]
    return ["The nodes at that step:", *(rows if table[1:] else ()), *below]


def _format_other_lines(
    others: Iterable[tuple[str, str]], ids: Iterable[str], width: int, style: Style
) -> list[str]:
    """Quotes the lines that have the same id as the steps."""
    lines = wrapped(clean(f"The last other lines with {' and '.join(ids)}:"), width)
    for source, logged in others:
        quoted = _quotation(logged, width - 2, lead=f"{source}  ")
        lines += [f"  {style(line, 'dim')}" for line in quoted]
    return lines


def _format_parts(steps: Sequence[Step], total: int, width: int, style: Style) -> list[str]:
    """Lists the parts of a wrong sum, without numbers or blame."""
    lines = ["The sum does not show which part is wrong:"]
    for step in steps:
        source = f"   ({step.source})" if step.source else ""
        first, *more = wrapped(clean(f"{step.event}  {step.text}{source}"), width - 4)
        lines += [f"  + {first}", *(f"    {line}" for line in more)]
        lines += [f"    {style(line, 'dim')}" for line in _quotation(step.logged, width - 4)]
    if others := total - len(steps):
        lines.append(f"  + {others:,} more")
    return lines


def _format_steps(steps: Sequence[Step], blamed: str | None, width: int, style: Style) -> list[str]:
    """One line per step: ``2  n2:77  stores it      message 207 from n1``.

    What does not fit goes on the next line.
    """
    names = [clean(step.event) for step in steps]
    texts = [
        clean(f"{step.text}   ({step.source})" if step.source else step.text) for step in steps
    ]

    culprit = max(number for number, step in enumerate(steps, 1) if step.event == blamed)
    marks = [f"<- conflicts with {culprit}" if step.rival else "" for step in steps]
    marks[culprit - 1] = BROKEN
    links = [f"{clean(step.tie)}   {mark}".strip() for step, mark in zip(steps, marks, strict=True)]

    # The columns are the step's number, the event's name, the text and the link.
    margin = len(f"  {len(names)}  ")
    name_width = max(map(len, names)) + 2
    indent = margin + name_width
    text_width = min(max(map(len, texts)) + 3, width - indent - 24)

    lines = []
    for i, (step, name, text, link) in enumerate(zip(steps, names, texts, links, strict=True), 1):
        padding = " " * (name_width - len(name))
        head = f"{i:>{margin - 2}}  {style(name, 'name')}{padding}"
        first, *more = wrapped(text, width - indent)
        text_fits = not more and len(first) + 2 <= text_width
        link_fits = indent + text_width + len(link) <= width

        if link and text_fits and link_fits:
            lines.append(head + first.ljust(text_width) + style(link, "dim"))
        else:
            lines.append(head + first)
            lines += [" " * indent + line for line in more]
            if link:
                lines.append(" " * (indent + 2) + style(link, "dim"))
        lines += [
            " " * margin + style(line, "dim") for line in _quotation(step.logged, width - margin)
        ]
    return lines


def _quotation(logged: str | None, width: int, lead: str = "") -> list[str]:
    """A line of the log. One that is too long for two lines loses its header, and then its end."""
    wrapper = textwrap.TextWrapper(max(width - 2, 20), break_on_hyphens=False, placeholder=" …")
    for form in shorter_forms(logged or ""):
        text = clean(lead + form)
        if len(wrapper.wrap(text)) <= 2:
            break
    wrapper.max_lines = 2
    return [f"| {line}" for line in wrapper.wrap(text)]
