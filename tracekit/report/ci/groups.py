"""Sorts many runs into groups, by the reason for which they went wrong.

Each run is in exactly one group, so the counts add up. Its reason is the first of these:

    a violation       the check and the anomaly of the first finding
    being stuck       the kind of work that is never done
    a failed test     the first words of the tester's message
    a suspicion       the kind of work that may never be done
    no verdict        the first undecided check, and why

A violation often stalls a run, and a stall fails its test, so the first is nearest to the bug.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from itertools import takewhile
from pathlib import Path
from typing import NamedTuple

from tracekit.analysis.result import RunResult
from tracekit.analysis.stall import Stall, State
from tracekit.analysis.summary.model import Part
from tracekit.analysis.whole import NOT_CHECKED
from tracekit.base.immutable import immutable_value
from tracekit.base.statements import code_of, plain_of
from tracekit.base.words import clean, count, listed, shorten
from tracekit.english.trouble import HANG
from tracekit.report.ci.outcome import CheckedRun, Status
from tracekit.report.terminal import failed_checks, is_fruitless_draft, narrow_to_decided
from tracekit.results import CheckResult
from tracekit.trace.run import PROGRESS

STALLS = {
    "apply": "a committed entry is never applied",
    "availability": "the availability target was missed",
    "ballot": "a ballot is never decided",
    "call": "calls no longer succeed",
    "catch-up": "a follower never catches up",
    "client": "a call gets no response",
    "commit": "an entry is never committed",
    "decision": "a transaction is never decided",
    "election": "no leader is elected",
    "execution": "a request is never executed",
    "lock": "a lock request is never granted",
    "outage": "the cluster is down",
    "panic": "a process died",
    "snapshot": "a snapshot is never completed",
}
REMARKS = {"errors": "the log ends with errors", "leader-churn": "leaders do not last"}
"""The titles for each `Stall.kind`."""
FAILURES = (Status.VIOLATED, Status.STUCK, Status.FAILED)
ORDER = (*FAILURES, Status.MAYBE_STUCK, Status.UNKNOWN, Status.ACCEPTED, Status.HOLDS)
KEY_WORDS = 8
"""This many words tell one message from another. Later ones are often the values of a run."""
MAX_TITLE = 160


@immutable_value
class Observation:
    """A quoted line with its ``file:line``, and the sentence that says why it was chosen."""

    text: str
    source: str
    introduction: str


@immutable_value
class RunGroup:
    """Runs that went wrong for the same reason, or the healthy ones.

    Attributes
    ----------
    status: their verdict. If that is HOLDS, a stall or a failed test takes its place.
    title: the reason. It is empty for the healthy runs. Others that hold have a remark.
    runs: their positions among all runs, shortest first.
    went_wrong: whether they are violated, are stuck or have failed their test.
    """

    status: Status
    title: str
    runs: tuple[int, ...]
    observation: Observation | None = None
    went_wrong: bool = False

    @property
    def is_healthy(self) -> bool:
        """Whether these runs hold, and there is nothing else to say about them."""
        return not self.title


class _Reason(NamedTuple):
    """Why a run went wrong. Runs with one `key` share a reason, even if their titles differ."""

    status: Status
    title: str
    key: tuple[str, ...]


def group_runs(
    runs: Sequence[CheckedRun], messages: Mapping[int, str] | None = None
) -> list[RunGroup]:
    """Returns the groups: the most telling reasons first, and the healthy runs last.

    messages: by position, why a run's test failed, if that is known better than from its result.
    """
    messages = messages or {}
    reasons = [_find_reason(run, messages.get(at)) for at, run in enumerate(runs)]
    members = defaultdict(list)
    for at in sorted(range(len(runs)), key=lambda at: _measure(runs[at].result)):
        members[runs[at].status, reasons[at].status, reasons[at].key].append(at)

    def rank(positions: list[int]) -> tuple[int, bool, int]:
        reason = reasons[positions[0]]
        return ORDER.index(reason.status), not reason.title, -len(positions)

    groups = []
    for positions in sorted(members.values(), key=rank):
        status, title, _ = reasons[positions[0]]
        verdict = runs[positions[0]].status
        went_wrong = status in FAILURES
        if verdict not in (Status.HOLDS, status):
            title = f"{status}: {title}"
            status = verdict
        title = shorten(clean(title), MAX_TITLE)
        groups.append(RunGroup(status, title, tuple(positions), went_wrong=went_wrong))
    return sorted(groups, key=lambda group: ORDER.index(group.status))


def count_statuses(groups: Sequence[RunGroup]) -> Counter[Status]:
    """Returns how many runs are in groups with each status."""
    return Counter(group.status for group in groups for _ in group.runs)


def _measure(result: RunResult) -> int:
    """How much there is to read: the lines of a run's own logs, or else its events."""
    accounts = result.trace.accounts
    lines = (
        one.run_bounds[1] - one.run_bounds[0] if one.run_bounds else one.total for one in accounts
    )
    return sum(lines) or result.trace.events


def _find_reason(run: CheckedRun, message: str | None) -> _Reason:
    result = narrow_to_decided(run.remaining)
    if run.status is Status.VIOLATED:
        return _name_violation(failed_checks(result)[0], result.stall)
    if symptom := _find_symptom(result, message):
        return symptom
    if run.status is Status.UNKNOWN:
        return _name_doubt(result)

    title = ""
    if run.status is Status.ACCEPTED:
        title = f"known violations of {listed(sorted(run.accepted))}"
    elif result.trace.test and result.trace.test.is_unfinished:
        return _Reason(Status.MAYBE_STUCK, "the test did not finish", ())
    elif result.stall:
        title = REMARKS.get(result.stall.kind, "")
    return _Reason(run.status, title, (title,))


def _name_violation(check: CheckResult, stall: Stall | None) -> _Reason:
    if check.check == PROGRESS and stall:
        return _name_stall(Status.STUCK, stall)
    title = check.check
    if check.violations:
        title = f"{check.violations[0].anomaly.replace('-', ' ')} ({check.check})"
    return _Reason(Status.VIOLATED, title, (title,))


def _find_symptom(result: RunResult, message: str | None) -> _Reason | None:
    stall = result.stall
    if stall and stall.is_stuck:
        return _name_stall(Status.STUCK, stall)
    if failure := find_test_failure(result):
        if message:
            test = result.trace.test
            failure = [f"{test.name}:", message] if test else [message]
        return _Reason(Status.FAILED, " ".join(failure), _find_first_words(failure[-1]))
    if stall and stall.state is State.SUSPECTED:
        return _name_stall(Status.MAYBE_STUCK, stall)
    return None


def _name_stall(status: Status, stall: Stall) -> _Reason:
    title = STALLS.get(stall.kind, f"no progress ({stall.kind})")
    panics = [quote.text for quote in stall.quotes if quote.role == "panic"]
    if stall.kind == "panic" and panics:
        if re.search(HANG, panics[0]):
            return _Reason(status, "the program hung until its runtime stopped it", ("hang",))
        return _Reason(status, f"{title}: {panics[0]}", _find_first_words(panics[0]))
    return _Reason(status, title, (stall.kind,))


def find_test_failure(result: RunResult) -> list[str]:
    """Returns what a tester says if it has failed the run: its verdict, and then any reason."""
    if test := result.trace.test:
        if not test.has_failed:
            return []
        return [f"{test.name}:", test.message] if test.message else [test.name]
    quotes = result.stall.quotes if result.stall else ()
    lines = [quote.text for quote in quotes if quote.role == "tester"]
    shares_log = any(account.run_bounds for account in result.trace.accounts)
    if not lines and result.log_summary and not shares_log:
        for failure in result.log_summary.parts.get(Part.TEST, ())[:1]:
            lines = [line.text for line in (failure, *failure.details)]
    return sorted(lines, key=lambda line: "FAIL" not in line)


def _find_first_words(message: str) -> tuple[str, ...]:
    """Returns the words that identify a message, without the values of one run."""
    if statement := re.match(r"(\w+\.go:\d+): ([^\W\d]+\b)?", message):
        return statement.groups("")
    unquoted = re.sub(r"""(["']).*?\1""", "", message)
    return tuple(re.findall(r"\b(?:[Tt]est\w+|[^\W\d]+)\b", unquoted)[:KEY_WORDS])


def _name_doubt(result: RunResult) -> _Reason:
    undecided = failed_checks(result)
    if NOT_CHECKED in result:
        title = "not checked, because the command was interrupted"
    elif is_fruitless_draft(result):
        title = "the format is unknown, and a guessed reading gave no verdict"
    elif result.ids and not undecided:
        stories = sorted(", ".join(group.steps) for group in result.ids.groups)
        title = f"no rule was given; the ids form {count(len(stories), 'group')}"
        return _Reason(Status.UNKNOWN, title, tuple(stories))
    elif not undecided or not undecided[0].reasons:
        title = "no required check found anything to examine"
    else:
        check = undecided[0]
        why = check.reasons[0]
        suspected = [one.anomaly for one in check.suspected[:1]]
        title = f"{check.check}: {plain_of(why)}"
        if suspected:
            title = f"a suspected violation of {check.check}"
        return _Reason(Status.UNKNOWN, title, (check.check, code_of(why), *suspected))
    return _Reason(Status.UNKNOWN, title, (title,))


def name_runs(runs: Sequence[CheckedRun]) -> list[str]:
    """Returns a short name for each run, such as ``run-7.log`` or ``out.log #3 TestRejoin``.

    The folder that has all of them is left out.
    """
    files = [sorted(Path(file).absolute() for file in run.files or ["run"]) for run in runs]
    top = _find_shared([file.parent for own in files for file in own])
    names = []
    for own in files:
        shared = _find_shared(own)[len(top) :]  # The only file, or the run's own folder.
        names.append(str(Path(*shared or own[0].parts[len(top) :])))

    uses = Counter(names)
    distinct = []
    for run, name in zip(runs, names, strict=True):
        words = [name] if len(uses) > 1 else []
        if uses[name] > 1:
            trace = run.result.trace
            words += re.findall(r"#[\d.]+$", trace.path) or [Path(trace.path).name]
            words += [trace.test.name] if trace.test else []
        distinct.append(clean(" ".join(words).strip() or name))
    return distinct


def _find_shared(paths: Sequence[Path]) -> list[str]:
    """Returns the parts that all paths begin with."""
    levels = zip(*(path.parts for path in paths), strict=False)
    return [level[0] for level in takewhile(lambda level: len(set(level)) == 1, levels)]
