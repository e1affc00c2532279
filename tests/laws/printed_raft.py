"""A small Raft that prints its steps, with the habits and the bugs of course projects.

Every habit is correct Raft. `LINES` has each line's text, which is also its template.
"""

import random
import re
from dataclasses import dataclass, field

LINES = {
    "boot": ("is up", "restart"),
    "reboot": ("recovered its state", "restart"),
    "crash": ("was killed", "crash"),
    "cut": ("unplugged by the tester", "disconnect"),
    "joined": ("is back on the network", "reconnect"),
    "stands": ("runs for office {term}", "candidate"),
    "wins": ("won office {term}", "leader"),
    "yields": ("yields to a request of {term}", "follower"),
    "retires": ("retires after a reply of {term}", "follower"),
    "saves": ("saves ballot {candidate} of {term}", "vote"),
    "asks": ("canvasses {peer} for {term} with {last_index}/{last_term}", "request-vote"),
    "backs": ("backs {peer} for {term}", "grant-vote"),
    "snubs": ("snubs {peer} in {term} as {reason}", "deny-vote"),
    "takes": ("takes order {command} as #{index}", "propose"),
    "no-op": ("opens {term} with a blank at #{index}", "propose"),
    "ships": ("ships {entries} to {peer} in {term} behind {prev_index}", "send-entries"),
    "agrees": ("agrees with {peer} behind {prev_index}", "accept-entries"),
    "objects": ("objects to {peer} as {reason}", "reject-entries"),
    "copies": ("copies {command} of {term} to #{index}", "entry"),
    "overwrites": ("overwrites #{index} by one of {term}", "entry"),
    "drops": ("drops #{index} and the rest", "truncate"),
    "backs-up": ("keeps only {last_index} in {term}", "truncate"),
    "counts": ("counts a majority on #{index}", "commit"),
    "learns": ("hears that #{index} is safe", "commit"),
    "runs": ("executes {command} from #{index}", "apply"),
    "packs": ("packs up to #{index} of {last_term}", "compact"),
    "unpacks": ("loads an image up to #{index}", "install"),
}
HABITS = ("no-op", "snapshots", "backs-up", "overwrites", "reprints", "rewrites", "commits-singly")
BUGS = {
    "forgets-vote": "raft.one-vote-per-term",
    "votes-blindly": "raft.vote-up-to-date",
    "counts-old-entries": "raft.commit-current-term",
    "cuts-blindly": "raft.truncate-on-conflict",
}


def templates(names=LINES):
    return [f"<{{process}}> {LINES[name][0]} => {LINES[name][1]}?" for name in names]


def by_server(lines):
    """Returns the lines of each server's own file."""
    files = {}
    for line in lines:
        files.setdefault(re.search("<(.*?)>", line)[1], []).append(line)
    return files


@dataclass
class Server:
    name: str
    term: int = 0
    vote: str = "-1"
    role: str = "follower"
    log: list = field(default_factory=lambda: [(0, "")])
    commit: int = 0
    packed: int = 0
    votes: dict = field(default_factory=dict)
    backers: set = field(default_factory=set)
    next: dict = field(default_factory=dict)
    match: dict = field(default_factory=dict)

    @property
    def last(self):
        return len(self.log) - 1


class Cluster:
    """Runs random steps. `bites` counts how often the bug changed what a server did."""

    def __init__(self, seed, size=3, habits=(), bug="", steps=400, timed=True):
        self.random = random.Random(seed)
        self.habits = habits
        self.bug = bug
        self.timed = timed
        self.servers = [Server(f"n{number}") for number in range(size)]
        self.lines = []
        self.in_flight = []
        self.isolated = None
        self.bites = 0
        self.step = 0
        for server in self.servers:
            self.say(server, "boot")
        for step in range(steps):
            self.step = step
            self.take_step()

    def say(self, server, name, **values):
        seconds, hundredths = divmod(self.step, 100)
        time = f"08:{seconds // 60:02}:{seconds % 60:02}.{hundredths:02}0 " * self.timed
        text = LINES[name][0].format(**{"term": server.term, **values})
        self.lines.append(f"{time}<{server.name}> {text}")

    def take_step(self):
        server = self.random.choice(self.servers)
        has_leader = any(one.role == "leader" and one is not self.isolated for one in self.servers)
        dice = self.random.random()
        if dice < 0.03:
            self.rewire(server)
        elif dice < 0.05:
            self.reboot(server)
        elif dice < (0.06 if has_leader else 0.18) and server.role != "leader":
            self.stand(server)
        elif dice < 0.65 and self.in_flight:
            self.deliver()
        elif server.role == "leader":
            if self.random.random() < 0.5:
                self.append(server, "takes", f"c{self.step}")
            self.replicate(server)

    def rewire(self, server):
        if self.isolated:
            self.say(self.isolated, "joined")
            self.isolated = None
        else:
            self.isolated = server
            self.say(server, "cut")

    def reboot(self, server):
        self.say(server, "crash")
        server.role = "follower"
        server.commit = server.packed
        if self.bug == "forgets-vote":
            server.vote = "-1"
        self.say(server, "reboot")

    def send(self, sender, receiver, handler, *arguments):
        if self.isolated not in (sender, receiver):
            self.in_flight.append((handler, receiver, sender, sender.term, arguments))

    def deliver(self):
        message = self.in_flight.pop(self.random.randrange(len(self.in_flight)))
        handler, server, peer, term, arguments = message
        if term > server.term:
            server.term = term
            server.vote = "-1"
            server.role = "follower"
            self.say(server, "retires" if handler in (self.on_vote, self.on_reply) else "yields")
            self.say(server, "saves", candidate=server.vote)
        handler(server, peer, term, *arguments)

    def peers(self, server):
        return [peer for peer in self.servers if peer is not server]

    # Elections

    def stand(self, server):
        server.term += 1
        server.role = "candidate"
        server.vote = server.votes[server.term] = server.name
        server.backers = {server.name}
        self.say(server, "stands")
        last_term = server.log[-1][0]
        for peer in self.peers(server):
            self.say(server, "asks", peer=peer.name, last_index=server.last, last_term=last_term)
            self.send(server, peer, self.on_request, (last_term, server.last))

    def on_request(self, server, peer, term, end):
        is_outdated = end < (server.log[-1][0], server.last)
        is_free = term == server.term and server.vote in ("-1", peer.name)
        grants = is_free and (not is_outdated or self.bug == "votes-blindly")
        if grants:
            first_vote = server.votes.setdefault(term, peer.name)
            self.bites += is_outdated or first_vote != peer.name
            server.vote = peer.name
            self.say(server, "backs", peer=peer.name)
            self.say(server, "saves", candidate=peer.name)
        else:
            self.say(server, "snubs", peer=peer.name, reason="outdated" if is_free else "late")
        self.send(server, peer, self.on_vote, grants)

    def on_vote(self, server, peer, term, is_granted):
        if not is_granted or (server.role, server.term) != ("candidate", term):
            return
        server.backers.add(peer.name)
        if 2 * len(server.backers) > len(self.servers):
            server.role = "leader"
            server.next = {one.name: server.last + 1 for one in self.peers(server)}
            server.match = dict.fromkeys(server.next, 0)
            self.say(server, "wins")
            if "no-op" in self.habits:
                self.append(server, "no-op", "blank")

    # Replication

    def append(self, server, line, command):
        server.log.append((server.term, command))
        self.say(server, line, index=server.last, command=command)

    def replicate(self, server):
        for peer in self.peers(server):
            previous = server.next[peer.name] - 1
            if previous < server.packed:
                self.send(server, peer, self.on_snapshot, server.log[: server.packed + 1])
                continue
            entries = server.log[previous + 1 : previous + 4]
            self.say(server, "ships", peer=peer.name, prev_index=previous, entries=len(entries))
            check = (previous, server.log[previous][0])
            self.send(server, peer, self.on_entries, *check, entries, server.commit)

    def on_entries(self, server, peer, term, previous, previous_term, entries, commit):
        is_current = term == server.term
        conflicts = previous <= server.last and server.log[previous][0] != previous_term
        if not is_current or previous > server.last or conflicts:
            if is_current and conflicts and "backs-up" in self.habits:
                del server.log[previous:]
                self.say(server, "backs-up", last_index=server.last)
            self.say(server, "objects", peer=peer.name, reason="apart" if is_current else "late")
            self.send(server, peer, self.on_reply, term, False, min(server.commit, previous))
            return
        server.role = "follower"
        self.say(server, "agrees", peer=peer.name, prev_index=previous)
        end = previous + len(entries)
        if "rewrites" in self.habits and previous < server.last <= end:
            self.drop(server, previous + 1)
        for index, entry in enumerate(entries, previous + 1):
            self.store(server, index, entry)
        if self.bug == "cuts-blindly" and server.last > end:
            self.bites += server.log[end + 1][0] == term
            self.drop(server, end + 1)
        self.commit(server, "learns", min(commit, end))
        self.send(server, peer, self.on_reply, term, True, end)

    def drop(self, server, index):
        del server.log[index:]
        self.say(server, "drops", index=index)

    def store(self, server, index, entry):
        term, command = entry
        if index <= server.last and server.log[index][0] == term:
            if "reprints" in self.habits:
                self.say(server, "copies", index=index, term=term, command=command)
            return
        if index <= server.last and "overwrites" not in self.habits:
            self.drop(server, index)
        line = "copies" if index > server.last else "overwrites"
        server.log[index:] = [entry]
        self.say(server, line, index=index, term=term, command=command)

    def on_snapshot(self, server, peer, term, image):
        index = len(image) - 1
        if term == server.term and index > server.commit:
            if server.log[: index + 1] != image:
                server.log = list(image)
            server.commit = server.packed = index
            self.say(server, "unpacks", index=index)
        self.send(server, peer, self.on_reply, term, term == server.term, index)

    def on_reply(self, server, peer, _, term, is_accepted, index):
        if (server.role, server.term) != ("leader", term):
            return
        server.next[peer.name] = min(index, server.last) + 1
        if not is_accepted:
            return
        server.match[peer.name] = max(server.match[peer.name], index)
        safe = sorted([server.last, *server.match.values()])[(len(self.servers) - 1) // 2]
        is_old = server.log[safe][0] < term
        if not is_old or self.bug == "counts-old-entries":
            self.bites += is_old and safe > server.commit
            self.commit(server, "counts", safe)

    def commit(self, server, line, until):
        indexes = range(server.commit + 1, until + 1)
        for index in indexes if "commits-singly" in self.habits else indexes[-1:]:
            server.commit = index
            self.say(server, line, index=index)
        for index in indexes:
            self.say(server, "runs", index=index, command=server.log[index][1])
        if "snapshots" in self.habits and server.commit > server.packed + 2:
            server.packed = server.commit
            self.say(server, "packs", index=server.packed, last_term=server.log[server.packed][0])
