"""A seeded store of three servers. n1 is cut off and n2 is elected, but n1 goes on serving
reads.
"""

import random
from collections import defaultdict
from datetime import timedelta

from tests.analysis.causes.logs import START

SERVERS = ("n1", "n2", "n3")
WORDINGS = {
    "pairs": {
        "line": "{time} INFO [{who}] {text}",
        "apply": "applied key={key} value={value} msg={message}",
        "send": "replicate key={key} value={value} to={to} msg={message}",
        "cut": "network partition detected, cannot reach n2 and n3",
        "elected": "became leader for term 2",
        "healed": "partition healed",
    },
    "prose": {
        "line": "{time} INFO kv.server.{who}: {text}",
        "apply": "Applied {key} = {value} (message {message})",
        "send": "Sending {key} = {value} to {to} (message {message})",
        "cut": "Lost contact with n2",
        "elected": "Promoted to primary",
        "healed": "Connection to n2 restored",
    },
    "commits": {
        "line": "{time} - {who} - INFO - {text}",
        "apply": "committed key={key} value={value} msg={message}",
        "send": "forwarding key={key} value={value} peer={to} msg={message}",
        "cut": "peer n2 is unreachable",
        "elected": "won the election with 2 votes",
        "healed": "peer n2 is reachable again",
    },
}
CALLS = [
    "[{process}] PUT key={key} value={value} node={} status=200 took={} => write",
    "[{process}] GET key={key} value={value} node={} status=200 took={} => read",
]
"""With these as ``--line``, the servers' logs are only searched."""


class SplitStore:
    """Writes the logs. held: for each server, its data after each of its lines."""

    def __init__(self, folder, wording="pairs", seed=1, turns=40):
        self.words = WORDINGS[wording]
        self.lines = defaultdict(list)
        self.data = defaultdict(dict)
        self.held = defaultdict(list)
        self.ms = 0
        self.messages = 0
        self.run(random.Random(seed), turns)
        self.files = [folder / f"{name}.log" for name in sorted(self.lines)]
        for file in self.files:
            file.write_text("".join(self.lines[file.stem]))

    def run(self, chance, turns):
        connected = SERVERS
        for turn in range(turns):
            if turn == turns // 2:
                self.log("n1", "cut")
                self.log("n2", "elected")
                connected = SERVERS[1:]
            key = f"user:{turn % 2 + 1}"
            if turn < 2 or chance.random() < 0.5:
                self.write(key, 100 + turn, *connected)
            else:
                server = chance.choice(["n1", connected[0]])
                self.call(
                    "c2", f"GET key={key} value={self.data[server][key]} node={server}", self.ms + 1
                )
            self.ms += 10
        self.log("n1", "healed")

    def write(self, key, value, leader, *followers):
        start = self.ms
        for server in (leader, *followers):
            self.messages += 1
            if server != leader:
                self.log(leader, "send", key=key, value=value, to=server, message=self.messages)
            self.data[server][key] = value
            self.log(server, "apply", key=key, value=value, message=self.messages)
        self.call("c1", f"PUT key={key} value={value} node={leader}", start)

    def call(self, client, text, start):
        self.lines[client].append(
            f"{self.tick()} INFO [{client}] {text} status=200 took={self.ms - start}ms\n"
        )

    def log(self, server, what, **fields):
        line = self.words["line"].format(
            time=self.tick(), who=server, text=self.words[what].format(**fields)
        )
        self.lines[server].append(f"{line}\n")
        self.held[server].append(dict(self.data[server]))

    def tick(self):
        self.ms += 3
        return (START + timedelta(milliseconds=self.ms)).isoformat(" ", "milliseconds")
