"""What keeps a run that is not stuck from passing ``--check progress``."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from tracekit.analysis.progress.lines.logs import NO_TIME, Logs
from tracekit.analysis.progress.overdue import find_overdue
from tracekit.analysis.stall import Note, Outage, Stall, State
from tracekit.base.statements import Statement, Why
from tracekit.base.words import listed
from tracekit.checks.consistency.examined import FIND_CAUSE, why_no_update
from tracekit.checks.rules.work import Work, chronology_of
from tracekit.trace.origins.runner_tests import PASSED, marked_test
from tracekit.trace.provenance.accounts import has_other_lines, note_on_left_out_logs
from tracekit.trace.trace import has_several_logs
lazy from tracekit.checks.leaders.progress import find_last_candidates


class Obstacle(NamedTuple):
    """Why the check is unknown, and what the user can do."""

    why: Statement
    step: str

    def add_to(self, remark: Stall | None) -> Stall | None:
        """Returns a remark that states this doubt too, for a user who did not ask for the check."""
        if self in (LOST_LINES, SILENCE) or (remark and remark.kind != "errors"):
            return remark
        sentence = f"The logs leave progress in doubt: {self.why}."
        if remark is None:
            return Stall(state=State.NOTED, kind="doubt", summary=sentence)
        return replace(remark, notes=(Note(sentence), *remark.notes))

    @classmethod
    def of(cls, sentence: str, step: str) -> Obstacle:
        """Returns one that more events would remove."""
        return cls(Statement(Why.EVENTS_MISSING, sentence), step)


MORE_LOGS = "give the logs of all servers, up to a later time"
OPEN_OUTAGE = Obstacle.of("the logs end during an outage", MORE_LOGS)
PARTIAL_OUTAGE = Obstacle.of(
    "a server is not serving, and no log shows that the others are", MORE_LOGS
)
ERROR_LOOP = Obstacle.of(
    "errors or warnings repeat up to the end, and no work has finished since they began",
    "read them below; if they are harmless, add lines or a history that show work being done",
)
SILENCE = Obstacle.of(
    "the servers print only their changes, so a stall is silent, and no tester has passed the run",
    "compare the servers' last states",
)
LOST_LINES = Obstacle(
    Statement(Why.INPUT_SKIPPED, "the lines that gave no events could show a stall or a panic"),
    "analyze the original logs",
)


LAST_ECHO_NS = 2 * 10**9
"""The errors of an outage may go on this long after it."""
OF_SERVICE = ("election", "outage")
"""The kinds of work that the servers' timeline gives."""


class Health(NamedTuple):
    """What servers' logs say about their cluster. Other runs have the default.

    Attributes
    ----------
    death: the servers that have exited with a fatal error.
    may_go_on: the servers that outlived the start of the open outage without noticing it.
    """

    outages: tuple[Outage, ...] = ()
    death: Stall | None = None
    obstacle: Obstacle | None = None
    may_go_on: tuple[str, ...] = ()

    @property
    def is_down(self) -> bool:
        """Whether the logs end during an outage."""
        return any(outage.is_open for outage in self.outages)

    @property
    def has_quotes(self) -> bool:
        """Whether an open outage shows how the logs end."""
        return any(outage.is_open and outage.quotes for outage in self.outages)

    def has_recovered_from(self, last_ns: int | None) -> bool:
        """Whether errors that were last logged at some time have ended with an outage."""
        ends = (outage.to_ns + LAST_ECHO_NS for outage in self.outages if not outage.is_open)
        return last_ns is not None and any(last_ns < end for end in ends)

    def retell(self, stall: Stall) -> Stall:
        """Adds what the timeline knows to the story of a wait for service."""
        if stall.kind not in OF_SERVICE:
            return stall
        if self.may_go_on and stall.state is not State.NOTED:
            names = listed(self.may_go_on)
            advice = f"This may be a minority that is cut off: {names} logged no outage."
            stall = replace(stall, state=State.SUSPECTED, advice=advice)
        current = [outage for outage in self.outages if outage.is_open]
        if len(current) != 1:
            return stall
        last_lines = [line for line in stall.quotes if line.role == "last"]
        quotes = (*last_lines, *current[0].quotes) if current[0].quotes else stall.quotes
        return replace(stall, notes=(*current[0].notes, *stall.notes), quotes=quotes)


def find_missing_evidence(logs: Logs, works: Iterable[Work]) -> Iterator[Obstacle]:
    """Yields the reasons why the logs could not show a stall, or show no progress."""
    if "f" in logs.trace and (why := why_no_update(logs.execution)):
        yield Obstacle(why, FIND_CAUSE)
    test = marked_test(logs.trace.run)
    has_passed = test is not None and test.verdict == PASSED
    prints_only_changes = logs.trace.run.marks.has_only_changes
    if prints_only_changes and not has_passed:
        yield SILENCE
    if unseen := _find_unseen(logs, works):
        yield Obstacle.of(
            f"the log of {unseen} ends before the others, while it still owes work",
            "read its last lines; if the test stopped it, describe that line (=> crash)",
        )
    if not logs.execution.derive(chronology_of).is_shared:
        for candidate in sorted(find_last_candidates(logs.execution)):
            yield Obstacle.of(
                f"the log of {candidate} ends during an election, and without times "
                "the other logs cannot show that a leader was elected afterward",
                "read its last lines, and have the servers log timestamps",
            )
    lost = [account for account in logs.trace.accounts if account.is_converted or not logs.texts]
    lacks_lines = has_other_lines(lost) or bool(note_on_left_out_logs(lost))
    if lacks_lines and not (prints_only_changes and has_passed):
        yield LOST_LINES


def _find_unseen(logs: Logs, works: Iterable[Work]) -> str:
    """Returns a process that owes work where its log ends early. It may hang, or its log is cut."""
    if not has_several_logs(logs.trace):
        return ""
    for work in works:
        for overdue in find_overdue(work, logs, with_short=True):
            own_end = overdue.log.find_last_time()
            last_end = max(log.find_last_time() for log in logs.with_events())
            is_early = own_end != NO_TIME and last_end - own_end > work.patience_ns
            if is_early and not overdue.wait.has_lapsed:
                return overdue.owner
    return ""
