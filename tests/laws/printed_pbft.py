"""A small PBFT cluster that prints what it does, with optional bugs, and its true templates."""

from collections import defaultdict
from random import Random

ABOUT = "v={view} n={sequence} d={digest};"
PHASES = ("pre-prepare", "prepare", "commit")
LINES = {
    **{f"send-{phase}": f"tells {{peer}} its {phase} {ABOUT}" for phase in PHASES},
    **{f"receive-{phase}": f"got a {phase} from {{peer}} {ABOUT}" for phase in PHASES},
    "execute": f"runs {ABOUT}",
    "send-view-change": "tells {peer} its view-change v={view} ",
    "receive-view-change": "got a view-change from {peer} v={view} ",
    "send-new-view": "announces v={view} ",
    "enter-view": "enters v={view} ",
    "restart": "reboots",
}
FIELDS = ("peer", "view", "sequence", "digest")
HABITS = ("hears itself", "duplicates", "logs sends late", "changes views", "restarts")
BUGS = {
    "few prepares": "pbft.prepared-certificate",
    "few commits": "pbft.committed-certificate",
    "few view changes": "pbft.view-change",
    "runs again": "pbft.execution-order",
    "runs at once": "pbft.execution-order",
}


def templates(verbs, omits=lambda field: False):
    lines = []
    for verb in verbs:
        template = LINES[verb].strip()
        for field in FIELDS:
            if omits(field) and field not in verb:
                template = template.replace(f"{{{field}}}", "{}")
        lines.append(f"[{{process}}] {template} => {verb}?")
    return lines


class Cluster:
    def __init__(self, seed, size=4, habits=(), bug=""):
        self.draw = Random(seed)
        self.size = size
        self.habits = habits
        self.bug = bug
        self.lines = []
        self.late_lines = []
        self.network = []
        self.votes = defaultdict(set)
        self.executed = defaultdict(list)
        self.committed = defaultdict(set)
        self.view = 0

        self.propose(1, 2, 3)
        if "restarts" in habits:
            self.lines.append("[r2] reboots")
            for number in self.executed.pop(2):
                self.execute(2, number)
        if "changes views" in habits:
            self.view = 1
            for replica in range(size):
                self.broadcast(replica, "view-change", 0)
            self.deliver_all()
            self.propose(3)
        self.propose(4, 5, 6)

    def line(self, replica, text, number):
        return f"[r{replica}] {text} v={self.view} n={number} d=h{number};"

    def propose(self, *numbers):
        for number in numbers:
            self.broadcast(self.view, "pre-prepare", number)
        self.deliver_all()

    def broadcast(self, replica, phase, number):
        signers = self.votes[replica, phase, self.view, number]
        if replica in signers:
            return
        signers.add(replica)
        is_late = "logs sends late" in self.habits
        for peer in range(self.size):
            if peer != replica or "hears itself" in self.habits:
                line = self.line(replica, f"tells r{peer} its {phase}", number)
                (self.late_lines if is_late else self.lines).append(line)
                copies = self.draw.choice([1, 2]) if "duplicates" in self.habits else 1
                self.network += [(peer, replica, phase, number)] * copies

    def deliver_all(self):
        while self.network:
            self.lines += self.late_lines
            self.late_lines = []
            self.receive(*self.network.pop(self.draw.randrange(len(self.network))))

    def receive(self, replica, sender, phase, number):
        def has(phase, bug, less=0):
            needed = 1 if self.bug == bug else self.size * 2 // 3 + 1 - less
            return len(self.votes[replica, phase, self.view, number]) >= needed

        self.lines.append(self.line(replica, f"got a {phase} from r{sender}", number))
        self.votes[replica, phase, self.view, number].add(sender)
        if phase == "view-change" and has(phase, "few view changes"):
            self.lines.append(self.line(replica, "announces" if replica == 1 else "enters", 0))
        if not self.votes[replica, "pre-prepare", self.view, number]:
            return
        if replica != self.view:
            self.broadcast(replica, "prepare", number)
        if has("prepare", "few prepares", less=1):
            self.broadcast(replica, "commit", number)
            if has("commit", "few commits"):
                self.commit(replica, number)

    def commit(self, replica, number):
        self.committed[replica].add(number)
        executed = self.executed[replica]
        if self.bug == ("runs again" if number in executed else "runs at once"):
            self.execute(replica, number)
        while (following := max(executed, default=0) + 1) in self.committed[replica]:
            self.execute(replica, following)

    def execute(self, replica, number):
        self.executed[replica].append(number)
        self.lines.append(self.line(replica, "runs", number))
