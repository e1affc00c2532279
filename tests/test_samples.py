"""The sample traces are what their manifest says: made again they are the same, and every verdict
stands.
"""

import shutil
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

import pyarrow.parquet as pq
import pytest

from sample_traces import recipes
from tests.support.boundaries import cases
from tests.support.samples import result_of
from tracekit.registry import checks
from tracekit.trace.parquet import read_parquet, to_table

FOLDER = Path(__file__).parents[1] / "sample_traces"
MANIFEST: list[dict[str, Any]] = tomllib.loads((FOLDER / "MANIFEST.toml").read_text())["sample"]


SAMPLES = {f"{sample.name}.parquet": sample for sample in recipes.SAMPLES}


def test_the_manifest_names_every_file() -> None:
    named = {entry["path"] for entry in MANIFEST}
    assert named == {path.name for path in FOLDER.glob("*.parquet")} == set(SAMPLES)


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize("entry", MANIFEST, ids=lambda e: e["path"])
def test_a_sample_is_what_its_generator_makes(entry: dict[str, Any]) -> None:
    trace = read_parquet(FOLDER / entry["path"])
    again = SAMPLES[entry["path"]].make()
    assert to_table(again).equals(to_table(trace), check_metadata=True), (
        "python sample_traces/generate.py makes it anew"
    )


@pytest.mark.parametrize("entry", MANIFEST, ids=lambda e: e["path"])
def test_a_sample(entry: dict[str, Any]) -> None:
    result = result_of(Path(entry["path"]).stem)
    assert (str(result.verdict), result.exit_code, result.trace.events) == (
        entry["verdict"],
        entry["exit_code"],
        entry["events"],
    )
    assert {c.check: str(c.verdict) for c in result.required} == entry["required"]
    if "shows" in entry:
        name, _, anomaly = entry["shows"].partition(": ")
        found = next(c for c in result.required if c.check == name)
        assert anomaly in {v.anomaly for v in found.violations}
        assert result.exit_code == 1


@pytest.mark.sweep(quick=67)
@pytest.mark.parametrize("entry", MANIFEST, ids=lambda e: e["path"])
def test_a_sample_is_small_enough_to_read(entry: dict[str, Any]) -> None:
    assert entry["events"] <= 1500


def test_every_check_is_violated_by_a_sample_or_a_boundary_case_or_is_never_required() -> None:
    shown = {entry["shows"].partition(":")[0] for entry in MANIFEST if "shows" in entry}
    tested = {case.check for case in cases() if case.expected.startswith("violated")}
    required = {
        name for name, check in checks().items() if not check.measured and check.asked is None
    }
    assert not required - shown - tested, (
        "add a violation to tests/checks/FAMILY/testdata/CHECK.txt"
    )
    rungs = {name for name in checks() if name.partition(".")[0] in ("consistency", "session")}
    assert not rungs - shown, "stores claim them, and --expect requires them"


@pytest.mark.slow
def test_generating_leaves_equal_tables_alone(tmp_path: Path) -> None:
    copy = Path(shutil.copytree(FOLDER, tmp_path / FOLDER.name))
    other_bytes = copy / "raft-healthy.parquet"
    stale = copy / "dht.parquet"
    pq.write_table(to_table(read_parquet(other_bytes)), other_bytes, compression="none")
    kept = other_bytes.read_bytes()
    shutil.copy(other_bytes, stale)
    done = subprocess.run(
        [sys.executable, copy / "generate.py"], capture_output=True, text=True, check=True
    )
    assert done.stdout == "wrote dht.parquet\n"
    assert other_bytes.read_bytes() == kept != (FOLDER / other_bytes.name).read_bytes()
    assert (copy / "MANIFEST.toml").read_text() == (FOLDER / "MANIFEST.toml").read_text()
