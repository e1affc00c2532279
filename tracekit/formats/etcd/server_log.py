"""The lines that the Raft library wrote to an etcd server's log. One scan finds them, and no other line is parsed."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from tracekit.base.immutable import immutable
from tracekit.errors import TracekitError
from tracekit.formats.accounting import Ledger
from tracekit.formats.text import Clues, Rejects, first_line, read_bytes
from tracekit.formats.times import iso_time, scale
from tracekit.trace.accounts import Account
from tracekit.trace.trace import TORN, SetAsides

ID, NUMBER = "[0-9a-f]{1,16}", "[0-9]{1,18}"
ABOUT_RAFT = re.compile(
    rf'"msg": ?"(?:newRaft )?({ID}) ((?:became |switched to |received MsgVoteResp |\[peers: |\[logterm: )[^"\n]*)("?)'
    .encode()
)  # fmt: skip
SENTENCES = {
    "start": r"\[peers: [^ ]* term: <term>, commit: <commit>, applied: \d+, "
    r"lastindex: <last_index>, lastterm: <last_term>\]",
    "follower": "became follower at term <term>",
    "pre-candidate": "became pre-candidate at term <term>",
    "candidate": "became candidate at term <term>",
    "leader": "became leader at term <term>",
    "asks": r"\[logterm: <last_term>, index: <last_index>\] sent MsgVote request to @ at term <term>",
    **{
        what: rf"\[logterm: <last_term>, index: <last_index>, vote: \w+\] {verb} @ "
        r"\[logterm: <peer_term>, index: <peer_index>\] at term <term>"
        for what, verb in (("grants", "cast MsgVote for"), ("refuses", "rejected MsgVote from"))
    },
    "granted": "received MsgVoteResp from @ at term <term>",
    "refused": "received MsgVoteResp rejection from @ at term <term>",
    "configuration": r"switched to configuration voters=(?P<voters>(?:(?:&&)?\((?:\d{1,20}\b ?)*\)){1,2})(?: .*)?",
    "": r"\[[^]]*\] (?:\w+ MsgPreVote|ignored|rejected MsgApp) .*",
}
"""The text after the member's id, by meaning. ``<name>`` stands for a number, and ``@`` for the id of a peer."""
PATTERNS = {
    what: re.compile(re.sub(r"(?<!P)<(\w+)>", rf"(?P<\1>{NUMBER})", sentence).replace("@", f"(?P<peer>{ID})"))
    for what, sentence in SENTENCES.items()
}
OTHER_MESSAGE = r'"msg": ?"(?:[^"\\]|\\.)*"'
ELECTION = (
    r'became (?:lead|cand|foll)|(?:leader|candidate|follower) at term \d+"|cast MsgVote|MsgVote (?:for|request to) '
)
"""Any message is harmless, unless it has a part of a sentence about an election."""
TIME = re.compile(rb'"ts": ?"?([-+:.\dTZ]{1,40})')
CLUSTER = re.compile(rf'"cluster-id": ?"({ID})"'.encode())
PUBLISHED = re.compile(rf'"\{{Name:([\w.-]{{1,64}}) [^"\n]*", ?"request-path": ?"/0/members/({ID})/'.encode())
LAUNCHED = re.compile(rb'"msg": ?"(?:Running: |server has been already initialized|configuring peer listeners)')


class Step(NamedTuple):
    """What one line says. A field that the line lacks is -1 or empty.

    Attributes
    ----------
    what: a key of `SENTENCES`, or "alive" for a line that matters only for its time.
    offset: the line's position in the file, in bytes.
    last_term, last_index: the last entry of the member's log.
    peer_term, peer_index: the last entry of the candidate's log.
    voters: decimal ids, such as ``(1 2 3)``, or ``(1 2 4)&&(1 2 3)`` in joint consensus.
    """

    what: str
    path: Path
    line: int
    offset: int
    time_ns: int | None
    term: int = -1
    commit: int = -1
    last_term: int = -1
    last_index: int = -1
    peer: str = ""
    peer_term: int = -1
    peer_index: int = -1
    voters: str = ""

    @property
    def configuration(self) -> list[list[str]]:
        """The hexadecimal ids of the voters and of the outgoing voters."""
        return [[f"{int(n):x}" for n in group.strip("()").split()] for group in self.voters.partition("&&")[::2]]


@immutable
class ServerLog:
    """What one member logged in one file. `data` is the file's contents, or empty if other members wrote to it too."""

    path: Path
    member: str
    cluster: str
    steps: list[Step]
    names: Mapping[str, str]
    set_aside: SetAsides
    data: bytes
    accounts: tuple[Account, ...] = ()

    def last_line(self, after: Step, before: Step | None, time_ns: int) -> Step | None:
        """Returns the last line between two steps that is older than `time_ns` and was written before any relaunch."""
        data, end = self.data, before.offset if before else len(self.data)
        if launched := LAUNCHED.search(data, after.offset, end):
            end = data.rfind(b"\n", 0, launched.start()) + 1
        offsets = range(after.offset, end)
        older = bisect_left(offsets, time_ns, key=lambda offset: _time(data, offset, end) or time_ns)
        if not older:
            return None
        offset = offsets[older - 1]
        line = after.line + data.count(b"\n", after.offset, offset)
        return Step("alive", self.path, line, offset, _time(data, offset, end)) if line > after.line else None


def read_logs(path: Path) -> list[ServerLog]:
    """Returns the log of each member that wrote to a file. O(bytes).

    Raises
    ------
    TracekitError: TK233 if no line is about Raft.
    """
    data = read_bytes(path)
    rejects = Ledger(path.name, "etcd-server-log", data)
    members: dict[str, list[Step]] = {}
    for member, step in _steps(path, data, rejects):
        _append(members.setdefault(member, []), step)
    if not members:
        raise TracekitError(
            "TK233",
            "the log has no line about a start, a term or a vote",
            at=str(path),
            found=first_line(data),
            help="run etcd with --logger zap and --log-level info or debug, and keep the log from its start",
        )
    cluster = match[1].decode() if (match := CLUSTER.search(data)) else ""
    names = {member.decode(): name.decode() for name, member in PUBLISHED.findall(data)}
    own = data if len(members) == 1 else b""
    rejects.ignore(rejects.unexplained(OTHER_MESSAGE, unless=ELECTION))
    account, set_aside = rejects.settle(Clues(suspect=ELECTION, may_be_torn=True))
    first, *others = (
        ServerLog(path, member, cluster, steps, names, SetAsides(), own) for member, steps in members.items()
    )
    return [replace(first, set_aside=set_aside, accounts=(account,)), *others]


def _steps(path: Path, data: bytes, rejects: Rejects) -> Iterator[tuple[str, Step]]:
    line, done, seen = 1, 0, set()
    for hit in ABOUT_RAFT.finditer(data):
        start = max(data.rfind(b"\n", done, hit.start()) + 1, done)
        line, done = line + data.count(b"\n", done, start), hit.end()
        member, text = hit[1].decode(), hit[2].decode()
        what, match = next(((w, m) for w, pattern in PATTERNS.items() if (m := pattern.fullmatch(text))), ("", None))
        if not match or not hit[3]:
            rejects.add(line, TORN if done == len(data) else "a line about Raft that cannot be understood", text)
            continue
        rejects.use([line])
        time_ns = _time(data, start, done) or _time(data, done, done + len(data[done : done + 200].partition(b"\n")[0]))
        fields = {k: v if k in ("peer", "voters") else int(v) for k, v in match.groupdict().items()}
        repeated = time_ns and what != "configuration" and (time_ns, hit[0]) in seen  # by a log shipper
        if what and not repeated and fields.get("peer") != member:
            seen.add((time_ns, hit[0]))
            yield member, Step(what, path, line, start, time_ns, **fields)  # type: ignore[arg-type]


def _append(steps: list[Step], step: Step) -> None:
    """Appends a step. A starting server logs its voters, its role and then its start, which together are one step."""
    if step.what == "start" and steps and steps[-1].what == "follower":
        steps.pop()
        if steps and steps[-1].what == "configuration":
            step = step._replace(voters=steps.pop().voters)
    steps.append(step)


def _time(data: bytes, start: int, end: int) -> int | None:
    """Returns the first timestamp in a range of bytes, in ns. It is ISO 8601, or seconds since 1970."""
    match = TIME.search(data, start, end)
    text = match[1] if match else b""
    try:
        time = iso_time(text) if b"T" in text else scale(float(text), "s")
    except ValueError:
        return None
    return time if time is not None and 0 < time < 4 * 10**18 else None
