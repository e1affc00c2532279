"""The pages on the trace format and on each domain's fields and events."""

from __future__ import annotations

from docs.generate.markdown import inline, table
from tracekit.trace.schema import FIELDS, NEMESIS, VERSION, Field
from tracekit.vocabulary import vocabularies

FORMAT = """# Trace format

A trace holds one run, with one row for each event. This page describes version {version} of the format as Parquet. The
same columns work in [JSON Lines](../guides/recording.md#other-languages) and CSV, where lists, vector clocks and
transactions are written as JSON.

Rows may be in any order. A process's events are ordered by `seq`, or by their position in the file if there is no `seq`.
Leave out the columns that you do not have, and use null where an event has no value. tracekit keeps and shows any other
columns that you add.

## Columns

{columns}

The fields of a protocol are named `domain.field`, and [Fields and events](vocabulary.md) lists them. Fields named
`domain.message_*` are the contents of a message. If both the send and the receive have such a field, its values must be
equal. The two events may have different names.

Faults such as partitions and clock steps have the kind `fault` and belong to the pseudo-process `{nemesis}`. They are
outside happens-before and vector clocks. A `crash` or `restart` belongs to the process that it affects.

## Metadata

All keys of the Parquet schema's metadata are optional.

| Key | Value |
| --- | --- |
| `tracekit.version` | `{version}` |
| `tracekit.processes` | A JSON list of process names. If `vclock` is a list, this is required and gives its order. |
| `tracekit.run` | A JSON object with [what the run declares](#what-a-run-declares). |
| `tracekit.set_aside` | The input that a reader skipped, as JSON: `{{"counts": {{reason: count}}, "first": [...]}}`. |
| `tracekit.accounts` | The [lines that were not understood](../concepts/incomplete-logs.md#unreadable-lines) when \
the trace was converted. |
| `tracekit.complete` | `true`, written when the file is closed. Without it, the result notes that the end may be missing. |

tracekit writes a checksum for each data page, and reports a damaged page as error TK105. A file gets its final name only
once it is complete.

CSV has no metadata, so it loses what the run declares. If lines that were not understood affect a verdict, the first row
records them in the column `tracekit.metadata`.

### What a run declares

| Key | Meaning |
| --- | --- |
| `system`, `protocol`, `network`, `seed`, `command` | What ran, and how to run it again. |
| `n`, `f` | How many processes run the protocol, and how many of them may be faulty. |
| `byzantine` | The processes that are known to be Byzantine. The rules apply only to the others. |
| `claims` | Globs of the checks that the run should pass. They decide the verdict. |
| `unsure`, `unread` | A mapping's open questions. `unsure` turns violations into UNKNOWN, and `unread` does that to passes. |
| `undecidable` | Globs of the checks for which this kind of log may lack evidence. They do not count if they are UNKNOWN. |
| `model` | The [model](models.md) of the operations, such as `kv`. |
| `model_inferred` | `true` if a reader chose `model`. Results then call the model inferred rather than declared. |
| `clocks` | For each process, the name of its clock or `{{"skew_ns": bound}}`. By default, one shared clock is assumed. |
| `coverage` | For each process, `{{"start": bool, "end": bool}}`: whether its first and last events were recorded. \
`"all": true` adds that it left out no kind of event. |
| `tracekit.excerpt` | The mark that [shrinking](../guides/shrink.md) leaves, with the violation and the options it needs. |
| `repeats` | `"keep"` if identical lines are separate events, or `"drop"` if they are duplicates. `convert` writes \
`"unknown"` if it cannot tell. |
| `channels` | Any of `reliable`, `fifo` and `duplicates`, each true or false. |
| `bounds` | Any of `delay_ns`, `skew_ns`, `drift_ppm`, `gst_ns`, `lease_ns`, `settle_ns`, `staleness_ns` and \
`staleness_versions`, each an integer. |
| `quiescent` | Whether the system was left idle at the end until nothing changed. |

## A minimal trace

```python
import pyarrow as pa
import pyarrow.parquet as pq

table = pa.table({{"process": ["n1", "n2"], "kind": ["send", "receive"], "message": [1, 1]}})
pq.write_table(table, "tiny.parquet")
```

```sh
tracekit analyze tiny.parquet
```
"""

VOCABULARY = """# Fields and events

These are the fields and event names that each family of checks reads, in addition to the columns of the
[trace format](trace-format.md). [What to log](../guides/what-to-log.md) shows which ones to start with."""


def format_page() -> str:
    """The columns and the metadata of a trace."""
    return FORMAT.format(version=VERSION, nemesis=NEMESIS, columns=_fields(FIELDS))


def vocabulary_page() -> str:
    """A section for each domain."""
    parts = [VOCABULARY]
    for entry in vocabularies().values():
        parts += [f"## {entry.domain}", f"{entry.summary}."]
        if entry.fields:
            parts.append(_fields(entry.fields))
        if entry.events:
            parts.append(
                table(("Event", "Meaning"), ((f"`{name}`", inline(text)) for name, text in entry.events.items()))
            )
    return "\n\n".join(parts)


def _fields(fields: tuple[Field, ...]) -> str:
    def meaning(field: Field) -> str:
        required = " Required." if field.required else ""
        unit = f" Unit: {field.unit}." if field.unit else ""
        return inline(f"{field.meaning}{required}{unit}")

    return table(
        ("Column", "Type", "Meaning"), ((f"`{field.name}`", inline(field.type), meaning(field)) for field in fields)
    )
