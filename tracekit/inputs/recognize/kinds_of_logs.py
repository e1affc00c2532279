"""Drafts each kind of log by itself.

Adding the servers' logs thus does not change how the clients' logs are read.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from pathlib import Path

from tracekit.errors import TracekitError
from tracekit.inputs.read.authors import name_of_file
from tracekit.inputs.read.drafts import echoes
from tracekit.inputs.read.drafts.infer import Draft, by_kind
from tracekit.inputs.read.drafts.subjects.meanings import CALLS, MESSAGES
from tracekit.inputs.recognize.server_logs import start_of

SHARED_WORDS = 0.6
"""Logs with this share of their words in common are written by the same code."""
MAX_GROUPS = 8
START = 1 << 16


class Kinds:
    """The logs of a run that no reader knows.

    draft: drafts one mapping for some logs, given `echoes`.
    """

    def __init__(self, logs: Sequence[Path], draft: Callable[..., Draft]) -> None:
        self.logs = list(logs)
        self.draft = draft
        self.texts = (
            {log: start_of(log).decode("utf-8", "replace") for log in logs} if len(logs) > 1 else {}
        )

    def drafts(self) -> dict[Path, Draft]:
        """Returns the draft for each log that can have one."""
        names = {log: f"{name_of_file(log)} ({number})" for number, log in enumerate(self.texts)}
        patterns = echoes.in_files({names[log]: text for log, text in self.texts.items()})
        servers = [log for log in self.texts if names[log] in patterns]
        clients = [log for log in self.logs if log not in servers]
        drafts = self._by_format(clients, ())
        if not servers:
            return drafts

        histories = [draft for draft in drafts.values() if draft.checkable and draft.topic == CALLS]
        if not histories:
            return self._by_format(self.logs, ())
        ignored = list(dict.fromkeys(patterns.values()))
        own = {
            log: draft
            for log, draft in self._by_format(servers, ignored).items()
            if draft.checkable
        }
        # Servers without a draft of their own get the clients', which still accounts for their
        # other lines.
        return drafts | dict.fromkeys(servers, histories[0].ignoring(ignored)) | own

    def _by_format(self, logs: Sequence[Path], ignored: Sequence[str]) -> dict[Path, Draft]:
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
        try:
            return self.draft(logs, echoes=ignored)
        except TracekitError:
            return None

    def _groups(self, logs: Sequence[Path]) -> list[list[Path]]:
        """Groups the logs by their words."""
        groups: list[tuple[set[str], list[Path]]] = []
        for log in logs:
            words = set(re.findall(r"(?<![\w=])[A-Za-z_]{2,}\b", self.texts[log][:START]))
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
