"""The search against its definition, on random automata and random runs."""

from itertools import permutations, product
from math import inf
from random import Random

from hypothesis import given
from hypothesis import strategies as st

from tests.monitors.runs import judge
from tests.oracle.specification import explained
from tests.support.strategies import examples
from tracekit.monitors import Specification, action, hidden
from tracekit.trace.builder import TraceBuilder

PAIRS = list(product(range(3), repeat=2))


def draw_run(random: Random):
    """Rows; each row's past; each event's first and last row (None: never answered).

    Operations may overlap.
    """
    rows = []
    past = []
    events = []
    now = 0
    for row in range(random.randint(5, 14)):
        process = random.choice("abc")
        kind = random.choice(["internal", "receive", "receive", "invoke", "ok", "ok"])
        now += random.randint(0, 2)
        causes = [r for r in range(row) if rows[r]["process"] == process]
        sends = [r for r in range(row) if rows[r]["kind"] == "send"]
        pending = [event for event in events if event[1] is None and event[0] in causes]
        if kind == "ok" and pending:
            event = random.choice(pending)
            event[1], fields = row, {"kind": kind, "f": "step", "op": event[0]}
        elif kind == "invoke" and 0 < len(events) < 6:
            fields = {"kind": kind, "f": "step", "op": row, "number": len(events)}
            events.append([row, None])
        else:
            fields = {"kind": "send", "message": row}
            if kind == "receive" and sends:
                causes.append(random.choice(sends))
                fields = {"kind": kind, "message": causes[-1]}
            if not events or (len(events) < 6 and random.random() < 0.5):
                fields |= {"name": "step", "number": len(events)}
                events.append([row, row])
        rows.append({"process": process, "time_ns": now, **fields})
        past.append(set(causes).union(*(past[cause] for cause in causes)))
    return rows, past, events


@examples(300)
@given(st.integers(0, 2**32))
def test_verdict_longest_prefix_and_states(seed: int) -> None:
    random = Random(seed)
    rows, past, events = draw_run(random)
    steps = [random.sample(PAIRS, random.randint(2, 3)) for _ in events]
    silent = random.sample(PAIRS, random.choice([0, 0, 1, 2]))
    starts = random.sample(range(3), random.randint(1, 2))
    skew = random.choice([0, 1, 100])
    own = random.random() < 0.5
    windows = [
        (rows[a]["time_ns"], inf if b is None else rows[b]["time_ns"] + skew) for a, b in events
    ]

    class Automaton(Specification):
        at: int = -1

        def initial(self):
            return [self.but(at=at) for at in starts]

        @action("step")
        def step(self, event):
            return [self.but(at=new) for old, new in steps[event.number] if old == self.at]

        if silent:
            drift = hidden(lambda self: [self.but(at=new) for old, new in silent if old == self.at])

    if own:
        windows = [
            (start - random.randint(0, 4), end + random.randint(0, 4)) for start, end in windows
        ]
        Automaton.window = lambda self, event: windows[event.number]
    pairs = permutations(range(len(events)), 2)
    before = [
        (a, b)
        for a, b in pairs
        if events[a][1] in past[events[b][0]] or windows[a][1] < windows[b][0]
    ]
    certain = {number for number, (_, last) in enumerate(events) if last is not None}
    prefixes = list(explained(starts, silent, steps, before))
    longest = max(len(certain & set(order)) for order, _ in prefixes)

    builder = TraceBuilder()
    for row in rows:
        builder.add(row)
    found = judge(Automaton, builder.build(), skew=f"{skew}ns")
    assert found.verdict == ("holds" if longest == len(certain) else "violated"), found.reasons
    for violation in found.violations:
        possible = {}
        for order, states in prefixes:
            if len(certain & set(order)) == longest:
                possible.setdefault(frozenset(order), set()).update(states)
        assert violation.facts["explained"] == longest
        assert {int(state["at"]) for state in violation.facts["states"]} in possible.values()
