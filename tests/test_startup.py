"""A small history costs little more than its imports, so these tests count them."""

from pathlib import Path
from random import Random

import pytest

from tests.inputs.read.logs import LOGS
from tests.support.startup import loaded_by
from tracekit.inputs.recognize.signatures import SIGNATURES
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.parquet import write_parquet

pytestmark = pytest.mark.slow

MAX_MODULES = 325
"""How many of tracekit's modules and packages a small history may import. A module takes about
half a millisecond."""
SLOW_TO_IMPORT = {
    "pandas",
    "llvmlite.binding",
    "pyarrow.compute",
    "numpy.ma",
    "importlib.metadata",
    "tomllib",
    "rich",
    "msgspec",
}


@pytest.mark.parametrize("format", ["jepsen-edn", "jepsen-log", "tracekit-jsonl", "parquet"])
def test_a_small_history_imports_only_its_reader_and_its_checks(
    format: str, tmp_path: Path
) -> None:
    log = LOGS.get(format, LOGS["jepsen-edn"])
    path, _ = log.store(log.write(Random(0), False), tmp_path)
    if format == "parquet":
        trace = read_trace(path)
        path.unlink()
        write_parquet(trace, path)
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


def test_asserting_on_a_list_of_calls_imports_nothing_slow() -> None:
    histories = [
        [("a", "write", "x", 1, 0, None), ("b", "read", "x", 1, 2, 3), ("b", "read", "x", 1, 4, 5)],
        [(1, "PUT", 7, "é", 0.5, 1.5), (2, "GET", 7, "é", 2.5, 3.5)],
        [("a", "cas", None, (None, 2), 0, 1), ("b", "read", None, 2, 2, 3)],
        [("a", "read", "x", None, 0, 1), ("b", "read", "x", None, 2, 3)],
    ]
    loaded = loaded_by(
        "from tracekit.testing import assert_linearizable\n"
        f"for history in {histories!a}: assert_linearizable(history)"
    )
    assert not loaded & {"pandas", "pyarrow.compute", "llvmlite.binding"}


@pytest.mark.parametrize("sample", ["history-stale-read", "raft-healthy"])
def test_a_run_without_json_does_not_import_its_parser(sample: str) -> None:
    loaded = loaded_by(
        f"from tracekit.cli.main import main\ntry: main(['analyze', {sample!r}])\n"
        "except SystemExit as end: assert end.code in (0, 1)"
    )
    assert "msgspec" not in loaded
