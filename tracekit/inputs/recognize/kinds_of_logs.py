"""Drafts each kind of log by itself.

Adding the servers' logs thus does not change how the clients' logs are read.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from tracekit.errors import TracekitError
from tracekit.inputs.read.drafts.infer import DRAFTED, Draft, by_kind
from tracekit.inputs.read.drafts.subjects.meanings import CALLS, MESSAGES
from tracekit.inputs.recognize.server_logs import HISTORY_START, ServerLogs, start_of
from tracekit.trace.trace import Trace

SHARED_WORDS = 0.6
"""Logs with this share of their words in common are written by the same code."""
MAX_GROUPS = 8
START = 1 << 16
NO_EVENTS = Draft(
    text=f"""{DRAFTED}
ignore = '.'
[text]
pattern = '(?<line>.+)'
[event]
process = "@file"
kind = {{ constant = "internal" }}
""",
    kind="a server's log",
    understood=0,
    total=0,
    checkable=True,
)
"""The draft for a server's log that only repeats the clients' calls."""


class Kinds:
    """The logs of a run that no reader knows.

    draft: drafts one mapping for some logs, given `echoes`.
    known: the run's other logs, each with its file.
    """

    def __init__(
        self, logs: Sequence[Path], draft: Callable[..., Draft], known: Mapping[Trace, Path]
    ) -> None:
        self.logs = list(logs)
        self.draft = draft
        self._tried: dict[tuple[tuple[Path, ...], tuple[str, ...]], Draft | None] = {}
        self.servers = ServerLogs(logs, known, self._read_calls)

    def drafts(self) -> dict[Path, Draft]:
        """Returns the draft for each log that can have one."""
        servers = self.servers
        clients = [log for log in self.logs if any(log in alike for alike in servers.clients)]
        drafts = self._of_clients(clients)
        drafts |= self._by_format(
            [log for log in servers.unclear if log not in servers.repeats], ()
        )
        # A server may also serve clients whose logs are missing.
        drafts |= self._by_format(list(servers.repeats), sorted(set(servers.repeats.values())))
        if not servers.certain:
            return drafts

        # A server that never saw a call still takes part in the elections.
        peers = [log for log in clients if log not in drafts or not drafts[log].is_history]
        certain = [log for log in servers.certain if not servers.has_late_caller(log)]
        own = self._besides_calls([*certain, *peers], ())
        own |= {log: NO_EVENTS for log in certain if log not in own and servers.can_skip(log)}
        if any(log not in own for log in certain):
            calls = {servers.certain[log].history.call_pattern for log in certain}
            own |= self._besides_calls(certain, sorted(calls))
        return drafts | own

    def _of_clients(self, logs: Sequence[Path]) -> dict[Path, Draft]:
        """Drafts histories in different layouts apart, if a joint draft loses lines or times."""
        joint = self._by_format(logs, ())
        apart: dict[Path, Draft] = {}
        for alike in filter(None, self.servers.clients):
            own = self._by_format(alike, ())
            if len(own) < len(alike) or not all(
                one.checkable and one.is_history for one in own.values()
            ):
                return joint
            apart |= own

        def count_lines(drafts: Mapping[Path, Draft]) -> int:
            return sum(draft.understood for draft in set(drafts.values()))

        def count_timed(drafts: Mapping[Path, Draft]) -> int:
            return sum(map(_has_times, drafts.values()))

        loses = count_lines(joint) < count_lines(apart) or count_timed(joint) < count_timed(apart)
        return apart if loses else joint

    def _besides_calls(self, logs: Sequence[Path], ignored: Sequence[str]) -> dict[Path, Draft]:
        """Drafts what servers log besides the calls, such as their elections."""
        drafts = self._by_format(logs, ignored)
        return {log: one for log, one in drafts.items() if one.checkable and not one.is_history}

    def _read_calls(self, logs: Sequence[Path]) -> dict[Trace, Path]:
        histories = {}
        for log, draft in self._by_format(logs, ()).items():
            if draft.checkable and draft.is_history:
                with suppress(TracekitError):
                    histories[draft.read(log, start_of(log, HISTORY_START))] = log
        return histories

    def _by_format(self, logs: Sequence[Path], ignored: Sequence[str]) -> dict[Path, Draft]:
        if len(logs) == 1:
            return self._by_words(logs, ignored)
        drafts: dict[Path, Draft] = {}
        for alike in by_kind(logs) if logs else ():
            drafts |= self._by_words(alike, ignored)
        return drafts

    def _by_words(self, logs: Sequence[Path], ignored: Sequence[str]) -> dict[Path, Draft]:
        """Tries one draft for all logs, and takes out each group that reads better on its own.

        Such a group gets a draft of its own.
        """
        joint = self._try(logs, ignored)
        groups = self._groups(logs) if len(logs) > 1 and (joint is None or joint.topic) else []
        meant = (
            dict(zip(logs, joint.meant, strict=False))
            if joint and len(joint.meant) <= len(logs)
            else {}
        )
        drafts: dict[Path, Draft] = {}
        for group in groups if 1 < len(groups) <= MAX_GROUPS else ():
            own = self._try(group, ignored)
            if own and _reads_better(own, joint, sum(meant.get(log, 0) for log in group)):
                drafts |= dict.fromkeys(group, own)

        if not drafts:
            return dict.fromkeys(logs, joint) if joint else {}
        drafts = self._with_like_together(drafts, ignored)
        rest = [log for log in logs if log not in drafts]
        other = self._try(rest, ignored) if rest else None
        for_rest = other if other and other.checkable else next(iter(drafts.values()))
        return drafts | dict.fromkeys(rest, for_rest)

    def _with_like_together(
        self, drafts: dict[Path, Draft], ignored: Sequence[str]
    ) -> dict[Path, Draft]:
        """Groups with one topic share a draft, unless that understands fewer lines."""
        for topic in {draft.topic for draft in drafts.values()}:
            logs = [log for log, draft in drafts.items() if draft.topic == topic]
            apart = {drafts[log] for log in logs}
            joint = self._try(logs, ignored) if len(apart) > 1 else None
            if (
                joint
                and joint.checkable
                and joint.topic == topic
                and sum(joint.meant) >= sum(sum(one.meant) for one in apart)
            ):
                drafts = drafts | dict.fromkeys(logs, joint)
        return drafts

    def _try(self, logs: Sequence[Path], ignored: Sequence[str]) -> Draft | None:
        attempt = tuple(logs), tuple(ignored)
        if attempt not in self._tried:
            self._tried[attempt] = None
            with suppress(TracekitError):
                self._tried[attempt] = self.draft(logs, echoes=ignored)
        return self._tried[attempt]

    def _groups(self, logs: Sequence[Path]) -> list[list[Path]]:
        """Groups the logs by their words."""
        groups: list[tuple[set[str], list[Path]]] = []
        for log in logs:
            text = start_of(log, START).decode("utf-8", "replace")
            words = set(re.findall(r"(?<![\w=])[A-Za-z_]{2,}\b", text))
            alike = (
                members
                for known, members in groups
                if len(known & words) >= SHARED_WORDS * len(known | words)
            )
            members = next(alike, None)
            if members is not None:
                members.append(log)
            else:
                groups.append((words, [log]))
        return [members for _, members in groups]


def _has_times(draft: Draft) -> bool:
    return any(source.target in ("time_ns", "start", "end") for source in draft.mapping.sources)


def _reads_better(own: Draft, joint: Draft | None, meant: int) -> bool:
    """Whether a group's own draft loses nothing that the joint one finds in it.

    meant: how many rows that is.
    """
    if not own.checkable or (own.topic == MESSAGES and not own.has_clocks):
        return False
    if joint is None or not joint.checkable or not meant:
        return True
    if own.topic == CALLS and joint.topic not in (CALLS, "queues"):
        return True
    return own.topic == joint.topic and sum(own.meant) > meant
