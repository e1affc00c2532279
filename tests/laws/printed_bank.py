"""A bank that takes Chandy-Lamport snapshots and prints what it does."""

import random
from collections import deque
from itertools import permutations

NAMES = ("ash", "elm", "oak")
LINES = {
    "saves": "{process} saves {value} for {snapshot} => record total=300",
    "marks": "{process} marks {peer} for {snapshot} => send-marker",
    "sees": "{process} sees the marker of {peer} for {snapshot} => receive-marker",
    "pays": "{process} pays {peer} {value} as {message} => send",
    "gets": "{process} gets {value} from {peer} as {message} => receive",
    "notes": "{process} notes {value} from {peer} for {snapshot} => in-flight?",
}
MONEY = {
    "whole": (lambda draw: draw.randint(1, 5), str),
    "cents": (lambda draw: draw.randint(100, 500) / 100, "{:.2f}".format),
    "noisy": (lambda draw: draw.randint(100, 500) / 100, repr),
    "floats": (lambda draw: draw.uniform(1, 5), repr),
    "rounded": (lambda draw: draw.uniform(1, 5), "{:.2f}".format),
    "six digits": (lambda draw: draw.uniform(1, 5), "{:g}".format),
}
"""How amounts are drawn, and how they are printed."""
BUGS = (
    "message-before-marker",
    "marker-before-recording",
    "recorded-late",
    "marker-overtook-message",
    "message-overtook-marker",
    "message-missing-in-channel",
    "phantom-message-in-channel",
    "total-not-conserved",
)


class Bank:
    """One run. Its bug strikes at most once, and `culprit` is then the process that shows it."""

    def __init__(self, seed, money="whole", bug=None):
        self.draw = random.Random(seed)
        self.choose, self.show = MONEY[money]
        self.bug = bug
        self.culprit = None
        self.lines = []
        self.balances = dict.fromkeys(NAMES, 100)
        self.channels = {ends: deque() for ends in permutations(NAMES, 2)}
        for snapshot in (1, 2, 3):
            self.snapshot = snapshot
            self.awaited = {}
            self.trade(8)
            self.record(self.draw.choice(NAMES))
            self.trade(12)
            while any(self.channels.values()):
                self.deliver(*self.draw.choice(list(self.channels)))

    def strikes(self, bug, process):
        if bug != self.bug or self.culprit:
            return False
        self.culprit = process
        return True

    def trade(self, steps):
        for _ in range(steps):
            step = self.draw.choice([self.pay, self.deliver])
            step(*self.draw.choice(list(self.channels)))

    def pay(self, p, q):
        amount = self.choose(self.draw)
        id = f"m{len(self.lines)}"
        self.balances[p] -= amount
        self.channels[p, q].append((amount, id))
        self.lines.append(f"{p} pays {q} {self.show(amount)} as {id}")

    def mark(self, p, q):
        self.channels[p, q].append(None)
        self.lines.append(f"{p} marks {q} for {self.snapshot}")

    def record(self, p):
        others = [q for q in NAMES if q != p]
        self.awaited[p] = set(others)
        if self.strikes("marker-before-recording", p):
            self.mark(p, others[-1])
            self.pay(p, others.pop())
        balance = self.balances[p] + 7 * self.strikes("total-not-conserved", p)
        self.lines.append(f"{p} saves {self.show(balance)} for {self.snapshot}")
        if self.strikes("message-before-marker", p):
            self.pay(p, others[0])
        for q in others:
            self.mark(p, q)

    def deliver(self, p, q):
        channel = self.channels[p, q]
        if not channel:
            return
        if len(channel) > 1 and None in (channel[0], channel[1]):
            swap = "marker-overtook-message" if channel[0] else "message-overtook-marker"
            if self.strikes(swap, q):
                channel[0], channel[1] = channel[1], channel[0]
        if message := channel.popleft():
            self.credit(p, q, *message)
            return
        self.lines.append(f"{q} sees the marker of {p} for {self.snapshot}")
        if q not in self.awaited:
            if channel and self.strikes("recorded-late", q):
                self.deliver(p, q)
            self.record(q)
        self.awaited[q].remove(p)

    def credit(self, p, q, amount, id):
        self.balances[q] += amount
        self.lines.append(f"{q} gets {self.show(amount)} from {p} as {id}")
        if p in self.awaited.get(q, ()):
            is_noted = not self.strikes("message-missing-in-channel", q)
        else:
            is_noted = q in self.awaited and self.strikes("phantom-message-in-channel", q)
        if is_noted:
            self.lines.append(f"{q} notes {self.show(amount)} from {p} for {self.snapshot}")
