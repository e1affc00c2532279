"""Simulated Raft runs that are too long to hold in memory.

The clients read, write and compare-and-set.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from reference_impls.protocols.raft.protocol import DESIGN
from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.recording import Recording
from reference_impls.runtime.reference import declared, plan_of
from reference_impls.runtime.settings import coverage
from tracekit.protocols import Simulation
from tracekit.trace.parquet import to_table
from tracekit.trace.run import Run

ROW_GROUP = 250_000
DIGEST = "raft.apply_digest"


class Spool(Recording):
    """A recording that moves its rows to a new file whenever it has a row group."""

    def __init__(self, folder: Path, run: Run, rows: int) -> None:
        super().__init__()
        self.folder = folder
        self.run = run
        self.rows = rows
        self.files: list[Path] = []
        self.written: Counter[str] = Counter()

    def _row(
        self,
        process: str,
        kind: str,
        name: str | None,
        true_time_ns: int,
        fields: Mapping[str, Any],
    ) -> None:
        if len(self) >= self.rows:
            self.flush()
        super()._row(process, kind, name, true_time_ns, fields)

    def flush(self) -> None:
        """Writes the rows so far, and forgets them."""
        processes = self.processes
        trace = self.trace(replace(self.run, coverage=coverage(processes)))
        before = np.array([self.written[name] for name in trace.processes])
        self.written.update(
            dict(zip(trace.processes, np.bincount(trace.process).tolist(), strict=False))
        )
        self.files.append(self.folder / f"{len(self.files)}.parquet")
        pq.write_table(
            to_table(replace(trace, seq=trace.seq + before[trace.process])), self.files[-1]
        )
        super().__init__()
        self.processes = processes


def healthy(path: Path, operations: int, rows: int = ROW_GROUP) -> None:
    """The run that ``tracekit simulate raft --seed 7`` gives for this many operations, with about
    27 events each.
    """
    plan = plan_of(DESIGN, Simulation(DESIGN.default_nodes, seed=7, operations=operations))
    with TemporaryDirectory(dir=path.parent) as folder:
        spool = Spool(Path(folder), declared(plan), rows)
        Cluster(plan, spool).run()
        spool.flush()
        schemas = [pq.read_schema(file) for file in spool.files]
        types = {field.name: field.type for schema in reversed(schemas) for field in schema}
        schema = pa.schema(types, schemas[-1].metadata)
        with pq.ParquetWriter(path, schema, compression="zstd") as writer:
            for table in map(pq.read_table, spool.files):
                columns = [
                    table[n] if n in table.column_names else pa.nulls(len(table), t)
                    for n, t in types.items()
                ]
                writer.write_table(pa.table(columns, names=list(types)).cast(schema))


def broken(path: Path, operations: int) -> None:
    """The same run, in which one server applies another command after nine tenths of it."""
    with TemporaryDirectory(dir=path.parent) as folder:
        source = Path(folder) / "healthy.parquet"
        healthy(source, operations)
        plant_violation(source, path)


def plant_violation(source: Path, path: Path) -> None:
    """Copies a run, and changes the digest of one applied entry."""
    with (
        pq.ParquetFile(source) as file,
        pq.ParquetWriter(path, file.schema_arrow, compression="zstd") as writer,
    ):
        applies = np.flatnonzero(file.read([DIGEST])[DIGEST].is_valid().to_numpy())
        row = int(applies[np.searchsorted(applies[:-1], file.metadata.num_rows * 9 // 10)])
        for group in range(file.num_row_groups):
            table = file.read_row_group(group)
            if 0 <= row < len(table):
                digests = table[DIGEST].to_pylist()
                digests[row] = "planted"
                column = pa.array(digests).cast(table[DIGEST].type)
                table = table.set_column(table.column_names.index(DIGEST), DIGEST, column)
            row -= len(table)
            writer.write_table(table)
