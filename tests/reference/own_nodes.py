"""Protocols as a user would write them, each correct and with a bug."""

from dataclasses import dataclass
from typing import NamedTuple

from reference_impls.own import Bank, ChandyLamport, Node, Raft


class Candidate(NamedTuple):
    name: str


class Election(Node):
    """Everyone tells everyone its name, and the highest wins."""

    claims = "consensus.agreement"
    missing = 0

    def __init__(self):
        self.heard = {self.name}

    def on_start(self):
        for other in self.others:
            self.send(other, Candidate(self.name))

    def on_message(self, sender, message):
        self.heard.add(message.name)
        if len(self.heard) == len(self.nodes) - self.missing:
            self.record("consensus.decide", value=max(self.heard))


class HastyElection(Election):
    missing = 1


class Central(Node):
    claims = "strong", "causal", "eventual"
    tolerates = "crash", "loss"

    def on_start(self):
        self.data = self.stable.get("data", {})

    def on_request(self, request):
        self.send("n1", request)

    def on_message(self, sender, request):
        if request.f == "write":
            self.data[request.key] = request.value
            self.persist(data=self.data)
        self.reply(request, self.data.get(request.key))


class Forgetful(Central):
    claims = "causal"
    tolerates = "crash"

    def persist(self, **values):
        pass


class Unreplicated(Node):
    """It would pass if the nodes shared the class's dictionary."""

    claims = "eventual"
    data = {}  # noqa: RUF012

    def on_request(self, request):
        if request.f == "write":
            self.data[request.key] = request.value
        self.reply(request, self.data.get(request.key))


@dataclass
class Marker:
    snapshot: int


class Markers(Bank):
    fifo = True

    def on_start(self):
        self.channels = {}

    def on_snapshot(self, snapshot):
        self.record_state(snapshot)
        self.channels[snapshot] = {other: [] for other in self.others}
        for other in self.others:
            self.send(other, Marker(snapshot))

    def on_message(self, sender, marker):
        if marker.snapshot not in self.channels:
            self.on_snapshot(marker.snapshot)
        self.record_channel(marker.snapshot, sender, self.channels[marker.snapshot].pop(sender))

    def on_transfer(self, sender, transfer):
        for channels in self.channels.values():
            channels.get(sender, []).append(transfer)


class OvertakenMarkers(Markers):
    fifo = False


class EmptyChannels(Markers):
    def on_transfer(self, sender, transfer):
        pass


class SameSnapshots(ChandyLamport):
    pass


class Unordered(ChandyLamport):
    fifo = False


class DropsOne(ChandyLamport):
    def in_flight(self, arrived):
        return arrived[1:]


class SkipsOne(ChandyLamport):
    def sends_marker_to(self, other):
        return other != "n2"


class SameRaft(Raft):
    pass


class VotesTwice(Raft):
    def may_vote_for(self, candidate):
        return True


class ComparesLengths(Raft):
    def is_up_to_date(self, message):
        return message.last_log_index >= self.log.last_index


class CommitsWithHalf(Raft):
    def replicas_needed(self, servers):
        return servers // 2


class CommitsAnyTerm(Raft):
    def may_commit(self, index):
        return True


class ForgetsVote(Raft):
    def persistent_state(self):
        return {"term": self.term}
