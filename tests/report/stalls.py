"""A small log in which commits stop, and its description."""

from pathlib import Path

LINES = (
    "{process} stands in term {term} => candidate",
    "{process} leads term {term} => leader",
    "{process} takes entry {index} => propose",
    "{process} commits {index} => commit",
)
ERROR = "cannot write: the disk is full"
STOP_LINE = 23
"""The line of the first entry that is not committed, by default."""


def write_stuck_log(path: Path, commits: int = 10, retries: int = 60, opening: str = "") -> Path:
    lines = [*opening.splitlines(), "n1 stands in term 1", "n1 leads term 1"]
    for index in range(1, commits + 1):
        lines += [f"n1 takes entry {index}", f"n1 commits {index}"]
    for index in range(commits + 1, commits + retries + 1):
        lines += [f"n1 takes entry {index}", f"n1 {ERROR}"]
    stamped = (f"09:{k // 600:02}:{k % 600 / 10:06.3f} {line}\n" for k, line in enumerate(lines))
    path.write_text("".join(stamped), "utf-8")
    return path
