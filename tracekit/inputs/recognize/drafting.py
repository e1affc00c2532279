"""Drafts one mapping for all the logs of a kind that no reader knows."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from tracekit.base import shell
from tracekit.errors import TracekitError
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.newest_first import find_reversed
from tracekit.inputs.open.text import head_of, is_binary
from tracekit.inputs.open.wrappers.prefixes import is_wrapped
from tracekit.inputs.read.tables.as_text import as_json_lines, first_rows
from tracekit.inputs.recognize.detection import is_declared, own_reader
from tracekit.trace.parquet import MAGIC, read_encoded_table

if TYPE_CHECKING:
    from tracekit.inputs.open.wrappers.unwrapping import Unwrapped
    from tracekit.inputs.read.drafts.infer import Draft

UNWRAP = "unwrap = true    # first remove what Docker, syslog or a similar tool added to each line"


def logs_in(file: Path) -> list[Path]:
    """Returns the logs in a file that no reader knows.

    These are a table as JSON Lines, or each source's lines unwrapped.
    """
    head = head_of(file)
    if head.startswith(MAGIC):
        logs: list[Path] = (
            [as_json_lines(file, first_rows(read_encoded_table(file)))]
            if not is_declared(file)
            else []
        )
        return [log for log in logs if _needs_draft(log)]
    if (text := find_reversed(file)) and text.is_certain:
        file = text.oldest_first()
    if is_wrapped(head):
        from tracekit.inputs.open.wrappers.unwrapping import Unwrapped

        return unknown_sources(Unwrapped(file))
    return [file] if _needs_draft(file) else []


def unknown_sources(unwrapped: Unwrapped) -> list[Path]:
    """Does what `logs_in` does for a file whose lines have been unwrapped."""
    logs = (
        unwrapped.log([name], with_times=True)
        for name in unwrapped.sources
        if _needs_draft(unwrapped.log([name]))
    )
    return [log for log in logs if not unwrapped.adds_times or _needs_draft(log)]


def _needs_draft(log: Path) -> bool:
    head = head_of(log)
    return bool(head) and not is_binary(head) and not own_reader(log, head)


def draft_of(
    logs: Sequence[Path], about: Collection[str] = (), echoes: Sequence[str] = ()
) -> Draft:
    """Drafts one mapping for some of `logs_in`.

    Raises TracekitError TK210 if that is not possible.
    """
    from tracekit.inputs.read.drafts.infer import draft

    new_draft = draft(without_servers(logs), about, echoes)
    if not any(
        isinstance(log, MemoryPath) and log.origin and log.origin.is_unwrapped for log in logs
    ):
        return new_draft
    comments, _, body = new_draft.text.partition("\n\n")
    return replace(new_draft, text=f"{comments}\n\n{UNWRAP}\n{body}")


def without_servers(logs: Sequence[Path]) -> Sequence[Path]:
    """Leaves out the servers' logs if the others are a history.

    It keeps them if they can have a draft of their own.
    """
    if len(logs) < 2:
        return logs
    from tracekit.inputs.read.drafts.infer import by_kind
    from tracekit.inputs.recognize.server_logs import of_clients

    clients = of_clients(logs)
    if len(clients) == len(logs) or not _has_draft(clients, of_calls=True):
        return logs
    apart = [alike for alike in by_kind(logs) if not any(log in clients for log in alike)]
    kept = [
        *clients,
        *(log for alike in apart if _has_draft(alike, of_calls=False) for log in alike),
    ]
    return [log for log in logs if log in kept]


def _has_draft(logs: Sequence[Path], *, of_calls: bool) -> bool:
    with suppress(TracekitError):
        drafted = draft_of(logs)
        return drafted.checkable and drafted.is_history is of_calls
    return False


def draft_by_kind(logs: Sequence[Path], about: Collection[str] = ()) -> Mapping[Path, Draft]:
    """Drafts a mapping for each kind of log.

    A log that gets none here gets its own, or an error, when it is read.
    """
    if not logs:
        return {}
    from tracekit.inputs.recognize.kinds_of_logs import Kinds

    return Kinds(logs, partial(draft_of, about=about)).drafts()


def how_to_save(arguments: Sequence[str]) -> str:
    """Says how to save the draft for some files."""
    name = Path(arguments[0]).name.partition(".")[0].strip("-") or "log"
    infer = shell.command(
        "convert", *shell.inputs(arguments if len(arguments) <= 5 else ["FILES"]), "--infer"
    )
    return f"to review or edit the drafted mapping: {infer} > {shell.quoted(f'{name}.toml')}"
