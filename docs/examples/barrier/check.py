"""Barriers: no process leaves a round before all processes have arrived."""

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.checks.rules.answers import NO, answer, quorum
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.past import Past
from tracekit.checks.rules.rule import Finding, every, rule
from tracekit.checks.rules.timeline import Timeline
from tracekit.results import Violation

ARRIVE, LEAVE = "barrier.arrive", "barrier.leave"


@immutable
class Visits(Facts):
    """Arrivals or departures."""

    round: Int64
    process: Int64


class Barriers(Timeline):
    """The barrier events of a run. Every process takes part in every round."""

    def visits(self, name: str) -> Visits:
        """The first event of this name for each process and round."""
        rounds = self.numbers("barrier.round")
        at = np.flatnonzero(self.named(name) & (rounds >= 0))
        return Visits(at, rounds[at], self.process[at]).first("round", "process")


@rule(Barriers, "barrier.all-arrived", "departure", "barrier.round")
def all_arrived(barriers: Barriers) -> Finding:
    """A process leaves a round only after every process has arrived in it."""
    arrivals, departures = barriers.visits(ARRIVE), barriers.visits(LEAVE)

    # arrived[d, p]: had process p arrived by departure d? If its arrival is not recorded, the answer is NO only if p
    # records all its arrivals. Otherwise the arrival may be in a part of its log that was cut.
    absent = answer(False, known=barriers.records(barriers.named(ARRIVE)))
    arrived = np.tile(absent, (len(departures), 1))

    # A recorded arrival decides the case if it is ordered with the departure, one way or the other.
    departure, arrival = departures.join(arrivals, "round")
    left, came = departures.at[departure], arrivals.at[arrival]
    past = Past(barriers, barriers.process, {})
    in_time, too_late = past.precedes(came, left), past.precedes(left, came)
    arrived[departure, arrivals.process[arrival]] = answer(in_time, known=in_time | too_late)

    def describe(case: int) -> Violation:
        at, number = departures.at[case], departures.round[case]
        late = barriers.names[int(np.argmax(arrived[case] == NO))]
        return barriers.violation(
            "left-early",
            f"{barriers.name(at)} left barrier {number} before {late} had arrived. All must arrive before any leaves.",
            [(at, barriers.text(at))],
            facts={"process": barriers.name(at), "round": number, "late": late},
        )

    no_round = barriers.partly_recorded(barriers.named(ARRIVE, LEAVE), "barrier.round")
    return every(
        departures,
        quorum(arrived, len(barriers.names)),
        describe,
        Statement(Why.EVENTS_MISSING, "an arrival, or the messages that announce it, may not be recorded"),
        doubt=no_round[0] if no_round else None,
    )
