"""Small seeded simulations of the textbook algorithms, each with bugs to choose from.

`textbook.py` prints them.
"""

import random
from collections import deque
from itertools import permutations
from types import SimpleNamespace

N = 3


class Network:
    """Three processes with FIFO channels and both kinds of logical clock."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.events = []
        self.sent = 0
        self.channels = {pair: deque() for pair in permutations(range(N), 2)}
        self.lamport = [0] * N
        self.vector = [[0] * N for _ in range(N)]

    def log(self, p, kind, merge=None, **fields):
        before = list(self.vector[p])
        was = self.lamport[p]
        if merge:
            self.lamport[p] = max(self.lamport[p], merge.lamport)
            self.vector[p] = list(map(max, self.vector[p], merge.vector, strict=True))
        self.lamport[p] += 1
        self.vector[p][p] += 1
        ms = 7 * len(self.events) + self.random.randrange(5)
        event = SimpleNamespace(
            **dict.fromkeys(("peer", "id", "send", "what", "amount", "balance")) | fields,
            p=p,
            kind=kind,
            lamport=self.lamport[p],
            vector=list(self.vector[p]),
            before=before,
            was=was,
            seq=self.vector[p][p],
            ms=ms,
        )
        self.events.append(event)
        return event

    def send(self, p, peer, **fields):
        self.sent += 1
        self.channels[p, peer].append(self.log(p, "send", peer=peer, id=self.sent, **fields))

    def receive(self, send, merge=True, **fields):
        shared = {
            "peer": send.p,
            "id": send.id,
            "send": send,
            "what": send.what,
            "amount": send.amount,
        }
        return self.log(send.peer, "receive", merge and send, **shared, **fields)

    def busy(self):
        return [pair for pair, queue in self.channels.items() if queue]


def clocks(seed, bug, fifo=True):
    """Random messages.

    With the bug, one receive ticks but does not merge, so it ends up behind its send.
    """
    net = Network(seed)
    pending = bool(bug)
    while len(net.events) < 30 or net.busy() or pending:
        p = net.random.randrange(N)
        dice = net.random.random()
        if net.busy() and (dice < 0.45 or (len(net.events) >= 30 and not pending)):
            queue = net.channels[net.random.choice(net.busy())]
            send = queue.popleft() if fifo else queue.pop()
            forgets = pending and len(net.events) > 10 and send.lamport > net.lamport[send.peer] + 1
            forgets = forgets and send.vector[send.p] > net.vector[send.peer][send.p]
            pending = pending and not forgets
            net.receive(send, merge=not forgets)
        elif dice < 0.8:
            net.send(p, net.random.choice([q for q in range(N) if q != p]))
        else:
            net.log(p, "local")
    return net.events


def bank(seed, bug):
    """Chandy-Lamport over transfers between accounts of 100.

    The bugs: a transfer `overtakes` a marker, a channel state `omits` a transfer, a state is
    recorded `wrong`.
    """
    for attempt in range(1000):
        events, planted, in_flight = _bank(seed * 1000 + attempt, bug)
        if in_flight and planted == bool(bug):
            return events
    raise AssertionError(bug)


def _bank(seed, bug):
    net = Network(seed)
    balance = [100] * N
    recorded = set()
    recording = {}
    planted = in_flight = False

    def record(p):
        nonlocal planted
        error = 7 * (bug == "wrong" and p == 1)
        planted |= bool(error)
        recorded.add(p)
        net.log(p, "record", balance=balance[p] + error)
        for q in sorted(set(range(N)) - {p}):
            recording[q, p] = []
            net.send(p, q, what="marker", balance=balance[p])

    for step in range(1000):
        if step == 9:
            record(0)
        elif net.busy() and (step > 24 or net.random.random() < 0.45):
            source, p = pair = net.random.choice(net.busy())
            queue = net.channels[pair]
            if (
                bug == "overtakes"
                and not planted
                and p not in recorded
                and len(queue) > 1
                and queue[0].what == "marker"
            ):
                queue[0], queue[1], planted = queue[1], queue[0], True
            send = queue.popleft()
            balance[p] += send.amount or 0
            net.receive(send, balance=balance[p])
            if send.what == "marker":
                if p not in recorded:
                    record(p)
                held = recording.pop(pair)
                in_flight |= bool(held)
                if bug == "omits" and held and not planted:
                    held = held[1:]
                    planted = True
                net.log(p, "channel", peer=source, held=held)
            elif pair in recording:
                recording[pair].append(send)
        elif step <= 24:
            p, q = net.random.sample(range(N), 2)
            amount = net.random.randint(1, 12)
            balance[p] -= amount
            net.send(p, q, what="transfer", amount=amount, balance=balance[p])
    return net.events, planted, in_flight


def store(seed, bug):
    """Reads and writes of three clients at three replicas.

    With the bug, one read returns an overwritten value.
    """
    dice = random.Random(seed)
    calls = []
    written = {"x": [], "y": []}
    pending = bool(bug)
    while len(calls) < 30 or pending:
        key = dice.choice("xy")
        ms = 20 * len(calls) + dice.randrange(5)
        writes = not written[key] or dice.random() < 0.4
        if writes:
            written[key].append(100 + len(calls))
        stale = pending and not writes and len(calls) > 12 and len(written[key]) > 1
        pending = pending and not stale
        calls.append(
            SimpleNamespace(
                p=dice.randrange(N),
                replica=dice.randrange(N),
                writes=writes,
                key=key,
                value=written[key][-1 - stale],
                ms=ms,
                took=dice.randint(2, 9),
                id=len(calls) + 1,
            )
        )
    return calls


def raft(seed, bug):
    """Four terms of Raft.

    The bugs: a second `leader` in a term, a second `vote`, another command to `apply`.
    """
    dice = random.Random(seed)
    events = []
    role = ["follower"] * N
    index = 0

    def log(p, kind, **fields):
        role[p] = kind if kind in ("follower", "candidate", "leader") else role[p]
        fields = {"peer": None, "index": None, "command": None} | fields
        events.append(
            SimpleNamespace(p=p, kind=kind, term=term, role=role[p], ms=40 * len(events), **fields)
        )

    for term in range(1, 5):
        winner, voter, third = dice.sample(range(N), N)
        splits = term == 3 and bug in ("leader", "vote")
        log(winner, "candidate")
        log(third, "candidate" if splits else "follower")
        log(voter, "follower")
        log(voter, "vote", peer=winner)
        if splits and bug == "vote":
            log(voter, "vote", peer=third)
        log(winner, "leader")
        if splits:
            log(third, "leader" if bug == "leader" else "follower")
        log(winner, "heartbeat", peer=voter)
        log(voter, "follows", peer=winner)
        for _ in range(2):
            index += 1
            command = f"x={dice.randrange(100)}"
            log(winner, "commit", index=index)
            for p in (winner, voter, third):
                differs = bug == "apply" and index == 5 and p == third
                log(p, "apply", index=index, command="x=777" if differs else command)
    return events
