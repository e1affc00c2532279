"""A small Chord that stabilizes lazily and prints as a student's would, with bugs to plant."""

import random

SIZE = 256
LINES = {
    "joins": "{process} joins at {node} before {successor} => join",
    "leaves": "{process} says goodbye => leave?",
    "successor": "{process} points to {successor} => successor?",
    "predecessor": "{process} comes behind {predecessor} => predecessor?",
    "put": "{process} keeps hash {position} => store?",
    "handover": "{process} inherits hash {position} => store?",
    "lookup": "{process} resolves {position} as {owner} => lookup?",
}
BUGS = {
    "never-stabilizes": "dht.ring",
    "keeps-departed-predecessor": "dht.ring",
    "overshoots": "dht.lookup",
    "keeps-keys": "dht.placement",
}


def is_between(start, position, end):
    """Whether a position lies in (start, end]."""
    return (position - start - 1) % SIZE <= (end - start - 1) % SIZE


class Chord:
    def __init__(self, seed, bug="", by_name=False, timed=True):
        self.draw = random.Random(seed)
        self.bug = bug
        self.by_name = by_name
        self.timed = timed
        self.lines = []
        self.now = 0
        self.successor = {}
        self.predecessor = {}
        self.keys = {}
        positions = self.draw.sample(range(SIZE), self.draw.randrange(4, 8))
        self.names = {node: f"host{number}" for number, node in enumerate(positions)}

        for node in positions:
            self.join(node)
            for _ in range(self.draw.randrange(8)):
                self.draw.choice([self.stabilize, self.look_up, self.put])(self.any_node())
        self.settle()
        if bug != "never-stabilizes":
            self.leave(self.any_node())
            self.settle()
        self.now += 5000
        for _ in range(5):
            self.put(self.any_node())

    def any_node(self):
        return self.draw.choice(list(self.successor))

    def say(self, node, text):
        self.now += 7
        time = f"10:00:{self.now / 1000:06.3f} " if self.timed else ""
        self.lines.append((self.names[node], f"{time}{self.names[node]} {text}"))

    def spell(self, node):
        return self.names.get(node) if self.by_name else node

    def find(self, node, position):
        while not is_between(node, position, self.successor[node]):
            node = self.successor[node]
        return self.successor[node]

    def join(self, node):
        self.successor[node] = self.find(self.any_node(), node) if self.successor else node
        self.keys[node] = set()
        self.say(node, f"joins at {node} before {self.spell(self.successor[node])}")
        self.set_predecessor(node, None)

    def set_successor(self, node, other):
        self.successor[node] = other
        self.say(node, f"points to {self.spell(other)}")

    def set_predecessor(self, node, other):
        self.predecessor[node] = other
        self.say(node, f"comes behind {self.spell(other)}")

    def stabilize(self, node):
        closer = self.predecessor[self.successor[node]]
        is_new = closer in self.successor and closer != self.successor[node]
        adopts = is_new and self.bug != "never-stabilizes"
        if adopts and is_between(node, closer, self.successor[node]):
            self.set_successor(node, closer)
        following = self.successor[node]
        known = self.predecessor[following]
        if following != node and (known is None or is_between(known, node, following)):
            self.set_predecessor(following, node)
        if self.predecessor[following] == node and self.bug != "keeps-keys":
            foreign = {key for key in self.keys[following] if not is_between(node, key, following)}
            self.hand_over(foreign, following, node)

    def settle(self):
        for node in list(self.successor) * 20:
            self.stabilize(node)

    def hand_over(self, keys, giver, taker):
        for key in sorted(keys):
            self.keys[giver].remove(key)
            self.keys[taker].add(key)
            self.say(taker, f"inherits hash {key}")

    def leave(self, node):
        following = self.successor.pop(node)
        previous = self.predecessor[node]
        self.hand_over(self.keys[node], node, following)
        self.say(node, "says goodbye")
        self.say(previous, f"resolves {node} as {self.spell(node)}")
        self.set_successor(previous, following)
        if self.bug != "keeps-departed-predecessor":
            self.set_predecessor(following, previous)

    def look_up(self, node):
        position = self.draw.randrange(SIZE)
        owner = self.find(node, position)
        if self.bug == "overshoots":
            owner = self.successor[owner]
        self.say(node, f"resolves {position} as {self.spell(owner)}")
        return position, owner

    def put(self, node):
        position, owner = self.look_up(node)
        self.keys[owner].add(position)
        self.say(owner, f"keeps hash {position}")

    def count_misplaced(self):
        """The brute-force definition of `dht.placement`, from the printed lines."""
        words = [(host, text.split()) for host, text in self.lines]
        stored = {(host, int(own[-1])) for host, own in words if "hash" in own}
        members = {self.names[node]: node for node in self.successor}
        keys = {key for host, key in stored if host in members}
        owners = {
            (min(members, key=lambda host: (members[host] - key) % SIZE), key) for key in keys
        }
        return len(owners - stored)
