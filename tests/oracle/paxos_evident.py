"""Breaches of Paxos' rules that nothing missing from a recording could explain, by brute force.

Sets as those of `tests.oracle.paxos`. Of validity and of quorums they are the least that a check
must find: of processes that record their start, go on after the event, and show one event of each
sort in question.
"""

from copy import copy
from functools import cache
from itertools import combinations
from typing import Any

from tests.oracle.paxos import Run, promise_monotonic, quorum, validity


def explainable(run: Run, instance: Any) -> bool:
    """Whether acceptances and proposals that are not recorded could leave every proposal its value
    (2.2, P2c).
    """
    values: dict[int, set[Any]] = {}
    for i, ballot, value in run.proposals:
        if i == instance:
            values.setdefault(ballot, set()).add(value)

    @cache
    def possible(ballot: int, value: Any) -> bool:
        """Whether some majority can leave the value to the ballot: by an earlier one that may have
        carried it.
        """
        for group in combinations(run.acceptors, run.majority):
            lower = [
                (b, v)
                for _, p, i, b, v in run.any_acceptances
                if p in group and i == instance and b < ballot
            ]
            if not lower:
                return True
            highest = max(b for b, _ in lower)
            others = {v for b, v in lower if b == highest} - {value}
            for earlier in range(highest, ballot):
                carries = value in values.get(earlier, {value})
                if carries and not (earlier == highest and others) and possible(earlier, value):
                    return True
        return False

    return all(possible(ballot, value) for ballot, carried in values.items() for value in carried)


def _whole(run: Run, process: str, place: int) -> bool:
    """Whether the recording of a process has its start and goes on after an event."""
    mine = [i for i, row in enumerate(run.rows) if row["process"] == process]
    starts = any(run.rows[i].get("name") == "paxos.init" for i in mine)
    return starts and bool(mine) and place in run.past[mine[-1]]


def least_quorum(run: Run) -> set[Any]:
    """Requests before which the proposer had heard of too few promises, its own taken for
    granted.
    """
    found = set()
    for what, process, instance, about in quorum(run):
        if what == "learned":
            continue
        place = next(e for e, p, i, b, _ in run.requests if (p, i, b) == (process, instance, about))
        known = {
            p
            for e, p, i, b, _ in run.any_promises
            if i in (None, instance) and b == about and e in run.past[place]
        }
        heard = any(
            r["process"] == process and (r["name"], r["kind"]) == ("paxos.promise", "receive")
            for r in run.rows
        )
        begun = any(
            (p, b) == (process, about) and i in (None, instance)
            for _, p, i, b, _ in run.starts + run.prepares
        )
        if heard and begun and len((known | {process}) & set(run.acceptors)) < run.majority:
            found.add((what, process, instance, about))
    return found


def least_promise_monotonic(run: Run) -> set[Any]:
    """Without acceptances of which only a later state tells."""
    part = copy(run)
    part.acceptances = [
        step
        for step in run.acceptances
        if run.rows[step[0]].get("name") in ("paxos.accept", "paxos.accepted")
        and (run.rows[step[0]]["name"], run.rows[step[0]]["kind"]) != ("paxos.accepted", "receive")
        and step[3] == run.rows[step[0]].get("paxos.ballot")
    ]
    return promise_monotonic(part)


def least_validity(run: Run) -> set[Any]:
    """Values that are proposed though all who propose show what they are asked for."""
    found = set()
    proposers = {p for _, p, *_ in run.starts + run.prepares + run.requests}
    for row in run.rows:  # whoever is answered has asked, even if that is not recorded
        if row.get("name") in ("paxos.promise", "paxos.accepted") and row["kind"] == "receive":
            proposers.add(row["process"])
    for instance, value in validity(run):
        places = [e for e, _, i, _, v in run.requests if (i, v) == (instance, value)]
        shown = proposers <= {p for _, p, *_ in run.submitted}
        if places and shown and all(_whole(run, p, places[0]) for p in proposers):
            found.add((instance, value))
    return found


LEAST = {
    "paxos.quorum": least_quorum,
    "paxos.validity": least_validity,
    "paxos.promise-monotonic": least_promise_monotonic,
}
"""By check; of the others, the definition itself."""
