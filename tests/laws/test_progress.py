"""A printed Raft is called stuck only if its servers' real state shows work that is still owed."""

import random

import pytest

import tracekit
from tests.laws.printed_raft import HABITS, LINES, Cluster, by_server, templates

HANGS = {"no-votes": "election", "no-commit": "commit", "deaf": "catch-up", "no-apply": "apply"}


class Settling(Cluster):
    """Goes through some random faults, repairs them, and then works in rounds of 100 ms."""

    def __init__(self, seed, steps, hang=""):
        self.hang = ""
        self.unapplied = 0
        habits = random.Random(seed).sample(HABITS, 2)
        super().__init__(seed, 3 + seed % 3, habits, steps=steps, timed=seed % 2)
        if self.isolated:
            self.rewire(None)
        self.run_rounds(20, busy=15)
        self.victim = next(one for one in self.servers if one.role != "leader")
        self.hang = hang
        if hang:
            self.habits = ()
        if hang == "no-votes":
            self.stand(self.victim)
        self.run_rounds(120 if hang else 40, busy=5)

    def run_rounds(self, rounds, busy):
        for number in range(rounds):
            self.step += 10
            leaders = [one for one in self.servers if one.role == "leader"]
            for leader in leaders:
                if number < busy:
                    self.append(leader, "takes", f"c{self.step}")
                self.replicate(leader)
            if not leaders:
                self.stand(max(self.servers, key=lambda one: (one.log[-1][0], one.last)))
            while self.in_flight:
                self.deliver()

    def say(self, server, name, **values):
        if (self.hang, name) == ("no-apply", "runs") and server is self.victim:
            self.unapplied += 1
        else:
            super().say(server, name, **values)

    def on_vote(self, *arguments):
        if self.hang != "no-votes":
            super().on_vote(*arguments)

    def commit(self, *arguments):
        if self.hang != "no-commit":
            super().commit(*arguments)

    def on_entries(self, server, peer, *arguments):
        if self.hang == "deaf" and server is self.victim:
            self.say(server, "objects", peer=peer.name, reason="apart")
        else:
            super().on_entries(server, peer, *arguments)

    def find_owed_work(self):
        """The oracle, which looks at the servers and not at their lines."""
        leaders = [one for one in self.servers if one.role == "leader"]
        if not leaders:
            return "election"
        if leaders[0].commit < leaders[0].last:
            return "commit"
        if any(one.commit < leaders[0].commit for one in self.servers):
            return "catch-up"
        return "apply" if self.unapplied else None


def find_stall(folder, files, names=LINES):
    for name, lines in files.items():
        (folder / f"{name}.log").write_text("\n".join(lines) + "\n")
    paths = [folder / f"{name}.log" for name in files]
    return tracekit.analyze(paths, lines=templates(names), checks="raft.election-safety").stall


@pytest.mark.sweep(slow=8)
@pytest.mark.parametrize("seed", range(60))
def test_the_stall_is_the_work_that_the_servers_owe(seed, tmp_path):
    hang = ["", *HANGS][seed % 5]
    cluster = Settling(seed, 150, hang)
    assert cluster.find_owed_work() == HANGS.get(hang)
    stall = find_stall(tmp_path, {"all": cluster.lines})
    assert (stall and stall.kind) == cluster.find_owed_work()
    assert not hang or stall.is_stuck
    if hang in ("deaf", "no-apply"):
        assert stall.waiting == (cluster.victim.name,)


@pytest.mark.sweep(slow=8)
@pytest.mark.parametrize("seed", range(60))
def test_cutting_the_logs_of_a_run_without_faults_never_makes_it_stuck(seed, tmp_path):
    chance = random.Random(seed)
    lines = Settling(seed, 0).lines
    files = by_server(lines) if seed % 4 < 2 else {"all": lines}
    cut = {name: own[: chance.randrange(12, len(own))] for name, own in files.items()}
    stall = find_stall(tmp_path, cut)
    assert stall is None or not stall.is_stuck


@pytest.mark.sweep(quick=1, slow=8)
@pytest.mark.parametrize("seed", range(60))
def test_no_choice_of_templates_makes_a_recovered_run_stuck(seed, tmp_path):
    names = random.Random(seed).sample(list(LINES), 14)
    stall = find_stall(tmp_path, {"all": Settling(seed, 150).lines}, names)
    assert stall is None or not stall.is_stuck
