"""Prints state lines from a script, such as ``0 term=1 vote=0 / 1 start / 1 apply index=1``.

Each step names a server, maybe an event, and the fields that change.
"""

from datetime import datetime, timedelta

from tests.inputs.read.descriptions.support import analyze

NEW = {"term": 0, "role": "follower", "vote": -1, "commit": 0, "snapshot": "0:0", "log": ""}
STARTS = "0 start / 1 start / 2 start"


class Printer:
    def __init__(self):
        self.lines = []
        self.states = {}
        self.counts = {}

    def print(self, server, event, fields):
        state = self.states.setdefault(server, NEW | {"life": 0})
        if event == "start":
            state |= {"role": "follower", "commit": 0, "life": len(self.lines)}
            self.counts[server] = 0
            fields = {"servers": 3} | fields
        state |= {
            name: fields[name] for name in fields.keys() & {*NEW, "saved", "voters", "outgoing"}
        }
        words = " ".join(f"{name}={value}" for name, value in (state | fields).items())
        time = datetime(2026, 5, 4) + timedelta(milliseconds=len(self.lines))
        self.lines.append(
            f"{time:%Y-%m-%dT%H:%M:%S.%f}Z tracekit-raft/1 {event} server={server} {words} "
            f"seq={self.counts[server]}"
        )
        self.counts[server] += 1


def split_by_server(lines, skew_ms=0):
    """Returns each server's lines. Each clock is ahead of the one before by `skew_ms`."""
    files = {}
    for line in lines:
        time, rest = line.split(" ", 1)
        server = int(rest.split()[2].removeprefix("server="))
        skewed = datetime.fromisoformat(time) + timedelta(milliseconds=server * skew_ms)
        files.setdefault(server, []).append(f"{skewed.isoformat()} {rest}\n")
    return ["".join(files[server]) for server in sorted(files)]


def write_files(folder, texts):
    paths = [folder / f"server-{number}.log" for number in range(len(texts))]
    for path, text in zip(paths, texts, strict=True):
        path.write_text(text)
    return paths


def print_script(script):
    printer = Printer()
    for step in script.split(" / "):
        server, *words = step.split()
        if server.isdigit():
            event = "state" if "=" in words[0] else words.pop(0)
            printer.print(server, event, dict(word.split("=") for word in words))
        else:
            printer.lines.append(step)
    return printer.lines


def check(script, options=""):
    return analyze("\n".join(print_script(script)), options=options)
