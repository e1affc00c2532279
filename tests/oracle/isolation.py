"""Isolation levels by their definitions: every set of committed transactions, every order, every
snapshot.

Strong levels: Crooks et al. 2017; Cerone et al. 2015. Weak levels: the axioms of Biswas & Enea
2019, Figure 2.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import permutations, product
from typing import Any

Step = tuple[str, Any, Any]
State = dict[str, Any]
WEAK = ("read-committed", "read-atomic", "causal")


@dataclass(frozen=True, eq=False)
class Txn:
    client: str
    start: int
    end: int
    outcome: str
    steps: list[Step]

    @property
    def written(self) -> set[Any]:
        """What it conflicts on; of a set: single elements."""
        return {
            (k, v) if f in ("add", "remove") else k
            for f, k, v in self.steps
            if f not in ("r", "scan")
        }


def scanned(state: State, query: dict[str, Any]) -> list[list[Any]]:
    return [
        [k, v]
        for k, v in sorted(state.items())
        if v is not None and k <= query["to"] and v >= query["min"]
    ]


def changed(state: State, f: str, key: Any, value: Any) -> State:
    if f in ("r", "scan"):
        return state
    old = state.get(key)
    new = {
        "append": lambda: [*(old or []), value],
        "increment": lambda: (old or 0) + value,
        "add": lambda: sorted({*(old or []), value}),
        "remove": lambda: sorted(set(old or []) - {value}),
        "cas": lambda: value[1],
    }.get(f, lambda: value)()
    return state | {key: new}


def after(state: State, txns: Sequence[Txn]) -> State:
    for step in (step for txn in txns for step in txn.steps):
        state = changed(state, *step)
    return state


def explains(state: State, txn: Txn, phantoms: bool = False) -> bool:
    """Whether a transaction that runs on this state gets its answers."""
    for f, key, value in txn.steps:
        if f in ("cas", "insert") and state.get(key) != (value[0] if f == "cas" else None):
            return False
        if f == "r" and txn.outcome == "ok" and (state.get(key) or None) != (value or None):
            return False
        if f == "scan" and txn.outcome == "ok":
            rows = [
                row if value and isinstance(value[0], list) else row[0]
                for row in scanned(state, key)
            ]
            if any(row not in rows for row in value) or not (phantoms or rows == value):
                return False
        state = changed(state, f, key, value)
    return True


def precedes(level: str, first: Txn, second: Txn) -> bool:
    """Whether the level demands that the second sees the first."""
    in_session = first.client == second.client and ("session" in level or level in WEAK)
    in_time = level in ("strict-serializable", "strong-snapshot")
    return first.outcome == "ok" and first.end < second.start and (in_session or in_time)


def fits(level: str, order: Sequence[Txn], place: int, snapshot: int) -> bool:
    """Whether a transaction may commit at its place, having seen so many of the first."""
    txn = order[place]
    return (
        not any(precedes(level, other, txn) for other in order[snapshot:])
        and not any(other.written & txn.written for other in order[snapshot:place])
        and explains(after({}, order[:snapshot]), txn, phantoms=level == "repeatable-read")
    )


def allows(level: str, order: Sequence[Txn]) -> bool:
    """Whether this is a commit order of the level. The weak ones know only r, w and append."""
    if level in WEAK:
        return _weak(level, order)
    return all(
        any(
            fits(level, order, place, seen)
            for seen in range(0 if "snapshot" in level else place, place + 1)
        )
        for place in range(len(order))
    )


def holds(level: str, history: Sequence[Txn]) -> bool:
    if level == "read-uncommitted":
        return _uncommitted(history)
    return any(allows(level, order) for order in _orders(history))


def _orders(history: Sequence[Txn]) -> Iterator[tuple[Txn, ...]]:
    for chosen in product(
        *({"ok": [[txn]], "fail": [[]], "info": [[], [txn]]}[txn.outcome] for txn in history)
    ):
        yield from permutations([txn for some in chosen for txn in some])


def _uncommitted(history: Sequence[Txn]) -> bool:
    """Reads return what anybody wrote; without what was aborted, lists are prefixes of what one
    order makes.
    """
    aborted = [step for txn in history if txn.outcome == "fail" for step in txn.steps]
    lists = []
    for txn in (txn for txn in history if txn.outcome == "ok"):
        for at, (f, key, value) in enumerate(txn.steps):
            known = txn.steps[:at] + [
                step for other in history if other is not txn for step in other.steps
            ]
            if f == "r" and isinstance(value, list):
                lists.append(
                    (key, [element for element in value if ("append", key, element) not in aborted])
                )
            wanted = (
                [("append", key, e) for e in value]
                if isinstance(value, list)
                else [("w", key, value)]
            )
            if f == "r" and value and any(step not in known for step in wanted):
                return False
    finals = (after({}, order) for order in _orders(history))
    return any(
        all((final.get(key) or [])[: len(read)] == read for key, read in lists) for final in finals
    )


def _weak(level: str, order: Sequence[Txn]) -> bool:
    places = range(len(order))
    if any(precedes(level, order[late], order[early]) for late in places for early in range(late)):
        return False
    reads = [
        (t, at)
        for t in places
        if order[t].outcome == "ok"
        for at, s in enumerate(order[t].steps)
        if s[0] == "r"
    ]
    return any(
        _axiom(level, order, dict(zip(reads, sources, strict=True)))
        for sources in product(*(_sources(order, *read) for read in reads))
    )


def _sources(order: Sequence[Txn], reader: int, at: int) -> list[int | None]:
    """Whose version a read may have seen; -1: the initial one; None: its own."""
    txn = order[reader]
    key = order[reader].steps[at][1]
    own = [step for step in txn.steps[:at] if step[0] != "r" and step[1] == key]
    alone = Txn("", 0, 0, "ok", [*own, txn.steps[at]])
    if own and own[-1][0] == "w":
        return [None] * explains({}, alone)
    writers = [-1, *(t for t in range(reader) if key in order[t].written)]
    writers = writers[-1:] if own else writers  # an append goes to the latest version
    return [t for t in writers if explains(after({}, order[: t + 1]), alone)]


def _axiom(level: str, order: Sequence[Txn], sources: dict[tuple[int, int], int | None]) -> bool:
    """No read returns an older version than one of a transaction that its own has seen."""

    def read_from(reader: int, before: int = 99) -> set[int]:
        seen = set()
        for (t, at), source in sources.items():
            if t == reader and at < before and source is not None:
                _, key, value = order[t].steps[at]
                first = 0 if isinstance(value, list) else max(source, 0)
                seen |= {
                    writer for writer in range(first, source + 1) if key in order[writer].written
                }
        return seen

    def directly(reader: int) -> set[int]:
        return read_from(reader) | {
            t for t in range(reader) if precedes(level, order[t], order[reader])
        }

    def causally(reader: int) -> set[int]:
        return directly(reader).union(*map(causally, directly(reader)))

    for (reader, at), source in sources.items():
        if level == WEAK[0]:
            seen = read_from(reader, at)
        elif level == WEAK[1]:
            seen = directly(reader)
        else:
            seen = causally(reader)
        if source is not None and any(
            t > source and order[reader].steps[at][1] in order[t].written for t in seen
        ):
            return False
    return True
