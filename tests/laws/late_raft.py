"""Long Raft runs in which a server does something late to old entries, terms or snapshots."""

from random import Random

from tests.checks.raft.events import Events
from tracekit.trace.run import Run

SERVERS = ("n1", "n2", "n3")
GRANTED = {"message_reject": False}


class LongRun(Events):
    """A healthy run that n1 leads. The seed decides what is recorded, and whether n3 falls behind.

    Attributes
    ----------
    log: the leader's entries.
    stored: how many entries each server has.
    """

    def __init__(self, seed, undecidable=(), **fixed):
        super().__init__(*SERVERS, run=Run(undecidable=undecidable))
        self.draw = draw = Random(seed)
        self.style = {
            "messages": draw.random() < 0.6,
            "applies": draw.random() < 0.4,
            "snapshots": draw.random() < 0.4,
            "n3_stops": draw.random() < 0.5,
            "configurations": draw.random() < 0.2,
        } | fixed
        self.term = 0
        self.log = []
        self.stored = dict.fromkeys(SERVERS, 0)
        self.lead("n2", "n3")
        self.replicate(4, "n2", "n3")
        self.lead("n2", "n3")
        self.replicate(2, "n2", "n3")
        self.followers = ("n2",) if self.style["n3_stops"] else ("n2", "n3")
        self.go_on(4)

    def go_on(self, terms):
        for _ in range(terms):
            self.lead(*self.followers)
            self.replicate(3, *self.followers)

    def deliver(self, sender, receiver, name, told=None, **state):
        """A message, or only its effect."""
        if self.style["messages"]:
            self.message(sender, receiver, name, told, **state)
        elif state:
            self(receiver, "state", **state)

    def lead(self, *voters):
        self.term += 1
        self.win("n1", self.term, *voters)

    def win(self, leader, term, *voters):
        self(leader, "become_candidate", term=term, role="candidate", vote=leader)
        for voter in voters:
            self.deliver(
                leader,
                voter,
                "request_vote",
                {"message_term": term},
                term=term,
                role="follower",
                vote=leader,
            )
            self.deliver(voter, leader, "request_vote_response", {"message_term": term, **GRANTED})
        self(leader, "become_leader", role="leader", **self._voters())

    def _voters(self):
        return (
            {"voters": list(SERVERS), "effective": "append"} if self.style["configurations"] else {}
        )

    def replicate(self, entries, *followers):
        for _ in range(entries):
            index = len(self.log) + 1
            self.log.append((self.term, f"c{index}"))
            change = {"log": self.log[-1:], "start": index}
            if self.style["configurations"] and index % 4 == 0:
                change["entry_configurations"] = [" ".join(SERVERS)]
            self("n1", "propose", **change)
            for follower in followers:
                self.deliver("n1", follower, "append_entries", **change, commit=index - 1)
                self.deliver(
                    follower, "n1", "append_entries_response", {"message_index": index, **GRANTED}
                )
            for server in ("n1", *followers):
                self.stored[server] = index
                self(server, "commit", commit=index)
                if self.style["applies"]:
                    self(
                        server,
                        "apply",
                        apply_index=index,
                        apply_term=self.term,
                        apply_digest=f"c{index}",
                    )
                if self.style["snapshots"] and index % 3 == 0:
                    self(server, "take_snapshot", **_snapshot(index, self.term, f"s{index}"))

    # Late events of n3. Each may be right or wrong.

    def old_index(self):
        return self.draw.choice([1, 2, 3, 5, 6, 7, 7, 9, 12, 13, 14, 16])

    def old_term(self):
        return self.draw.randint(1, self.term)

    def entry_at(self, index):
        term, command = self.log[index - 1]
        return self.draw.choice(
            [(term, command), (term, command), (term, "other"), (self.old_term(), "other")]
        )

    def restarts(self):
        self("n3", "crash")
        self("n3", "restart", commit=0)

    def rewrites(self):
        index = min(self.old_index(), self.stored["n3"] + 1)
        rest = self.log[index : index + self.draw.choice([0, 0, 2, 99])]
        self.deliver("n1", "n3", "append_entries", log=[self.entry_at(index), *rest], start=index)
        self.stored["n3"] = index + len(rest)

    def truncates(self):
        index = min(self.old_index(), self.stored["n3"] + 1)
        self("n3", "state", log=[], start=index)
        self.stored["n3"] = index - 1

    def catches_up(self):
        self.deliver(
            "n1",
            "n3",
            "append_entries",
            log=self.log[self.stored["n3"] :],
            start=self.stored["n3"] + 1,
        )
        self.stored["n3"] = len(self.log)

    def states_its_end(self):
        index = self.old_index()
        self("n3", "state", last_index=index, last_term=self.entry_at(index)[0])
        self.stored["n3"] = index

    def commits(self):
        self(
            "n3",
            "commit",
            commit=self.draw.choice([self.stored["n3"], min(self.old_index(), self.stored["n3"])]),
        )

    def applies(self):
        index = self.old_index()
        term, command = self.entry_at(index)
        self("n3", "apply", apply_index=index, apply_term=term, apply_digest=command)

    def _old_snapshot(self):
        index = self.old_index()
        return _snapshot(
            index, self.entry_at(index)[0], self.draw.choice([f"s{index}", f"s{index}", "other"])
        )

    def takes_a_snapshot(self):
        self("n3", "take_snapshot", **self._old_snapshot())

    def installs_a_snapshot(self):
        snapshot = self._old_snapshot()
        self.deliver("n1", "n3", "install_snapshot", **snapshot, commit=snapshot["snapshot_index"])
        self.stored["n3"] = max(self.stored["n3"], snapshot["snapshot_index"])

    def votes(self):
        self("n3", "state", term=self.old_term(), role="follower", vote=self.draw.choice(SERVERS))

    def responds(self):
        voter, candidate = self.draw.sample(SERVERS, 2)
        self.message(
            voter, candidate, "request_vote_response", {"message_term": self.old_term(), **GRANTED}
        )

    def responds_to_nobody(self):
        told = {"message": 10_000 + self.messages, "message_term": self.old_term(), **GRANTED}
        self("n3", "request_vote_response", "send", **told)
        self.go_on(1)
        self("n2", "request_vote_response", "receive", peer="n3", **told)

    def names_a_leader(self):
        self("n3", "learn_leader", term=self.old_term(), leader=self.draw.choice(["n1", "n2"]))

    def leads_an_old_term(self):
        self.win("n3", self.old_term())

    def leads_a_new_term(self):
        self.term += 1
        self.win("n3", self.term, "n2")

    def commits_as_leader(self):
        self.stored["n3"] += 1
        self(
            "n3", "propose", role="leader", log=[(self.old_term(), "own")], start=self.stored["n3"]
        )
        self("n3", "commit", commit=self.stored["n3"])

    def hears_an_old_message(self):
        self("n3", "append_entries", "receive", message=self.draw.choice([5, 9_999]), peer="n1")

    def waits(self):
        self.followers = ("n2",)
        self.go_on(self.draw.choice([1, 3]))


LATE = (
    "restarts", "rewrites", "truncates", "catches_up", "states_its_end", "commits", "applies", "takes_a_snapshot",
    "installs_a_snapshot", "votes", "responds", "responds_to_nobody", "names_a_leader", "leads_an_old_term",
    "leads_a_new_term", "commits_as_leader", "hears_an_old_message", "waits",
)  # fmt: skip


def _snapshot(index, term, digest):
    return {"snapshot_index": index, "snapshot_term": term, "snapshot_digest": digest}


def with_late_events(seed, undecidable=()):
    """A run that ends with up to four late events, and their names."""
    run = LongRun(seed, undecidable)
    names = [
        LATE[seed % len(LATE)],
        *run.draw.choices((*LATE, "commits", "waits"), k=run.draw.randint(0, 3)),
    ]
    for name in names:
        getattr(run, name)()
    return run.trace(), names
