"""A Raft cluster that takes random steps, and prints its state lines in one of several styles."""

import random

import tracekit
from tests.checks.raft.machine import Machine
from tests.inputs.read.formats.raft_states.printing import Printer

STYLES = ("whole", "term first", "role first", "keeps leader", "truncates first")


class Printed(Machine):
    def __init__(self, style, prints_voters=False):
        self.style = style
        self.prints_voters = prints_voters
        self.printer = Printer()
        self.compacted = {}
        self.handler = ""
        super().__init__(3, sparse=False)

    def record(self, process, name, kind="internal", **fields):
        super().record(process, name, kind, **fields)
        snapshot = fields.get("raft.snapshot_index", 0)
        self.compacted[process.name] = max(self.compacted.get(process.name, 0), snapshot)
        self.handler = self.handler or name
        if name in ("raft.init", "raft.restart"):
            self.printer.print(process.name[1:], "start", self.state_of(process))

    def state_of(self, process):
        terms = [term for term, _ in process.log]
        compacted = self.compacted[process.name]
        vote = process.vote[1:] if process.vote else -1
        if self.style == "keeps leader" and self.handler == "raft.append_entries":
            leaders = [one for one in self.processes if one.role == "leader"]
            vote = next((one.name[1:] for one in leaders if one.term == process.term), vote)
        voters, outgoing = (",".join(name[1:] for name in names) for names in process.members)
        return ({"voters": voters, "outgoing": outgoing} if self.prints_voters else {}) | {
            "term": process.term,
            "role": process.role,
            "vote": vote,
            "commit": process.commit,
            "snapshot": f"{compacted}:{[0, *terms][compacted]}",
            "log": ",".join(map(str, terms[compacted:])),
        }

    def half_step(self, old, new):
        if self.style == "term first":
            return {"term": new["term"]}
        if self.style == "role first":
            return {"role": new["role"]}
        if self.style == "truncates first" and old["snapshot"] == new["snapshot"]:
            kept = old["log"].split(",")
            while kept != new["log"].split(",")[: len(kept)]:
                kept.pop()
            return new | {"log": ",".join(kept), "commit": old["commit"]}
        return {}

    def play(self, seed, path, actions=18, mistakes=0):
        draw = random.Random(seed)
        for _ in range(900):
            action = 0 if self.flying and draw.random() < 0.5 else draw.randrange(actions)
            self.handler = ""
            before = [
                (one.term, one.role, one.vote, one.commit, one.log[:]) for one in self.processes
            ]
            self.step(action, draw.randrange(3), draw.randrange(12), draw.random() < mistakes)
            for one, was in zip(self.processes, before, strict=True):
                has_changed = was != (one.term, one.role, one.vote, one.commit, one.log)
                if one.up and has_changed:
                    self.observe(one)
        path.write_text("\n".join(self.printer.lines) + "\n")
        return tracekit.analyze(path)

    def observe(self, process):
        old = self.printer.states[process.name[1:]]
        new = self.state_of(process)
        for change in (self.half_step(old, new), new):
            if old | change != old:
                self.printer.print(process.name[1:], "state", change | {"in": self.handler})
