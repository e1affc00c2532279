"""Sorts state lines into lives, each from a server's start to its crash, and lives into clusters.

A tester only pretends to crash a server. It cuts the server off, copies its disk, and then asks it
to stop. A step between the last two is saved to the old disk, and nobody hears of it:

    state term=4 saved=a1
    state term=5 saved=b2     <- undone
    start term=4 saved=a1

The checksums tell this from a server that failed to save term 5, whose disk would not have changed.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import chain, pairwise
from operator import attrgetter

import numpy as np

from tracekit.inputs.parse.runners.output import RunnerOutput
from tracekit.inputs.read.formats.raft_states.lines import NOBODY, Configuration, Line, State
from tracekit.trace.origins.runner_tests import RunnerTest

MAX_STOPPING_NS = 200 * 10**6
"""A tester takes less than this to stop a server once it has copied the disk."""
EMPTY_DISK = "0"
MAX_IDLE_NS = 10**9


@dataclass
class Life:
    """The lines of one instance of a server.

    late_lines: those that it printed after the next instance had started.
    """

    lines: list[Line]
    previous: Life | None = None
    late_lines: list[Line] = field(default_factory=list)

    def states(self) -> Iterator[tuple[Line, State]]:
        """Yields the lines that have a state."""
        return ((line, line.state) for line in self.lines if line.state)

    @property
    def configurations(self) -> list[Configuration]:
        """Those that its lines state, in order."""
        return [state.configuration for _, state in self.states() if state.configuration]


@dataclass
class Cluster:
    """The servers that one test has started.

    Attributes
    ----------
    name: the test's name, if the lines have it.
    first_test, last_test: the positions, among the runner's tests, of those that used the servers.
    running: the latest life of each server.
    is_one_output: whether the servers printed to the same file.
    """

    name: str
    first_test: int
    last_test: int
    has_steps: bool = False
    is_one_output: bool = True
    lives: list[Life] = field(default_factory=list)
    running: dict[int, Life] = field(default_factory=dict)

    @cached_property
    def configurations(self) -> set[Configuration]:
        """Those that the lines state. If there are none, every server is a voter."""
        return {one for life in self.lives for one in life.configurations}

    @cached_property
    def servers(self) -> set[int]:
        """All that are known to exist, even if they have no lines here."""
        if self.configurations:
            voters = (one.voters + one.outgoing for one in self.configurations)
            return set(self.running).union(*voters)
        starts = (life.lines[0] for life in self.lives if life.lines[0].event == "start")
        return set(range(max((line.amount for line in starts), default=max(self.running) + 1)))

    @property
    def may_have_other_files(self) -> bool:
        """Whether some of its servers may have printed elsewhere. A learner is in no line's voters."""
        is_alone = len(self.running) == 1 and bool(self.configurations)
        return is_alone or bool(self.servers - self.running.keys())

    @cached_property
    def is_in_line_order(self) -> bool:
        """Whether the order of the lines is that of the events. It is not after ``cat *.log``."""
        lines = sorted((life.lines[0].number, life.lines[-1].number) for life in self.lives)
        take_turns = any(last > first for (_, last), (first, _) in pairwise(lines))
        active = {life.lines[0].server for life in self.lives if len(life.lines) > 1}
        return self.is_one_output and (take_turns or len(active) < 2)

    @cached_property
    def moment_of(self) -> Callable[[Line], int]:
        """Gives a line a number by which the lines of different servers can be compared."""
        return attrgetter("number" if self.is_in_line_order else "time_ns")

    def states(self) -> Iterator[tuple[Line, State]]:
        """Yields the states of all servers, in order."""
        lines = sorted(chain.from_iterable(life.lines for life in self.lives), key=self.moment_of)
        return ((line, line.state) for line in lines if line.state)

    def begin_life(self, line: Line) -> Life:
        """Adds a life with its first line."""
        life = Life([line], self.running.get(line.server))
        self.lives.append(life)
        self.running[line.server] = life
        return life


def find_divided_tests(lines: Iterable[Line], output: RunnerOutput) -> list[int]:
    """Returns the tests whose subtests have their own servers, since most start anew in several.

    A single server that does so may have lost its state.
    """
    starts = [one for one in lines if one.event == "start" and one.state and _is_new(one.state)]
    if not starts or not output.tests:
        return []
    owners = output.find_owners(np.array([line.number - 1 for line in starts]))
    cases: dict[int, dict[int, set[int]]] = defaultdict(lambda: defaultdict(set))
    for line, test, case in zip(starts, owners.test.tolist(), owners.case.tolist(), strict=True):
        cases[test][line.server].add(case)
    return [
        test
        for test, by_server in cases.items()
        if 2 * sum(len(own) > 1 for own in by_server.values()) > len(by_server)
    ]


def find_clusters(lines: Iterable[Line], tests: Sequence[RunnerTest]) -> list[Cluster]:
    """Returns the clusters in order. Lines of servers that outlive their cluster are dropped."""
    test_ends = [test.last_line for test in tests]
    clusters: list[Cluster] = []
    lives: dict[tuple[int, str], Life] = {}
    for line in lines:
        test = bisect_left(test_ends, line.number)
        if not clusters or _starts_anew(line, test, clusters[-1]):
            clusters.append(Cluster(line.test, test, test))
        cluster = clusters[-1]
        life = lives.get((line.server, line.life))
        if line.event == "start" or (line.server not in cluster.running and life is None):
            lives[line.server, line.life] = cluster.begin_life(line)
        elif life is None:  # Its start is missing, which the gap in its numbers will show.
            cluster.running[line.server].lines.append(line)
        elif cluster.running.get(line.server) is life:
            if line.state and not cluster.has_steps:  # Servers start before their test's banner.
                cluster.first_test = test
                cluster.has_steps = True
            life.lines.append(line)
        else:
            life.late_lines.append(line)

    for cluster, following in zip(clusters, [*clusters[1:], None], strict=True):
        end = following.first_test if following else len(tests)
        active = (line for life in cluster.lives for line in life.lines if line.event != "stop")
        last_active = bisect_left(test_ends, max((line.number for line in active), default=0))
        # A test that fails before it starts a server is shown with its neighbor.
        first = 0 if cluster is clusters[0] else cluster.first_test
        failed = [number for number in range(first, end) if tests[number].has_failed]
        cluster.last_test = max(cluster.first_test, min(last_active, end - 1), *failed)
        cluster.first_test = min([cluster.first_test, *failed])
    return clusters


def merge_clusters(parts: Sequence[Cluster]) -> Cluster:
    """Returns the cluster whose servers have printed to several files. Give the oldest first."""
    whole = Cluster(parts[0].name, parts[0].first_test, parts[0].last_test, is_one_output=False)
    for part in parts:
        whole.lives += part.lives
        whole.running |= part.running
    return whole


def _starts_anew(line: Line, test: int, cluster: Cluster) -> bool:
    """Whether a line begins the next cluster. Within one test, an empty start is a lost state."""
    if line.event != "start" or line.state is None:
        return False
    if line.test and cluster.name and line.test != cluster.name:
        return True
    is_new = _is_new(line.state)
    if not is_new or test != cluster.first_test:
        return is_new

    # The runner shows no end, but only a tester can take away a disk that was in use.
    previous = cluster.running.get(line.server)
    disks = {state.saved for _, state in previous.states()} if previous else set()
    return line.state.saved == EMPTY_DISK and len(disks - {EMPTY_DISK, ""}) > 1


def _is_new(state: State) -> bool:
    """Whether a server has never run. A library may create it with an entry for its voters."""
    may_be_bootstrap = bool(state.configuration) and state.vote == NOBODY
    has_entries = any(term for term, _ in state.log.runs)
    return state.term <= 1 and (may_be_bootstrap or not has_entries)


def drop_undone_steps(cluster: Cluster) -> None:
    """Removes the steps that a server saved after the tester had copied its disk."""
    for life in cluster.lives:
        restored = life.lines[0].state
        if life.previous is None or restored is None or not restored.saved:
            continue
        undone: list[Line] = []
        for line, state in reversed(list(life.previous.states())):
            if state.saved != restored.saved:
                undone.append(line)
                continue
            # A server that overwrites its disk when it starts is back at its first checksum too.
            is_brief = undone and undone[0].time_ns - undone[-1].time_ns < MAX_STOPPING_NS
            if is_brief and line.seq + state.log.last_index > 0:
                del life.previous.lines[life.previous.lines.index(undone[-1]) :]
            break


def find_teardown(cluster: Cluster) -> Iterator[Line]:
    """Yields the stops with which a test ends. They are not faults."""
    ends = [life.lines for life in cluster.running.values()]
    last_time = max(lines[-1].time_ns for lines in ends)
    steps = (line for lines in ends for line in lines[-2:] if line.event != "stop")
    last_step = max((line.time_ns for line in steps), default=last_time)
    for lines in ends:
        # A server notices that it was stopped only when it next takes its lock.
        is_final = lines[-1].time_ns > max(last_step - MAX_STOPPING_NS, last_time - MAX_IDLE_NS)
        if lines[-1].event == "stop" and is_final and len(lines) > 1:
            yield lines[-1]
