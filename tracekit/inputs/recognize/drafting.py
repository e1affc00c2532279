"""Drafts one mapping for all the logs of a kind that no reader knows."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from tracekit.base.words import clean, listed, shorten
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.newest_first import find_reversed
from tracekit.inputs.open.text import head_of, is_binary
from tracekit.inputs.open.wrappers.prefixes import has_log_records, is_wrapped
from tracekit.inputs.read.tables.as_text import as_json_lines
from tracekit.inputs.recognize.detection import is_declared, own_reader
from tracekit.trace.parquet import MAGIC, read_encoded_table
lazy from tracekit.inputs.open.wrappers.unwrapping import Unwrapped
lazy from tracekit.inputs.read.drafts.infer import Draft
lazy from tracekit.inputs.recognize.kinds_of_logs import Kinds
lazy from tracekit.inputs.recognize.unread.tables import sample_tables
lazy from tracekit.trace.trace import Trace

UNWRAP = "unwrap = true    # first remove what Docker, syslog or a similar tool added to each line"
MAX_UNUSED = 10
TABLE_SUFFIXES = frozenset({".csv", ".tsv", ".json", ".jsonl", ".ndjson", ".parquet"})


def logs_in(file: Path) -> list[Path]:
    """Returns the logs in a file that no reader knows.

    These are a table as JSON Lines, or each source's lines unwrapped.
    """
    head = head_of(file)
    if head.startswith(MAGIC):
        if is_declared(file):
            return []
        log = as_json_lines(file, read_encoded_table(file), for_draft=True)
        return [log] if _needs_draft(log) else []
    if (text := find_reversed(file)) and text.is_certain:
        file = text.oldest_first()
    if is_wrapped(head) or (has_log_records(file) and not own_reader(file, head)):
        return unknown_sources(Unwrapped(file))
    return [file] if _needs_draft(file) else []


def is_table(file: Path) -> bool:
    """Whether a file is named like a table, and begins with rows of cells and not of sentences."""
    if TABLE_SUFFIXES.isdisjoint(map(str.lower, file.suffixes)):
        return False
    sample = sample_tables([file], max_bytes=1 << 20)
    return sample is not None and sample.rows > 1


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
    logs: Sequence[Path],
    about: Collection[str] = (),
    echoes: Sequence[str] = (),
    *,
    must_check: bool = False,
    corrections: Sequence[str] = (),
) -> Draft:
    """Drafts one mapping for some of `logs_in`.

    Raises TracekitError TK210 if that is not possible.
    """
    from tracekit.inputs.read.drafts.infer import draft

    new_draft = draft(logs, about, echoes, must_check=must_check, corrections=corrections)
    if not any(
        isinstance(log, MemoryPath) and log.origin and log.origin.is_unwrapped for log in logs
    ):
        return new_draft
    comments, _, body = new_draft.text.partition("\n\n")
    return replace(new_draft, text=f"{comments}\n\n{UNWRAP}\n{body}")


def kinds_of(
    logs: Sequence[Path],
    about: Collection[str] = (),
    known: Mapping[Trace, Path] | None = None,
    *,
    must_check: bool = False,
    corrections: Sequence[str] = (),
) -> Kinds:
    """Tells apart some of `logs_in`. known: the run's other logs, each with its file.

    must_check: whether the caller has no use for a draft that no check can use.
    """
    draft = partial(draft_of, about=about, must_check=must_check, corrections=corrections)
    return Kinds(logs, draft, known or {})


def draft_by_kind(logs: Sequence[Path]) -> Mapping[Path, Draft]:
    """Drafts a mapping for each kind of log.

    A log that gets none here gets its own, or an error, when it is read.
    """
    return kinds_of(logs).drafts() if logs else {}


def find_repeating(files: Sequence[Path]) -> list[Path]:
    """Returns the servers' logs that have so far only repeated the calls in the other files."""
    logs = [file for file in files if file.is_file() and _needs_draft(file)]
    servers = kinds_of(logs).servers
    proven = [log for log, comparison in servers.certain.items() if comparison.is_proof.any()]
    return list(filter(servers.can_skip, proven))


def describe_unused(drafts: Collection[Draft]) -> list[str]:
    """Names the columns of a table, and the arrays beside it, that its drafts do not read."""
    columns = {name for draft in drafts for name in draft.unused}
    arrays = {name for draft in drafts for name in draft.other_arrays}
    notes = []
    for noun, unused in (("column", columns), ("array", arrays)):
        names = [clean(shorten(name, 40)) for name in sorted(unused)]
        if len(names) > MAX_UNUSED + 1:
            names[MAX_UNUSED:] = [f"{len(names) - MAX_UNUSED:,} more"]
        if names:
            notes.append(f"unused {noun}{'s' if len(names) > 1 else ''}: {listed(names)}")
    return notes
