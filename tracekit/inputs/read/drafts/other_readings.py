"""Tests a draft against itself: would an equally plausible column or label change the verdict?"""

import re
from collections.abc import Iterator, Mapping
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool
from tracekit.base.words import clean
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.drafts.guesses import (
    CALLS,
    KINDS,
    OUTCOMES,
    ROLES,
    has_word,
    is_named,
    listed,
    meaning,
)
from tracekit.inputs.read.drafts.log_columns import LogColumns, OpenQuestion, Source
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.inputs.read.mappings.reader import mapped_columns

MAX_SORTS = 6
EXAMPLES = 200
NUMBERED = r"\b([A-Za-z_]+)(?: ?[=:] ?| )\d"
Columns = Mapping[str, Values]


def other_readings(mapping: MappingFile, log: LogColumns) -> Iterator[OpenQuestion]:
    """Yields the questions about the first table of a draft."""
    columns = mapped_columns(log.table, mapping.operation or mapping.events[0])
    yield from _fixed_words(columns, log)
    if "f" in columns:
        yield from _starts_without_ends(mapping, columns)
        return
    readings = {"process": list(_split_processes(mapping, columns, log))}
    if "raft.term" in columns:
        readings["raft.term"] = list(_other_terms(columns, log))
        readings["kind"] = list(_second_starts(columns, log))
    if "lock.name" in columns and columns["lock.name"].labels == ["leadership"]:
        readings["lock.name"] = list(_unseen_terms(columns, log))
    yield from (OpenQuestion("unsure", target, some) for target, some in readings.items() if some)


def describe_reading(reading: str, evidence: str, source: Source) -> dict[str, Any]:
    """Returns a reading that may withdraw a violation, as a mapping file has it."""
    return {
        "if": clean(reading),
        "because": clean(evidence),
        "then": source,
        "only_violations": True,
    }


def _starts_without_ends(mapping: MappingFile, columns: Columns) -> Iterator[OpenQuestion]:
    """A call's only time is taken for its end, even if the column is named like a start.

    A pass is still right, as the call may have taken effect at that moment. But a slow write would
    seem to be over before a read that it overlaps. So a violation must remain without the times.
    """
    if "start" in columns or "duration" in columns:
        return
    paths = [path for source in mapping.sources if source.target == "end" for path in source.paths]
    if len(paths) == 1 and is_named(paths[0], "start") and not is_named(paths[0], "end"):
        reading = describe_reading(
            f"`{paths[0]}` is when a call began", "no column says when it ended", {"constant": 0}
        )
        yield OpenQuestion("unsure", "end", [reading])


def _fixed_words(columns: Columns, log: LogColumns) -> Iterator[OpenQuestion]:
    """A candidate or a peer that is one word in every line, and no process, tells nothing apart.

    It may name a process without a log, if it looks like the other names and the lines name nobody
    else.
    """
    writers = columns["process"]
    for target in ("raft.vote", "peer"):
        names = columns[target].labels if target in columns else []
        strangers = [name for name in names if name and name not in writers.labels]
        if len(strangers) != 1 or re.search(r"\d", strangers[0]) or strangers[0] == "*":
            continue
        rows = columns[target].among(strangers)
        is_unlike = all(re.search(r"\d", name) for name in writers.labels) and len(names) == 1
        if (is_unlike and target == "raft.vote") or _name_another(writers, rows, log):
            evidence = clean(
                f"`{strangers[0]}` is the same in every line, and is not the name of a process"
            )
            reading = [{"if": f"another word gives {target}", "because": evidence}]
            yield OpenQuestion("unread", target, reading)


def _name_another(writers: Values, rows: Bool, log: LogColumns) -> bool:
    """Whether each of some lines names a process other than its writer."""
    names = {name for name in writers.labels if not name.isdecimal()}
    texts = log.table.texts.filter(rows)[:EXAMPLES]
    own = writers.texts().filter(rows)[:EXAMPLES]
    lines = zip(texts.to_pylist(), own.to_pylist(), strict=True)
    return all(names.intersection(re.findall(r"[\w-]+", text)) - {writer} for text, writer in lines)


def _split_processes(
    mapping: MappingFile, columns: Columns, log: LogColumns
) -> Iterator[dict[str, Any]]:
    """A number may name one process of each sort, and a name one on each host."""
    paths = [
        path for source in mapping.sources if source.target == "process" for path in source.paths
    ]
    writers = columns["process"]
    if len(paths) != 1:
        return

    is_number = all(name.isdecimal() for name in writers.labels)
    used = {path for source in mapping.sources if source.target != "name" for path in source.paths}
    for path in log.paths:
        sorts = log.words(path)
        if path in {*used, *mapping.layout.templates, MEANING} or not 1 < len(sorts) <= MAX_SORTS:
            continue
        says_what = any(
            meaning(word, table) for word in sorts for table in (KINDS, CALLS, ROLES, OUTCOMES)
        )
        is_sort = (
            is_number and all(map(str.isalpha, sorts)) and not is_named(path, "level", "argument")
        )
        is_place = is_named(path, "scope") or has_word(path, "@server @component")
        if says_what or not (is_sort or is_place) or not log.present(path)[writers.present].all():
            continue
        pairs = np.unique(
            np.stack([writers.codes, log.table.column(path).codes])[:, writers.present], axis=1
        )
        if len(pairs.T) > len(writers.labels) and set(sorts).isdisjoint(writers.labels):
            reading = f"`{path}` is part of a process's name"
            evidence = f"one `{paths[0]}` has several values of `{path}`"
            yield describe_reading(reading, evidence, {"join": [path, paths[0]]})


def _second_starts(columns: Columns, log: LogColumns) -> Iterator[dict[str, Any]]:
    """An unknown label that begins every server's log, and is rare afterwards, may be a restart."""
    servers, firsts = np.unique(columns["process"].codes, return_index=True)
    firsts = firsts[servers >= 0]
    is_unknown = columns["kind"].among(["internal"]) & ~log.present(MEANING)
    for path in log.label_columns() if len(firsts) else ():
        label = log.table.column(path).texts()[firsts[0]].as_py() or ""
        starts = log.table.column(path).among([label]) & is_unknown
        again = starts.sum() - len(firsts)
        if starts[firsts].all() and 0 < again <= (len(starts) - len(firsts)) / 5:
            source = {"column": path, "values": {label: "restart"}, "default": "internal"}
            yield describe_reading(
                f"`{label}` is a restart", f"`{label}` begins each server's log", source
            )


def _numbers(rows: Bool, log: LogColumns) -> Iterator[tuple[str, Source, Values]]:
    """Yields each label that has a number in all of some rows, with its source and its values."""
    for path in log.paths:
        column = log.table.column(path)
        if path in log.slots or not rows.any() or not column.present[rows].all():
            continue
        if all(text.isdecimal() for text in log.examples(path)):
            yield path, {"column": path}, column
            continue
        texts = column.texts()
        for label in dict.fromkeys(re.findall(NUMBERED, texts[int(rows.argmax())].as_py())):
            before = rf"\b{label}(?: ?[=:] ?| )"
            numbers = Values.of_texts(
                pc.extract_regex(texts, rf"{before}(?P<number>\d+)").flatten()[0].cast(pa.string())
            )
            if numbers.present[rows].all():
                yield label, {"column": path, "pattern": rf"{before}(\d+)"}, numbers


def _other_terms(columns: Columns, log: LogColumns) -> Iterator[dict[str, Any]]:
    """One label of terms, such as ``t``, may mean something else in a log that also has another."""
    nothing = Values.absent(len(log.table))
    rows = (
        columns.get("raft.role", nothing).among(["leader"])
        | columns.get("raft.vote", nothing).present
    )
    chosen = columns["raft.term"].texts()
    for label, source, values in _numbers(rows, log):
        is_same = values.only(columns["raft.term"].present | (not log.label)).texts().equals(chosen)
        if (
            label.lower().replace("_", "") in listed("@term @raft.term")
            and label != "t"
            and not is_same
        ):
            yield describe_reading(
                f"only `{label}` gives the term", "the log has several labels for a term", source
            )


def _unseen_terms(columns: Columns, log: LogColumns) -> Iterator[dict[str, Any]]:
    """Two processes may lead at once under different numbers.

    That is possible if followers log these numbers too, as they do ballots.
    """
    leads = columns["name"].among(["lock.grant", "lock.keep"])
    follows = columns["name"].among(["lock.expire"])
    for label, source, values in _numbers(leads, log):
        of_leaders, of_followers = (set(values.only(rows).labels) for rows in (leads, follows))
        is_process = is_named(label, "process", "time") or label in log.used
        if len(of_leaders) > 1 and of_leaders & of_followers and not is_process:
            yield describe_reading(
                f"each `{label}` has its own leader",
                f"leaders and followers log a `{label}`",
                source,
            )
