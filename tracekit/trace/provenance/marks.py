"""The keys of `Run.other` that tracekit itself uses, and what each of them means.

Files store the keys, so they never change. Anyone can write a file, so a value may have any type.
"""

from collections.abc import Mapping
from enum import StrEnum
from typing import Any, NamedTuple

from tracekit.base.statements import Statement, Why

AVAILABILITY = "availability"
COUNTS_FROM_ZERO = "tracekit.raft_counts_from_zero"
DESCRIBED = "tracekit.described"
EXCERPT = "tracekit.excerpt"
INVARIANT_STEPS = "invariant_steps"
LATE_RELEASES = "tracekit.late_releases"
LEADERS_SERVE = "leaders_serve"
NO_TXN = "tracekit.no_txn"
ONE_LINE_CALLS = "tracekit.one_line_calls"
ONE_OF_SEVERAL = "tracekit.one_test"
ONE_REVISION = "one_revision"
ONLY_CHANGES = "tracekit.only_changes"
OWN_PROTOCOL = "tracekit.own_protocol"
PRINTED = "printed"
PROPOSED = "tracekit.proposed"
SAMPLED = "sampled"
SERVER_TRACES = "tracekit.server_traces"
SEVERAL_TESTS = "tracekit.tests"
STAMP = "tracekit.written_by"
TEST = "tracekit.test"
UNLINKED = "tracekit.unlinked"

# The keys with which an exported Jepsen operation says what a history cannot.
CLOCK_KEY = "tracekit-clock"
SKEW_KEY = "tracekit-skew-ns"
UNSURE_KEY = "tracekit-unsure"


class TimeIs(StrEnum):
    """What the only time of a one-line call means. An unmarked one is read as the call's end."""

    START = "start"
    UNMARKED = "unmarked"
    UNMARKED_WITH_DURATION = "unmarked, with a duration"


def left_out_at(line: int) -> Statement:
    """The value of `SAMPLED` for a history that has an ellipsis in place of some operations."""
    return Statement(Why.EVENTS_MISSING, f"operations are left out at line {line}", line=line)


class Marks(NamedTuple):
    """Typed access to those keys. `trace.origins` parses the marks of excerpts and of tests."""

    stored: Mapping[str, Any]

    @property
    def availability(self) -> float | None:
        """The share of calls that must succeed, from 0 to 1."""
        target = self.stored.get(AVAILABILITY)
        return target if isinstance(target, int | float) else None

    @property
    def counts_from_zero(self) -> bool:
        """Whether Raft's first entry has index 0, so that -1 means no entry."""
        return bool(self.stored.get(COUNTS_FROM_ZERO))

    @property
    def has_late_releases(self) -> bool:
        """Whether a holder may have logged the release of a lock after the fact."""
        return bool(self.stored.get(LATE_RELEASES))

    @property
    def has_no_txn(self) -> bool:
        """Whether votes and decisions name no transaction, and were all assigned to one."""
        return NO_TXN in self.stored

    @property
    def has_one_line_calls(self) -> bool:
        """Whether a response that names its function is a whole call, and lacks no request."""
        return bool(self.stored.get(ONE_LINE_CALLS))

    @property
    def has_one_revision(self) -> bool:
        """Whether the store promises one rising revision for all of its keys."""
        return bool(self.stored.get(ONE_REVISION))

    @property
    def has_only_changes(self) -> bool:
        """Whether servers print their state only when it changes, so a stalled one looks idle."""
        return ONLY_CHANGES in self.stored

    @property
    def has_several_tests(self) -> bool:
        """Whether the run has several tests, which may or may not share their servers."""
        return SEVERAL_TESTS in self.stored

    @property
    def is_excerpt(self) -> bool:
        """Whether ``tracekit shrink`` has cut the run from a longer one."""
        return EXCERPT in self.stored

    @property
    def is_one_of_several(self) -> bool:
        """Whether the run is one of several tests, and names its events as the whole run does."""
        return ONE_OF_SEVERAL in self.stored

    @property
    def is_own_protocol(self) -> bool:
        """Whether a user's protocol was simulated, so that every claim must examine something."""
        return OWN_PROTOCOL in self.stored

    @property
    def is_proposed(self) -> bool:
        """Whether events were read with a guessed mapping that the user has not accepted."""
        return PROPOSED in self.stored

    @property
    def is_test(self) -> bool:
        """Whether the run is that of one test of a test runner."""
        return TEST in self.stored

    @property
    def is_unlinked(self) -> bool:
        """Whether templates describe a log, which still awaits the other logs of its run."""
        return UNLINKED in self.stored

    @property
    def run_number(self) -> int:
        """Which run of its file an unlinked log is, or 0 if the file has only one."""
        return int(self.stored[UNLINKED]["run"]) if self.is_unlinked else 0

    @property
    def leaders_serve(self) -> bool:
        """Whether clients need a leader. If not, an election only chooses who runs a failover."""
        return self.stored.get(LEADERS_SERVE) is not False

    @property
    def sampled(self) -> str:
        """What shows that only some of the operations were recorded, or an empty string."""
        return str(self.stored.get(SAMPLED) or "")

    @property
    def server_traces(self) -> list[str]:
        """The recordings of a history's servers, relative to its `folder_of_logs`."""
        paths = self.stored.get(SERVER_TRACES)
        return list(map(str, paths)) if isinstance(paths, list) else []
