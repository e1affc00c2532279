"""Raft with fixed members and without snapshots. Numbers are sections of Ongaro & Ousterhout 2014.

Of a log, it reads only the length and the last term. What the logs hold, and when a server hears of a term, is hidden.
"""

from tracekit.monitors import Specification, action, hidden, require


def last(log):
    """How up to date a log is (5.4.1)."""
    return (log[-1] if log else 0, len(log))


class Raft(Specification):
    """Elections, replication and commitment of Raft."""

    size: int = 0
    term: dict = {}  # server -> its current term
    log: dict = {}  # server -> the terms of its entries
    asked: dict = {}  # (term, candidate) -> how up to date its log was
    votes: dict = {}  # (term, voter) -> candidate
    leader: dict = {}  # term -> server
    sent: dict = {}  # term -> the log of its leader, of which any prefix may be in flight
    stored: dict = {}  # (term, server) -> how much of that log it has stored

    def recorded(self, event):
        last_term, last_index = last(self.log[event.process])
        return {"term": self.term[event.process], "last_term": last_term, "last_index": last_index}

    @action("raft.init")
    def start(self, event):
        server = event.process
        return self.but(size=len(event.voters), term=self.term | {server: 0}, log=self.log | {server: ()})

    @action("raft.restart")
    def restart(self, event):
        return self  # term, vote and log are on disk

    @hidden
    def hear_of_term(self):
        newest = max(self.term.values(), default=0)
        for server, term in self.term.items():
            if term < newest:
                yield self.but(term=self.term | {server: term + 1})

    @action("raft.become_candidate")
    def campaign(self, event):
        server, term = event.process, self.term[event.process] + 1
        return self.but(
            term=self.term | {server: term},
            asked=self.asked | {(term, server): last(self.log[server])},
            votes=self.votes | {(term, server): server},
        )

    @action("raft.request_vote_response", kind="send", message_reject=False)
    def vote(self, event):
        voter, candidate, term = event.process, event.peer, event.message_term
        require(self.term[voter] == term, f"{voter} voted outside its term")
        require((term, candidate) in self.asked, f"{voter} voted for {candidate}, which had not asked")
        earlier = self.votes.get((term, voter), candidate)
        require(earlier == candidate, f"{voter} voted for {earlier} and for {candidate} in term {term}")
        require(self.asked[term, candidate] >= last(self.log[voter]), f"{voter} voted for an older log than its own")
        return self.but(votes=self.votes | {(term, voter): candidate})

    @action("raft.become_leader")
    def lead(self, event):
        server, term = event.process, self.term[event.process]
        votes = sum(self.votes.get((term, voter)) == server for voter in self.term)
        require(2 * votes > self.size, f"{server} led term {term} with {votes} of {self.size} votes")
        return self.but(leader=self.leader | {term: server}).append(event)  # a no-op (8)

    @action("raft.client_request", last_index=...)
    def append(self, event):
        server, term = event.process, self.term[event.process]
        require(self.leader.get(term) == server, f"{server} appended an entry, but does not lead")
        log = (*self.log[server], term)
        return self.but(sent=self.sent | {term: log}).store(server, log)

    @action("raft.append_entries", kind="receive", last_index=...)
    def replicate(self, event):
        server, term = event.process, event.message_term
        require(self.term[server] == term, f"{server} took entries from the leader of another term")
        old, new = self.log[server], self.sent.get(term, ())[: event.last_index]
        require(new == old or new != old[: len(new)], f"{server} removed entries without a conflict")
        return self.store(server, new)

    @action("raft.commit")
    def commit(self, event):
        server, term, index = event.process, self.term[event.process], event.commit
        require(self.leader.get(term) == server, f"{server} counted copies, but does not lead")
        require(self.log[server][index - 1 : index] == (term,), f"{server} committed entry {index} of an older term")
        copies = sum(self.stored.get((term, other), 0) >= index for other in self.term)
        require(2 * copies > self.size, f"{server} committed entry {index} with {copies} of {self.size} copies")
        return self

    @action("raft.change_configuration", "raft.install_snapshot")
    def reconfigure_or_install(self, event):
        require(False, f"{event.name} is not part of this small Raft")

    def store(self, server, log):
        return self.but(log=self.log | {server: log}, stored=self.stored | {(self.term[server], server): len(log)})
