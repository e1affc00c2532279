"""The page on limits and security, whose numbers are the constants in the code."""

from __future__ import annotations

import re
from importlib import import_module

TEXT = """# Limits and security

## Input that is refused

If a file exceeds one of these limits, tracekit stops with exit code 2 and an error that names it.

| Input | Limit | Error | What to do |
| --- | --- | --- | --- |
| contents of a compressed file or an archive | {formats.compression.MAX_RATIO} times its size, or \
{formats.compression.SMALL:bytes} if that is more | TK117 | unpack it |
| contents that are unpacked in memory: archives, pipes, most compressed logs | half of the available memory | TK114 | \
save them as plain files |
| a Parquet file that is read as a whole, after decompression | the available memory, or half of it with a mapping \
| TK114 | see [large runs](../guides/large-runs.md) |
| files and folders in an archive | {inputs.containers.MAX_MEMBERS} | TK117 | unpack those that you need |
| a path in an archive | {base.nesting.MAX_DEPTH} levels; in tar, {inputs.containers.MAX_TAR_HEADER:bytes} with its \
attributes | TK117 | unpack the archive |
| nested containers | only a compressed archive, or compressed files in an archive | TK201 | \
unpack the outer one |
| a line, except in spans, Chrome traces, Jepsen histories and dbcop's JSON | {formats.text.MAX_LINE:bytes} | TK117 | \
write one event on each line |
| a line in a log that is followed or read in parts | about {inputs.in_pieces.reader.MAX_PENDING:bytes} | TK114 | \
write one event on each line |
| a first line whose start shows no known format | {formats.text.MAX_FIRST_LINE:bytes} | TK117 | \
name the format with `--from` |
| unrelated output before the first event in a server's log | about {inputs.recognition.MAX_SET_UP:bytes} | TK117, TK201 | \
name the format with `--from` |
| columns in CSV or Parquet | {trace.assemble.MAX_COLUMNS} | TK117 | export those that you need |
| processes in a file | {trace.assemble.MAX_PROCESSES} | TK117 | let `process` name a node or a client, not a request |
| entries of all vector clocks | {trace.vectors.MAX_ENTRIES}; in ShiViz logs, {formats.vector_clocks.MAX_ENTRIES} | \
TK207, TK205 | record message ids instead |
| nesting in mappings, configuration files, baselines and a trace's metadata | {base.nesting.MAX_DEPTH} levels | \
TK204, TK340, TK344, TK107 | flatten it |
| a predicate | {order.expressions.MAX_LENGTH} characters, {order.expressions.MAX_DEPTH} levels | TK304 | \
write a [monitor](../guides/monitors.md) |
| a regular expression | {formats.expressions.MAX_LENGTH} characters; {mappings.patterns.TIME_LIMIT_S:g} s of \
backtracking on one line | TK203 | simplify it |

The [OTLP receiver](../guides/spans.md#receiving-spans-from-a-running-program) responds with status 413 to a request of
more than {record.otlp.MAX_REQUEST_BYTES:bytes}, before or after decompression. Send smaller batches. When its file
would exceed {record.otlp.MAX_TOTAL_BYTES:bytes}, it responds with 507, stops, and keeps what it has.

## Input that is skipped

If a file exceeds one of these limits, tracekit reads the rest of it and says what it skipped.

| Input | Limit | What happens beyond it |
| --- | --- | --- |
| nesting of a record | {base.nesting.MAX_DEPTH} levels in EDN, and at least as many in JSON; in protobuf and Parquet, \
whatever their libraries allow | A record that cannot be parsed is skipped, and checks that may need it are \
UNKNOWN. A JSON document with a mapping (TK117) or a Parquet file (TK105) is refused. |
| distinct fields in tracekit's JSON Lines | {formats.native.recording.MAX_FIELDS} | Further fields of your own are \
skipped, and checks that may need them are UNKNOWN. |
| distinct keys in a Jepsen history | {kernels.edn.MAX_KEYS} | Operations with further keys are skipped, and checks \
are UNKNOWN. |
| distinct attributes of spans | {formats.tracing.attributes.MAX_COLUMNS}, and down to \
{formats.tracing.attributes.MIN_COLUMNS} in a large file | The rarest are dropped. If a mapping reads one of those, \
the file is refused (TK117). |

## What is shown

These limits never change a verdict.

| Output | Limit |
| --- | --- |
| violations of one check in the terminal | {report.terminal.SHOWN_VIOLATIONS} |
| violations of one run that get a [cause](../guides/what-to-log.md#to-find-the-cause-of-a-stale-read) | {causes.search.MAX_CAUSES} |
| characters of a quoted line | {causes.log_files.MAX_QUOTED} in a finding, {base.words.SHOWN} in an error |
| shapes of [lines that were not understood](../concepts/incomplete-logs.md#unreadable-lines) | {formats.accounting.MAX_SHAPES} in a file |
| size of the [report](../getting-started/report.md) | about {report.html.data.SIZE:bytes}; it always has room for \
{report.html.data.MIN_EVENTS} events |
| one value in the report | {report.html.packing.MAX_STRING_LENGTH} characters, or \
{report.html.packing.MAX_LIST_LENGTH} members of a list |
| operations that the report explains | {report.html.allowed.MAX_OPERATIONS}, in runs of up to \
{report.html.allowed.MAX_EVENTS} events |
| results in SARIF | {ci.sarif.RESULTS}, and {ci.sarif.BYTES:bytes} |
| explanations in JUnit XML | {ci.junit.TEXT_BYTES:bytes} |
| annotations on GitHub | {ci.github.ANNOTATIONS} of {ci.github.MESSAGE_BYTES:bytes} each, and a step summary of \
{ci.github.SUMMARY_BYTES:bytes} |
| events in an [export](../guides/inspecting.md#export-to-other-tools), which is refused beyond that (TK241) | Mermaid {exports.mermaid.MAX_EVENTS} \
(and {exports.mermaid.MAX_CHARACTERS} characters), Graphviz {exports.dot.MAX_EVENTS}, GraphML \
{exports.graphml.MAX_EVENTS} |

## What runs as code

All of these run with your privileges and without a sandbox.

| Code | When it runs |
| --- | --- |
| a [model](models.md), [monitors](../guides/monitors.md) or a [client](../guides/real-systems.md) in a Python file | when you \
name the file, or pass `--config` with a configuration file that names it. It may import the files next to it. |
| [plugins](../guides/plugins.md) | whenever you run tracekit with their package installed |
| the [kernel cache](../getting-started/installation.md#the-kernel-cache) | in large runs. It holds machine code, so whoever can write \
to it can run code as you. Never restore it in CI from a job that you do not trust. |
| a [query](../guides/sql.md) | when you give it to `tracekit sql`. It can read and write files. |
| the tasks of a [Dask cluster](../guides/large-runs.md) | when you name the cluster. Tasks and results are sent as pickles, so \
both sides must trust each other. |

`python -m tracekit` lets Python import modules from the current folder. In a folder that you do not trust, use the
command `tracekit`.

## What never runs as code

- **Traces, logs and excerpts.** If one declares a model in a Python file, the file is not run. A `source` that a trace
  names is never opened. Pickles are refused.
- **Archives.** They are read in memory, so the names in them never become paths on your disk.
- **Mappings and baselines.** They cannot name a file to read or to run.
- **Predicates.** tracekit parses them, and evaluates them itself.
- **A [configuration file](configuration.md) that tracekit finds by itself.** If it names a Python file, tracekit stops with TK342.

Such a file still chooses the checks, the mapping and the baseline, so use `--no-config` in a folder that you do not trust.
`--update-baseline` overwrites the file that it names only if that is a baseline. It creates a new one only in the
configuration file's folder, or under a name that ends in `.json`.
"""


def page() -> str:
    """The text, with each name in braces replaced by the value of that constant in `tracekit`."""

    def value(match: re.Match[str]) -> str:
        module, name, style = match.groups()
        constant = getattr(import_module(f"tracekit.{module}"), name)
        return size(constant) if style == "bytes" else format(constant, style or ",")

    return re.sub(r"\{([\w.]+)\.(\w+)(?::(\w+))?\}", value, TEXT)


def size(count: int) -> str:
    """A number of bytes in the largest unit that divides it."""
    units = {"GiB": 2**30, "GB": 10**9, "MiB": 2**20, "MB": 10**6, "KiB": 2**10, "bytes": 1}
    return next(f"{count // unit:,} {name}" for name, unit in units.items() if count % unit == 0)
