"""Decides which violations of a drafted log are only suspicions."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from tracekit.analysis.verdicts.draft_absences import WITHOUT_ORIGIN, WITHOUT_STEP, Absences
from tracekit.base.arrays import combine_codes, factorize, unique
from tracekit.base.locations import parse_place
from tracekit.base.statements import facts_of
from tracekit.base.words import clean
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.inputs.lines.files import LogFiles
from tracekit.inputs.read.drafts.witnesses.containers import doubt_container
from tracekit.inputs.read.drafts.witnesses.jobs import doubt_overlap
from tracekit.inputs.read.drafts.witnesses.lines import WitnessLine, reread
from tracekit.inputs.read.drafts.witnesses.misreadings import Witness, misreadings
from tracekit.inputs.read.language.mapping import UNSAVED, MappingFile
from tracekit.results import CheckResult, Violation
from tracekit.trace.provenance.guesses import DRAFT, guesses_among
from tracekit.trace.schema import Kind
from tracekit.trace.trace import LABEL, Trace

MANY = 20
"""With fewer comparisons, a real fault may well spoil most of them."""
COUNT_REPEATS = 4
MAX_WITNESSES = 8
"""Only the last events of a longer violation are read again."""
MAX_PREFIX = 6
"""A wrapper such as syslog's puts up to this many words before a line."""
MESSAGE = "text"
"""The group of a drafted pattern that takes a line's free text."""


def drafts_of(trace: Trace) -> list[MappingFile]:
    """Returns the unconfirmed mappings that a run was read with."""
    drafts = (guess.facts.get(DRAFT) for guess in guesses_among(trace.inferred))
    return list({id(draft): draft for draft in drafts if draft}.values())


def guesses_from_prose(draft: MappingFile) -> bool:
    """Whether a draft reads free text, and not the fields of a table or of records.

    A draft that the user has saved and passed with ``--from`` does not count.
    """
    layout = draft.layout
    if draft.path != UNSAVED or layout.pattern is None:
        return False
    last_group = list(layout.pattern.groups)[-1:]
    return MESSAGE in layout.templates or MESSAGE in last_group


def guesses_from_table(draft: MappingFile) -> bool:
    """Whether a draft that the user has not saved reads records with named columns."""
    layout = draft.layout
    return draft.path == UNSAVED and layout.kind in ("csv", "jsonl") and not layout.columns


def sift_violations(
    result: CheckResult,
    trace: Trace,
    is_read: Callable[[str], bool],
    list_more: Callable[[], Sequence[Violation]],
) -> tuple[tuple[Violation, ...], str]:
    """Returns the plain violations of a check, and a clause that says why the others are in doubt.

    is_read: whether the check reads a field.
    list_more: returns the violations, including those that the result only counts.
    """
    trace = replace(trace, files=trace.whole.files)
    listed = result.violations
    has_more = result.violations_total > len(listed)
    repeats = [one for one in listed if _repeats_time(one, trace)][:1]
    witnesses = _witnesses(repeats, _quote(repeats, trace), trace, is_read)[0] if repeats else []
    if not any(witness.line.is_prose for witness in witnesses):
        plain, reason = _sift_by_lines(result, trace, is_read)
        absences = (*WITHOUT_ORIGIN, *WITHOUT_STEP)
        if not plain and has_more and all(one.anomaly in absences for one in listed):
            hidden = tuple(one for one in list_more() if one.anomaly not in absences)
            rest = replace(result, violations=hidden[: len(listed)])
            plain, _ = _sift_by_lines(rest, trace, is_read)
        return plain, reason

    # A program that prints two lines for each step may have a real fault further on.
    every = list_more() if has_more else listed
    others = tuple(one for one in every if not _repeats_time(one, trace))
    rest = replace(result, violations=others[: len(listed)], violations_total=len(others))
    plain, reason = _sift_by_lines(rest, trace, is_read)
    places = clean(" and ".join(witness.place for witness in witnesses))
    return plain, reason or f"{places} have the same time, and may describe one step"


def _repeats_time(violation: Violation, trace: Trace) -> bool:
    """Whether an event other than a receive only has the logical time of the one before it."""
    if violation.anomaly != "missing-increment":
        return False
    row = trace.find(violation.events[-1].event)
    return row is not None and trace.kind[row] != Kind.RECEIVE


def _sift_by_lines(
    result: CheckResult, trace: Trace, is_read: Callable[[str], bool]
) -> tuple[tuple[Violation, ...], str]:
    """Does what `sift_violations` does, by reading each violation's lines once more."""
    texts = _quote(result.violations, trace)
    witnesses = _witnesses(result.violations, texts, trace, is_read)
    reasons = [next(misreadings(some, trace), "") for some in witnesses]
    first_reason = clean(next(filter(None, reasons), ""))
    is_of_sentences = any(one.line.positions for some in witnesses for one in some)
    if is_of_sentences and (of_all := _doubt_all(result, trace)):
        return (), first_reason or of_all

    # Lines that are misread in one violation may look plain in another by chance.
    shapes = [frozenset(one.line.template for one in some) for some in witnesses]
    doubted = {shape for shape, reason in zip(shapes, reasons, strict=True) if reason}
    drafts = drafts_of(trace)
    absences = Absences(trace, result.violations_total, lambda text: any(_readings(text, drafts)))
    plain = []
    for violation, some, shape in zip(result.violations, witnesses, shapes, strict=True):
        if shape in doubted:
            continue
        reason = _lost_line(violation, texts, trace) or doubt_overlap(violation, texts, trace)
        reason = reason or _doubt_labels(violation, trace, is_read)
        if reason := reason or absences.doubt(violation, some):
            first_reason = first_reason or clean(reason)
        else:
            plain.append(violation)
    return tuple(plain), first_reason


def list_rows(violation: Violation, trace: Trace) -> list[int]:
    """Returns the rows of a violation's witness."""
    rows = (trace.find(one.event) for one in violation.events)
    return [row for row in rows if row is not None]


def list_labels(violation: Violation, trace: Trace) -> list[str]:
    """Returns the labels of a witness's rows, if they are rows of a drafted table."""
    column = trace.get(LABEL)
    labels = map(column.at, list_rows(violation, trace)) if column else ()
    return [str(label) for label in dict.fromkeys(labels) if label]


def _doubt_labels(violation: Violation, trace: Trace, is_read: Callable[[str], bool]) -> str:
    """Returns why the gate suspects the rows of a witness, or an empty string."""
    labels = set(list_labels(violation, trace))
    for suspicion in (one for draft in drafts_of(trace) for one in draft.suspicions):
        if labels.issuperset(suspicion.labels) and is_read(suspicion.field):
            return suspicion.because
    return ""


def _doubt_all(result: CheckResult, trace: Trace) -> str:
    """Returns a clause that puts every violation of a check in doubt, or an empty string."""
    reason = _too_often(result, trace) or _starts_over(result, trace)
    if not reason and result.check.startswith("consistency."):
        return doubt_container(Execution(trace).operations, trace)
    return reason


def _too_often(result: CheckResult, trace: Trace) -> str:
    """A fault seldom breaks a rule most of the time, and a wrong guess usually does."""
    comparisons = max(result.examined.values(), default=0)
    if _takes_count_for_id(result, trace):
        return "the supposed ids have only a few values, so they are more likely counts"
    index = trace.get("smr.index")
    if result.check == "smr.slot-agreement" and index is not None:  # It fails once per index.
        comparisons = max(len(unique(index.array[index.filled])), result.violations_total)
    if comparisons < MANY or 2 * result.violations_total <= comparisons:
        return ""
    return f"with this guess, {result.violations_total:,} of {comparisons:,} comparisons fail"


def _takes_count_for_id(result: CheckResult, trace: Trace) -> bool:
    """Whether each process is given the same ids again and again, as by ``allocated vcpus: 1``."""
    values = trace.get("value")
    models = {facts_of(assumption).get("model") for assumption in result.rests_on}
    if values is None or "unique-ids" not in models:
        return False
    pairs = combine_codes(trace.process[values.filled], factorize(values.array[values.filled])[1])
    return len(pairs) >= COUNT_REPEATS * max(len(unique(pairs)), 1)


def _starts_over(result: CheckResult, trace: Trace) -> str:
    """Terms and indexes are used again if one file holds several runs.

    The sign is that each process repeats its first message amid the lines of every violation.
    """
    is_numbered = result.check.startswith(("raft.", "smr."))
    if not is_numbered or len(trace.files) != 1 or not 1 < len(trace.processes) <= MANY:
        return ""
    stories = list(map(_line_numbers, result.violations))
    if not all(stories):
        return ""

    files = LogFiles(trace)
    (path,) = trace.files
    for process in trace.processes:
        name = rf"\b{re.escape(process)}\b"
        _, lines = files.search(path, name)
        opening = re.search(f"{name}.*\\S", lines[0].as_py()) if len(lines) else None
        if opening is None:
            return ""
        repeats, _ = files.search(path, rf"\b{re.escape(opening[0])}\s*$")
        earlier = repeats[repeats < min(map(min, stories))]
        is_rare = len(earlier) == 1 and len(repeats) * 2 < len(lines)
        is_amid = (((min(story) < repeats) & (repeats < max(story))).any() for story in stories)
        if not is_rare or not all(is_amid):
            return ""
    return "every process repeats its first line, so the file may hold several runs"


def _line_numbers(violation: Violation) -> list[int]:
    numbers = (parse_place(one.source).line for one in violation.events)
    return [number for number in numbers if number is not None]


def _list_places(violation: Violation) -> list[str]:
    return [one.source for one in violation.events[-MAX_WITNESSES:] if one.source]


def _quote(violations: Sequence[Violation], trace: Trace) -> dict[str, str]:
    return LogFiles(trace).quote(place for one in violations for place in _list_places(one))


def _lost_line(violation: Violation, texts: Mapping[str, str], trace: Trace) -> str:
    """Names a line that a followed pipe or file no longer has, so that it cannot be vouched for."""
    if not any(map(guesses_from_prose, drafts_of(trace))):
        return ""
    files = LogFiles(trace)
    unquoted = [place for place in _list_places(violation) if place not in texts]
    sources = {files.name(path) for path in trace.files if unquoted and files.has_lines(path)}
    lost = [place for place in unquoted if parse_place(place).file in sources]
    return f"{lost[0]} cannot be read again" if lost else ""


def _witnesses(
    violations: Sequence[Violation],
    texts: Mapping[str, str],
    trace: Trace,
    is_read: Callable[[str], bool],
) -> list[list[Witness]]:
    """Returns the events of each violation that a draft took from prose."""
    stories = [violation.events[-MAX_WITNESSES:] for violation in violations]
    places = {one.event: one.source for story in stories for one in story if one.source}
    drafts = drafts_of(trace)

    by_event = {}
    for event, place in places.items():
        row = trace.find(event)
        line = next(_readings(texts.get(place, ""), drafts), None)
        if row is not None and line is not None:
            fields = {
                field: value
                for field, value in trace.fields(row).items()
                if is_read(value if field == "name" else field)
            }
            by_event[event] = Witness(place, trace.processes[trace.process[row]], fields, line)
    return [[by_event[one.event] for one in story if one.event in by_event] for story in stories]


def _readings(text: str, drafts: Sequence[MappingFile]) -> Iterator[WitnessLine]:
    """The file has the line in its wrapper, which the draft has not seen."""
    for skipped in range(min(MAX_PREFIX + 1, len(text.split()))):
        for draft in drafts:
            with suppress(TracekitError):
                if line := reread(text.split(maxsplit=skipped)[-1], draft):
                    yield line
