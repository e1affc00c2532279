"""Links the chunks of logs that templates describe.

Only the run's sample goes through `tracekit.inputs.read.descriptions.linking.run`. It has every
name that the logs use, so it shows which process each name in a chunk means.
"""

from collections.abc import Mapping, Sequence

import numpy as np
import pyarrow as pa

from tracekit.analysis.parts.rows import stack, with_columns
from tracekit.inputs.read.descriptions.linking.vectors import AS_WRITTEN, with_processes
from tracekit.trace.columns import from_arrow, matching
from tracekit.trace.join import first_seqs, has_line_order
from tracekit.trace.schema import NAMES, Kind
from tracekit.trace.trace import Trace, without_columns

Meanings = Mapping[str, Mapping[str, str]]
"""For each column that names processes, what each name means. It is empty if no templates describe
the run."""


def is_unlinked(log: Trace) -> bool:
    """Whether templates describe a log, so that its run must be linked."""
    return log.run.marks.is_unlinked


def as_one_log(rows: Trace) -> Trace:
    """Removes from a log's stacked chunks what they had only in case the whole log needed it."""
    if not is_unlinked(rows):
        return rows
    if not has_line_order(rows):
        rows = without_columns(rows, ["index"])
    # Only a log without events stands for a process that has none.
    return _without_idle_processes(rows) if len(rows) else rows


def find_meanings(samples: Sequence[Trace], linked: Trace) -> Meanings:
    """Compares the samples of a run's logs with what joining and linking have made of them."""
    if not any(map(is_unlinked, samples)):
        return {}
    written = stack(samples)
    meanings: dict[str, dict[str, str]] = {column: {} for column in NAMES}
    for column in meanings.keys() & written.columns.keys() & linked.columns.keys():
        pairs = zip(
            _strings(written, column).to_pylist(), _strings(linked, column).to_pylist(), strict=True
        )
        meanings[column] = {name: process for name, process in pairs if name is not None}
    return meanings


def link_chunk(chunk: Trace, meanings: Meanings) -> Trace:
    """Gives a chunk the names that its run uses."""
    if not meanings:
        return chunk
    for column, meaning in meanings.items():
        if column in chunk and any(name != process for name, process in meaning.items()):
            names = _strings(chunk, column).dictionary_encode()
            processes = pa.array(
                [meaning.get(name, name) for name in names.dictionary.to_pylist()], pa.string()
            )
            chunk = with_columns(chunk, **{column: from_arrow(processes.take(names.indices))})
    return chunk if "vclock" in chunk else _without_idle_processes(chunk)


def has_changed(earlier: Trace, later: Trace, meanings: Meanings) -> bool:
    """Whether a run that has grown is linked differently than when it had the `earlier` sample."""
    if not meanings:
        return False
    for column in earlier.columns.keys() & meanings.keys():
        if not set(_strings(earlier, column).drop_null().to_pylist()) <= set(
            meanings[column].values()
        ):
            return True
    return has_line_order(earlier) != has_line_order(later)


def without_open_links(log: Trace) -> Trace:
    """Removes what cannot be linked before the run has ended.

    That is vectors, snapshots, and ids that senders count.
    """
    if not is_unlinked(log):
        return log
    dropped = [
        *AS_WRITTEN.values(),
        *(name for name in log.columns if name.startswith("snapshot.")),
    ]
    peer = log.get("peer")
    if peer is not None and (peer.filled & log.is_kind(Kind.RECEIVE)).any():
        dropped += ["peer", "message"]
    if any(name.startswith("snapshot.") for name in log.names):
        names = _strings(log, "name")
        is_of_snapshot = matching(names.fill_null(""), r"^snapshot\.")
        log = with_columns(
            log, name=from_arrow(names.take(pa.array(np.arange(len(log)), mask=is_of_snapshot)))
        )
    return without_columns(log, dropped)


def _without_idle_processes(rows: Trace) -> Trace:
    return with_processes(rows, list(first_seqs(rows)))


def _strings(trace: Trace, column: str) -> pa.Array:
    return trace.columns[column].to_arrow().cast(pa.string())
