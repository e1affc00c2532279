"""Deep nesting in what tracekit stores or is configured with is a clear error, never an internal
one.
"""

from pathlib import Path

import pyarrow.parquet as pq
import pytest

import tracekit
from tests.report.ci.conftest import analyze
from tracekit.trace.parquet import to_table

pytestmark = pytest.mark.parametrize("levels", [300, 900, 990, 100_000])


@pytest.fixture
def nested(levels, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return "[" * levels + "]" * levels


def test_deep_nesting_in_the_settings_is_refused(nested):
    Path("tracekit.toml").write_text(f"assume.initial = {nested}")
    done = analyze("raft-healthy")
    assert done.code == 2 and "TK340" in done.err and "nested more than 100 levels" in done.err


def test_deep_nesting_in_dotted_keys_of_the_settings_is_refused(nested, levels):
    Path("tracekit.toml").write_text(f"assume.initial{'.a' * min(levels, 2000)} = 1")
    done = analyze("raft-healthy")
    assert done.code == 2 and "nested more than 100 levels" in done.err


def test_deep_nesting_in_a_baseline_is_refused(nested):
    Path("known.json").write_text(f'{{"schema": "tracekit.baseline/1", "accepted": [{nested}]}}')
    done = analyze("raft-healthy --baseline known.json")
    assert done.code == 2 and "TK344" in done.err and "nested more than 100 levels" in done.err


def test_deep_nesting_in_parquet_metadata_is_refused(nested):
    table = to_table(tracekit.read_trace("history-stale-read"))
    metadata = table.schema.metadata | {b"tracekit.run": f'{{"initial": {nested}}}'}
    pq.write_table(table.replace_schema_metadata(metadata), "run.parquet")
    done = analyze("run.parquet")
    assert done.code == 2 and "TK107" in done.err and "nested more than 100 levels" in done.err
