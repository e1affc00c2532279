"""Correct logs of each family in many styles, each with a twin in whose text the family's bug is
planted.
"""

import json
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from functools import partial
from itertools import product
from random import Random
from typing import Any, NamedTuple

from tests.support.damages import Line

STARTS = (datetime(2026, 3, 4, 10, 0, 0), datetime(2025, 12, 31, 23, 59, 58, 500_000))


class Entry(NamedTuple):
    """What one line says, as a sentence and as fields. Both are templates for `values`."""

    ms: int
    who: str
    sentence: str
    values: dict[str, Any]


class Story(NamedTuple):
    """A correct run.

    actor: what its logs call a process.
    culprit, wrong: the entry that the bug changes, and the values that it then has.
    witnesses: the other entries that show the bug.
    """

    actor: str
    entries: list[Entry]
    culprit: int
    wrong: dict[str, Any]
    witnesses: tuple[int, ...]


def stale_read(random: Random) -> Story:
    pairs = "key={key} value={value} status={status} took={took}"
    put, get = random.choice(
        [
            (f"PUT {pairs}", f"GET {pairs}"),
            ("set {key} {value} ok ({took})", "get {key} -> {value} ({took})"),
        ]
    )
    entries = []
    for k in range(10):
        for offset, op, sentence in ((0, "put", put), (150, "get", get)):
            values = {"op": op, "key": "xy"[k % 2], "value": 100 + k, "status": 200}
            values["took"] = f"{random.randrange(10, 90) / 10}ms"
            entries.append(
                Entry(300 * k + offset + 20, f"worker-{random.randrange(3)}", sentence, values)
            )
    k = random.randrange(2, 10)
    return Story("client", entries, 2 * k + 1, {"value": 98 + k}, (2 * k, 2 * k - 4))


def two_leaders(random: Random) -> Story:
    sentence = random.choice(
        ["became {role} at term {term}", "transitioning to {role} state, term={term}"]
    )
    entries = []
    for term in range(1, 7):
        nodes = random.sample(["n1", "n2", "n3"], 3)
        for step, (who, role) in enumerate(
            zip([nodes[0], *nodes], ("candidate", "leader", "follower", "follower"), strict=True)
        ):
            entries.append(
                Entry(500 * term + 20 * step, who, sentence, {"role": role, "term": term})
            )
    k = 4 * random.randrange(6)
    return Story("node", entries, k + 2, {"role": "leader"}, (k + 1,))


def two_holders(random: Random) -> Story:
    sentence = random.choice(
        ["{event} lock {lock}", "lock {lock} {event}", "Lock {event}: name={lock}"]
    )
    entries = []
    for k in range(6):
        for lock, who, at in (
            ("orders", f"worker-{k % 3}", 0),
            ("billing", f"worker-{3 + k % 2}", 100),
        ):
            entries += [
                Entry(500 * k + at + held, who, sentence, {"event": event, "lock": lock})
                for held, event in ((0, "acquired"), (300, "released"))
            ]
    entries.sort()
    k = 4 * random.randrange(6)
    return Story("worker", entries, k + 1, {"lock": "orders"}, (k, k + 2))


def split_decision(random: Random) -> Story:
    sentence = random.choice(["{decision} transaction {txn}", "txn={txn} {decision}"])
    entries = []
    for k in range(7):
        values = {"txn": f"tx-{k}", "decision": "aborted" if k % 3 == 2 else "committed"}
        entries += [Entry(400 * k + 10 * n, f"db{n}", sentence, values) for n in range(3)]
    k = 3 * random.choice([0, 1, 3, 4, 6])
    return Story("node", entries, k + 1, {"decision": "aborted"}, (k, k + 2))


def other_command(random: Random) -> Story:
    entries = []
    for k in range(1, 8):
        values = {"event": "applied", "index": k, "cmd": f"op{k * 7}"}
        entries += [
            Entry(400 * k + 10 * n, f"n{n}", "{event} index={index} cmd={cmd}", values)
            for n in range(3)
        ]
    k = 3 * random.randrange(7)
    return Story("node", entries, k + 1, {"cmd": "op99"}, (k, k + 2))


def clock_goes_back(random: Random) -> Story:
    entries = []
    for k in range(10):
        sender = f"p{k % 3}"
        receiver = f"p{(k + 1) % 3}"
        for step, (who, event, way, peer) in enumerate(
            ((sender, "send", "to", receiver), (receiver, "recv", "from", sender))
        ):
            values = {"event": event, "msg_id": f"m{k}", "peer": peer, "lamport": 2 * k + step + 1}
            entries.append(
                Entry(
                    300 * k + 50 * step,
                    who,
                    "{event} {msg_id} " + way + " {peer} lamport={lamport}",
                    values,
                )
            )
    k = 2 * random.randrange(2, 10)
    return Story("node", entries, k + 1, {"lamport": k}, (k,))


def job_delivered_twice(random: Random) -> Story:
    entries = []
    for k in range(9):
        entries.append(
            Entry(300 * k, "api-1", "{op} job {job}", {"op": "enqueued", "job": f"j{k}"})
        )
        entries.append(
            Entry(
                300 * k + 100,
                f"worker-{k % 2}",
                "{op} job {job}",
                {"op": "dequeued", "job": f"j{k}"},
            )
        )
    k = 2 * random.randrange(1, 9)
    return Story("worker", entries, k + 1, {"job": f"j{k // 2 - 1}"}, (k - 2, k - 1))


STORIES = (
    stale_read,
    two_leaders,
    two_holders,
    split_decision,
    other_command,
    clock_goes_back,
    job_delivered_twice,
)


def _said(entry: Entry) -> str:
    return entry.sentence.format(**entry.values)


def _fields(time: datetime, actor: str, entry: Entry) -> dict[str, Any]:
    values = {"ts": f"{time.isoformat(timespec='milliseconds')}Z", actor: entry.who, **entry.values}
    return values | ({"event": f"lock_{values['event']}"} if "lock" in values else {})


STYLES: dict[str, Callable[[datetime, str, Entry], str]] = {
    "python": lambda t, _, e: (
        f"{t:%Y-%m-%d %H:%M:%S},{t.microsecond // 1000:03} INFO [{e.who}] {_said(e)}"
    ),
    "time-of-day": lambda t, _, e: f"{t:%H:%M:%S.%f} [{e.who}] {_said(e)}",
    "syslog": lambda t, _, e: f"{t:%b %e %H:%M:%S.%f} {e.who} store[812]: {_said(e)}",
    "logfmt": lambda t, actor, e: " ".join(
        f"{name}={value}" for name, value in _fields(t, actor, e).items()
    ),
    "csv": lambda t, actor, e: ",".join(map(str, _fields(t, actor, e).values())),
    "json-fields": lambda t, actor, e: json.dumps(_fields(t, actor, e)),
    "json-messages": lambda t, actor, e: json.dumps(
        {
            "time": (t - datetime(1970, 1, 1)) // timedelta(milliseconds=1),
            actor: e.who,
            "msg": _said(e),
        }
    ),
}


class Log(NamedTuple):
    """The lines of a correct log and of its faulty twin.

    Those that show the bug are spared from damage in both.
    """

    name: str
    correct: list[Line]
    faulty: list[Line]


def _line(entry: Entry, *, style: str, start: datetime, actor: str, spared: bool) -> Line:
    def shifted(ms: int) -> str:
        return STYLES[style](start + timedelta(milliseconds=entry.ms + ms), actor, entry)

    sort = next(
        str(entry.values[name])
        for name in ("op", "role", "event", "decision")
        if name in entry.values
    )
    return Line(shifted(0), entry.who, sort, spared, shifted)


def logs(seed: int) -> Iterator[Log]:
    """One log of each family in each style."""
    random = Random(seed)
    for tell, style in product(STORIES, STYLES):
        story = tell(random)
        start = random.choice(STARTS)
        write = partial(_line, style=style, start=start, actor=story.actor)
        culprit = story.entries[story.culprit]
        correct = [
            write(e, spared=k in (story.culprit, *story.witnesses))
            for k, e in enumerate(story.entries)
        ]
        faulty = list(correct)
        faulty[story.culprit] = write(
            culprit._replace(values=culprit.values | story.wrong), spared=True
        )
        header = (
            [Line(",".join(_fields(start, story.actor, culprit)), spared=True)]
            if style == "csv"
            else []
        )
        yield Log(f"{tell.__name__} as {style}", header + correct, header + faulty)
