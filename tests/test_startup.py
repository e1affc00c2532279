"""A small history costs little more than its imports, so these tests count them."""

from __future__ import annotations

from pathlib import Path
from random import Random

import pytest

from tests.inputs.read.logs import LOGS
from tests.startup import loaded_by
from tracekit.inputs.recognize.signatures import SIGNATURES
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.parquet import write_parquet

MAX_MODULES = 300
"""How many of tracekit's modules a small history may import. Each takes about half a
millisecond."""
SLOW_TO_IMPORT = {
    "pandas",
    "llvmlite.binding",
    "pyarrow.compute",
    "numpy.ma",
    "importlib.metadata",
    "tomllib",
    "rich",
}


@pytest.mark.slow
@pytest.mark.parametrize("format", ["jepsen-edn", "jepsen-log", "tracekit-jsonl", "parquet"])
def test_a_small_history_imports_only_its_reader_and_its_checks(
    format: str, tmp_path: Path
) -> None:
    log = LOGS.get(format, LOGS["jepsen-edn"])
    path, _ = log.store(log.write(Random(0), False), tmp_path)
    if format == "parquet":
        write_parquet(read_trace(path), path)
    command = f"main(['analyze', {str(path)!r}])"
    loaded = loaded_by(
        f"from tracekit.cli.main import main\ntry: {command}\n"
        "except SystemExit as end: assert not end.code"
    )
    readers = {
        name
        for name, signature in SIGNATURES.items()
        if f"tracekit.inputs.read.formats.{signature.module}" in loaded
    }
    assert readers == {format} - {"parquet"}
    assert not loaded & {
        *SLOW_TO_IMPORT,
        "tracekit.checks.consistency.causal",
        "tracekit.checks.raft",
    }
    assert ("pyarrow.parquet" in loaded) == (format == "parquet")
    assert sum(name.startswith("tracekit.") for name in loaded) <= MAX_MODULES
