"""A small Paxos that prints lines as a student's would, over a network that loses and reorders."""

import random
from collections import defaultdict

LINES = {
    "opens": "opens {ballot} => prepare?",
    "vows": "vows {ballot} to {peer} after {last_ballot} with {last_value} => promise?",
    "hears": "hears {peer} on {ballot} => promise? kind=receive",
    "offers": "offers {value} in {ballot} => send-accept?",
    "takes": "takes {value} under {ballot} => accept?",
    "knows": "knows {value} => learn?",
}
STYLES = ("{0}.{1}", "({0}, {1})", "<{0},{1}>", "{0}.n{1:02}", "{0}{1:02}")
BUGS = ("accepts anything", "ignores reports", "few promises", "few acceptances")


def templates(names, has_slots):
    start = "{process} slot {instance} " if has_slots else "{process} slot {} "
    return [start + LINES[name] for name in names]


class Council:
    """One run. `bites` counts the steps in which its lines show the bug."""

    def __init__(self, seed, size=3, slots=1, bug="", hides_own=False):
        self.draw = random.Random(seed)
        self.nodes = range(8, 8 + size)
        self.majority = size // 2 + 1
        self.bug = bug
        self.hides_own = hides_own
        self.style = self.draw.choice(STYLES)
        self.no_ballot = self.draw.choice(["None", "-1", "-1.-1", "0", "(0, 0)"])
        self.lines = []
        self.bites = 0
        for self.slot in range(slots):
            self.decide()

    def decide(self):
        self.promised = dict.fromkeys(self.nodes, (0, 0))
        self.accepted = {}
        self.promisers = defaultdict(set)
        self.voters = defaultdict(set)
        self.reports = defaultdict(list)
        self.acknowledged = defaultdict(int)
        self.network = []
        for number in (1, 2):
            for node in self.draw.sample(self.nodes, 2):
                self.propose((number, node))
                self.deliver(self.draw.randrange(5 * len(self.nodes)), loss=0.15)
        self.propose((3, self.draw.choice(self.nodes)))
        self.deliver(1000, loss=0)

    def deliver(self, steps, loss):
        while steps and self.network:
            steps -= 1
            handle, *message = self.network.pop(self.draw.randrange(len(self.network)))
            if self.draw.random() >= loss:
                handle(*message)

    def say(self, node, text, is_own=False):
        if not (is_own and self.hides_own):
            self.lines.append(f"n{node} slot {self.slot} {text}")

    def show(self, ballot):
        return self.style.format(*ballot) if ballot else self.no_ballot

    def propose(self, ballot):
        self.say(ballot[1], f"opens {self.show(ballot)}")
        self.network += [(self.on_prepare, node, ballot) for node in self.nodes]

    def on_prepare(self, node, ballot):
        if ballot < self.promised[node]:
            return
        self.promised[node] = ballot
        self.promisers[ballot].add(node)
        last, value = self.accepted.get(node, ((), None))
        text = f"vows {self.show(ballot)} to n{ballot[1]} after {self.show(last)} with {value}"
        self.say(node, text, node == ballot[1])
        self.network.append((self.on_promise, node, ballot, (last, value)))

    def on_promise(self, sender, ballot, report):
        self.say(ballot[1], f"hears n{sender} on {self.show(ballot)}", sender == ballot[1])
        self.reports[ballot].append(report)
        if len(self.reports[ballot]) != (1 if self.bug == "few promises" else self.majority):
            return
        _, value = max(self.reports[ballot])
        if value is None or self.bug == "ignores reports":
            value = f"v{self.slot}x{ballot[1]}"
        self.bites += len(self.promisers[ballot]) < self.majority
        self.bites += any(
            lower < ballot and other != value and len(voters) >= self.majority
            for (lower, other), voters in self.voters.items()
        )
        self.say(ballot[1], f"offers {value} in {self.show(ballot)}")
        self.network += [(self.on_accept, node, ballot, value) for node in self.nodes]

    def on_accept(self, node, ballot, value):
        if ballot < self.promised[node]:
            if self.bug != "accepts anything":
                return
            self.bites += node in self.promisers[self.promised[node]]
        self.promised[node] = max(ballot, self.promised[node])
        self.accepted[node] = ballot, value
        self.voters[ballot, value].add(node)
        self.say(node, f"takes {value} under {self.show(ballot)}", node == ballot[1])
        self.network.append((self.on_accepted, ballot, value))

    def on_accepted(self, ballot, value):
        self.acknowledged[ballot] += 1
        if self.acknowledged[ballot] == (1 if self.bug == "few acceptances" else self.majority):
            support = [len(voters) for (_, one), voters in self.voters.items() if one == value]
            self.bites += max(support) < self.majority
            self.say(ballot[1], f"knows {value}")
            self.network += [(self.say, node, f"knows {value}") for node in self.nodes]
