"""The lines of an etcd server's log that the Raft library wrote, and its marks.

No other line is parsed.
"""

import re
from bisect import bisect_left
from collections.abc import Iterator, Mapping
from dataclasses import KW_ONLY, replace
from pathlib import Path
from typing import NamedTuple

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.english.grammar import PROSE
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.open.text import first_line, read_text
from tracekit.inputs.parse.lines import offsets_of
from tracekit.inputs.parse.times.dates import iso_time, scale
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.authors import SECOND, goes_back, in_time_order, name_of_file
from tracekit.inputs.read.formats.etcd import marks
from tracekit.inputs.read.marks import find_marks
from tracekit.trace.provenance.accounts import Account
from tracekit.trace.trace import TORN, SetAsides
from tracekit.vocabulary.server import FATAL, STARTED, UNREACHABLE

ID = "[0-9a-f]{1,16}"
NUMBER = "[0-9]{1,18}"
VERBS = r"became |switched to |received (?:MsgVoteResp|vote) |\[peers: |\[logterm: |(?:elected|changed) leader "
MESSAGE = rf'(?:newRaft |raft\.node: )?({ID}) ((?:{VERBS})[^"\t\n]*)'
IN_JSON = re.compile(rf'"msg": ?"{MESSAGE}("?)'.encode())
IN_TEXT = re.compile(rf'(?:^`?|[:|\]] +|\t|[\[=]"){MESSAGE}(["\t]|$)'.encode())
"""Matches after the prefix of capnslog, Go's own logger, zap's console layout or a journal."""
REMARK = re.compile(r"(?:[`*.]+|\s+(?:<[-=<]|//|#|←).*)\s*$")
"""Matches what people add to a line that they quote: the end of some markup, or a comment."""
SENTENCES = {
    "start": r"\[peers: [^ ]* term: <term>, commit: <commit>, applied: \d+, "
    r"lastindex: <last_index>, lastterm: <last_term>\]",
    "follower": "became follower at term <term>",
    "pre-candidate": "became pre-candidate at term <term>",
    "candidate": "became candidate at term <term>",
    "leader": "became leader at term <term>",
    "asks": r"\[logterm: <last_term>, index: <last_index>\] sent (?:MsgVote|vote) request to @ at term <term>",
    **{
        what: rf"\[logterm: <last_term>, index: <last_index>, vote: \w+\] {verb} @ "
        r"\[logterm: <peer_term>, index: <peer_index>\] at term <term>"
        for what, verb in (
            ("grants", "(?:cast MsgVote|voted) for"),
            ("refuses", "rejected (?:MsgVote|vote) from"),
        )
    },
    "granted": "received (?:MsgVoteResp|vote) from @ at term <term>",
    "refused": "received (?:MsgVoteResp|vote) rejection from @ at term <term>",
    "learns": r"(?:elected leader|changed leader from \w+ to) @ at term <term>",
    "configuration": r"switched to configuration voters=(?P<voters>(?:(?:&&)?\((?:\d{1,20}\b ?)*\)){1,2})(?: .*)?",
    "": r"\[[^]]*\] (?:\w+ MsgPreVote|ignored|rejected [Mm]sgApp) .*",
}
"""The text after the member's id, by meaning. ``<name>`` stands for a number, and ``@`` for the id
of a peer."""
PATTERNS = {
    what: re.compile(
        re.sub(r"(?<!P)<(\w+)>", rf"(?P<\1>{NUMBER})", sentence).replace("@", f"(?P<peer>{ID})")
    )
    for what, sentence in SENTENCES.items()
}
OTHER_MESSAGE = r'"msg": ?"(?:[^"\\]|\\.)*"'
ELECTION = (
    r'became (?:lead|cand|foll)|(?:leader|candidate|follower) at term \d+"|cast MsgVote|MsgVote (?:for|request to) '
    r"|\] voted for|raft\.node: \w+ (?:elec|chan)"
)
"""Any message is harmless, unless it has a part of a sentence about an election."""
TIME = re.compile(
    rb'(?m)"ts": ?"?([-+:.\dTZ]{1,40})|^(?:raft|\[)?(20\d\d[-/]\d\d[-/]\d\d[T ][\d:.]{8,18}(?:Z| ?[+-]\d\d:?\d\d)?)'
)
CLUSTER = re.compile(rf'(?:"cluster-id": ?"|starting member {ID} in cluster )({ID})\b'.encode())
PUBLISHED = re.compile(
    rf'"local-member-id": ?"({ID})", ?"local-member-attributes": ?"\{{Name:([\w.-]{{1,64}}) '.encode()
)
WRITER = re.compile(
    rf'"local-member-id": ?"({ID})"|[" \t]({ID}) (?:lost leader|no leader at|stepped down)'.encode()
)
LOST_PEER = re.compile(rf'(?:peer-id": ?"| peer )({ID})\b'.encode())
OWN_NAME = re.compile(rb'"(?:--name=|--name", ?"|name": ?")([\w.-]{1,64})"')
SAME_START_NS = 5 * SECOND
"""A process writes its opening lines within this time."""


class Step(NamedTuple):
    """What one line says. A field that the line lacks is -1 or empty.

    Attributes
    ----------
    what: a key of `SENTENCES`, or "alive" for a line that matters only for its time, or "bootstrap"
        for the start of a new cluster, or "learned" if a restart has undone the term in which a
        leader was learned. For a mark, it is a key of `marks.MESSAGES`.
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
        return [
            [f"{int(n):x}" for n in group.strip("()").split()]
            for group in self.voters.partition("&&")[::2]
        ]


@immutable
class ServerLog:
    """What one member logged in one file.

    Attributes
    ----------
    member: its id, or a name if the file does not have the id.
    steps, marks: what the Raft library logged, and what the server said about itself. One of them
        may be empty.
    data: the file's contents, or empty if other members wrote to it too.
    """

    _: KW_ONLY
    path: Path
    member: str
    cluster: str
    steps: list[Step]
    marks: list[Step]
    names: Mapping[str, str]
    set_aside: SetAsides
    data: bytes
    accounts: tuple[Account, ...] = ()

    def last_line(self, after: Step, before: Step | None, time_ns: int) -> Step | None:
        """Returns the last line between two steps that is older than `time_ns`.

        It must have been written before the process died or a new one began.
        """
        data = self.data
        end = before.offset if before else len(self.data)
        first, last = (
            bisect_left(self.marks, offset, key=lambda mark: mark.offset)
            for offset in (after.offset, end)
        )
        if exits := [mark for mark in self.marks[first:last] if mark.what in (STARTED, FATAL)]:
            end = exits[0].offset
        elif before and before.what in ("start", "bootstrap"):
            return None  # Any of these lines may be from the new process.
        offsets = range(after.offset, end)
        older = bisect_left(
            offsets, time_ns, key=lambda offset: _time(data, offset, end) or time_ns
        )
        if not older:
            return None
        offset = offsets[older - 1]
        line = after.line + data.count(b"\n", after.offset, offset)
        if line > after.line:
            return Step("alive", self.path, line, offset, _time(data, offset, end))
        return None


def read_logs(path: Path) -> list[ServerLog]:
    """Returns the log of each member that wrote to a file. O(bytes).

    Raises
    ------
    TracekitError: TK233 if no line is about Raft or is a mark.
    """
    data = read_text(path)
    rejects = Ledger(path.name, "etcd-server-log", data)
    members: dict[str, list[Step]] = {}
    starts = np.concatenate([[0], offsets_of(b"\n", rejects.data) + 1, [len(data) + 1]])
    for member, step in _in_time_order(list(_steps(path, data, starts, rejects))):
        _append(members.setdefault(member, []), step)

    writers = list(members) or _find_writers(path, data)
    marked = _marks_by_member(path, starts, rejects, writers)
    if not members and not marked:
        raise TracekitError(
            "TK233",
            "the log has no line about a start, a term or a vote",
            at=str(path),
            found=first_line(data),
            # A rotated file often has none, and then takes nothing away from the others.
            kind=None if rejects.unexplained(ELECTION).size else ErrorKind.ALL_IGNORED,
            help="run etcd with --log-level info or debug, and keep the log from its start",
        )

    match = CLUSTER.search(data)
    cluster = match[1].decode() if match else ""
    names = {member.decode(): name.decode() for member, name in PUBLISHED.findall(data)}
    own = data if len(writers) == 1 else b""
    is_text = not IN_JSON.search(data)
    rejects.ignore(rejects.unexplained("" if is_text else OTHER_MESSAGE, unless=ELECTION))
    if all(step.time_ns for steps in members.values() for step in steps):
        rejects.ignore(
            rejects.unexplained(PROSE, unless=r'\d\d:\d\d:\d\d|"msg"|[0-9a-f]{6} became')
        )

    account, set_aside = rejects.settle(Clues(suspect=ELECTION, may_be_torn=True))
    first, *others = (
        ServerLog(
            path=path,
            member=member,
            cluster=cluster,
            steps=members.get(member, []),
            marks=marked.get(member, []),
            names=names,
            set_aside=SetAsides(),
            data=own,
        )
        for member in members or marked
    )
    return [replace(first, set_aside=set_aside, accounts=(account,)), *others]


def _find_writers(path: Path, data: bytes) -> list[str]:
    """Returns who wrote a log that has no steps: their ids, or else one name."""
    if ids := {b"".join(groups).decode() for groups in WRITER.findall(data)}:
        return sorted(ids)
    if stated := OWN_NAME.search(data):
        return [stated[1].decode()]
    name = name_of_file(path)
    return [path.parent.name if name == "etcd" and path.parent.name else name]


def _marks_by_member(
    path: Path, starts: Int64, ledger: Ledger, writers: list[str]
) -> dict[str, list[Step]]:
    """Returns the marks. If a file has several writers, only lines that name theirs count."""
    data = ledger.data
    only_writer = writers[0] if len(writers) == 1 else ""
    marked: dict[str, list[Step]] = {}
    for row, what in find_marks(ledger.texts, marks.PATTERNS, unless=ELECTION):
        start, end = starts[row : row + 2].tolist()
        writer = WRITER.search(data, start, end)
        member = (writer[1] or writer[2]).decode() if writer else only_writer
        if member not in writers:
            continue

        time_ns = _time(data, start, end)
        if time_ns is None and what == FATAL and row:  # Go prints a panic without a time.
            time_ns = _time(data, starts[row - 1], start)
        peer = LOST_PEER.search(data, start, end) if marks.EVENTS[what] == UNREACHABLE else None
        mark = Step(what, path, row + 1, start, time_ns, peer=peer[1].decode() if peer else "")
        own = marked.setdefault(member, [])
        if not own or not _continues(own[-1], mark):
            own.append(mark)

    ledger.use([mark.line for own in marked.values() for mark in own])
    return marked


def _continues(previous: Step, mark: Step) -> bool:
    """Whether a mark is one more line about the same start, fatal error or lost peer."""
    if mark.what == marks.PROBED:
        return True
    if mark.what != previous.what or mark.what not in (STARTED, FATAL):
        return False
    return abs((mark.time_ns or 0) - (previous.time_ns or 0)) < SAME_START_NS


def _messages(
    data: bytes, starts: Int64, ledger: Ledger
) -> Iterator[tuple[int, int, bytes, re.Match[bytes]]]:
    """Yields each message of the Raft library with its line's number, offset and text."""
    for line in ledger.unexplained(rf"[0-9a-f] (?:{VERBS})").tolist():
        text = data[starts[line - 1] : starts[line] - 1].rstrip()
        for hit in (IN_JSON if b'"msg"' in text else IN_TEXT).finditer(text):
            yield line, int(starts[line - 1]), text, hit


def _steps(path: Path, data: bytes, starts: Int64, rejects: Ledger) -> Iterator[tuple[str, Step]]:
    seen = set()
    for line, start, whole, hit in _messages(data, starts, rejects):
        member = hit[1].decode()
        text = REMARK.sub("", hit[2].decode("utf-8", "replace"))
        what, match = _classify(text)
        is_json = hit.re is IN_JSON
        lacks_closing_quote = is_json and not hit[3]
        if not match or lacks_closing_quote:
            is_torn = is_json and start + hit.end() == len(data)
            rejects.add(line, TORN if is_torn else "a Raft line that was not understood", text)
            continue

        rejects.use([line])
        time_ns = _time(whole, 0, len(whole))
        fields = {
            name: value if name in ("peer", "voters") else int(value)
            for name, value in match.groupdict().items()
        }

        # A log shipper may repeat a line.
        is_repeated = time_ns and what != "configuration" and (time_ns, hit[0]) in seen
        is_to_itself = fields.get("peer") == member and what != "learns"
        if what and not is_repeated and not is_to_itself:
            seen.add((time_ns, hit[0]))
            yield member, Step(what, path, line, start, time_ns, **fields)  # type: ignore[arg-type]


def _classify(text: str) -> tuple[str, re.Match[str] | None]:
    """Returns the name and the match of the first of `PATTERNS` that fits a message."""
    for what, pattern in PATTERNS.items():
        if match := pattern.fullmatch(text):
            return what, match
    return "", None


def _in_time_order(steps: list[tuple[str, Step]]) -> list[tuple[str, Step]]:
    """Sorts the excerpts of a member's log, which people do not always paste in order."""
    if not steps or not all(step.time_ns for _, step in steps):
        return steps
    codes = {
        member: code for code, member in enumerate(dict.fromkeys(member for member, _ in steps))
    }
    member = np.array([codes[member] for member, _ in steps])
    order = order_by(member)
    time = np.array([step.time_ns for _, step in steps], np.int64)
    piece = np.cumsum(goes_back(time[order], SECOND), dtype=np.int64)
    return [steps[k] for k in order[in_time_order(member[order], piece, time[order])].tolist()]


def _append(steps: list[Step], step: Step) -> None:
    """Appends a step.

    A starting server logs its voters, its role and then its start, which together are one step.
    """
    if step.what == "start" and steps and steps[-1].what == "follower":
        steps.pop()
        if steps and steps[-1].what == "configuration":
            step = step._replace(voters=steps.pop().voters)

    if steps:
        previous = steps[-1]
        started_empty = previous.what == "start" and previous.term == 0
        enters_first_term = step.what == "follower" and step.term == 1
        if started_empty and enters_first_term and any(old.term > 0 for old in steps):
            steps[-1] = previous._replace(what="bootstrap")

        # A leader already knows who leads its term.
        if step.what == "learns" and previous.what == "leader" and previous.term == step.term:
            return
    steps.append(step)


def _time(data: bytes, start: int, end: int) -> int | None:
    """Returns the first timestamp in a range of bytes, in ns.

    It is ISO 8601, or seconds since 1970.
    """
    match = TIME.search(data, start, end)
    text = match[1] or match[2].replace(b"/", b"-").replace(b" ", b"T", 1) if match else b""
    try:
        time = iso_time(text) if b"T" in text else scale(float(text), "s")
    except ValueError:
        return None
    return time if time is not None and 0 < time < 4 * 10**18 else None
