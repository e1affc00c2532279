"""Delta tables, as deltalake writes them."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pyarrow as pa
import pytest
lazy from deltalake import DeltaTable, write_deltalake

import tracekit
from tests.inputs.find.support import elections, with_times
from tests.inputs.support import events, run
from tracekit.inputs.find.delta_tables import list_delta_files
from tracekit.inputs.find.table_parts import as_file, parts_of
from tracekit.trace.parquet import read_table

pytestmark = [pytest.mark.usefixtures("in_own_folder"), pytest.mark.slow]

MAPPED = {"delta.columnMapping.mode": "name"}
PROBE = {"node": "probe", "role": "follower", "term": 1}
REWRITES = {
    "compact": lambda table: table.optimize.compact(),
    "z-order": lambda table: table.optimize.z_order(["role"]),
    "delete": lambda table: table.delete("node = 'probe'"),
    "update": lambda table: table.update({"term": "2"}, predicate="node = 'probe'"),
    "merge": lambda table: (
        table.merge(pa.Table.from_pylist([PROBE]), "s.node = t.node", "s", "t")
        .when_matched_delete()
        .execute()
    ),
    "replace": lambda table: write_deltalake(
        table, pa.table(table.scan(predicate="node = 'probe'")), mode="overwrite", predicate="node = 'probe'"
    ),
}  # fmt: skip


def append(table: pa.Table, size: int = 100, **options) -> DeltaTable:
    for start in range(0, len(table), size):
        write_deltalake("run", table.slice(start, size), mode="append", **options)
    return DeltaTable("run")


def commit(version: int) -> Path:
    return Path(f"run/_delta_log/{version:020}.json")


def drop_early_commits(table: DeltaTable) -> None:
    table.create_checkpoint()
    for version in range(table.version()):
        commit(version).unlink()


def judge(path: str = "run") -> int:
    return tracekit.analyze(path).exit_code


@pytest.mark.parametrize("broken", [False, True])
def test_a_table_lacks_its_removed_files_and_keeps_the_order_of_a_write(broken: bool) -> None:
    append(pa.Table.from_pylist(elections(broken=not broken)))
    write_deltalake("run", pa.Table.from_pylist(elections(broken=broken)), mode="overwrite")
    assert judge() == broken


@pytest.mark.parametrize("broken", [False, True])
@pytest.mark.parametrize("rewrite", ["compact", "z-order"])
def test_times_order_the_rows_of_a_rewritten_file(rewrite: str, broken: bool) -> None:
    REWRITES[rewrite](append(with_times(elections(broken=broken)), 4))
    assert judge() == broken


@pytest.mark.parametrize("rewrite", REWRITES)
def test_a_rewritten_file_without_times_decides_nothing(rewrite: str) -> None:
    rows = pa.Table.from_pylist([*elections(broken=True), PROBE])
    REWRITES[rewrite](append(rows, 7 if rewrite == "compact" else 100))
    code, output = run("analyze run")
    assert code == 3 and "add a `seq` column" in output
    assert not parts_of(Path("run")), "it must not be read in pieces either"


def test_equal_times_in_a_compacted_file_accuse_nobody() -> None:
    append(with_times(elections(), rows_per_tick=100), 4).optimize.compact()
    assert judge() == 3


def test_files_from_before_and_after_a_rewrite_keep_their_order() -> None:
    append(pa.Table.from_pylist([row for row in elections(broken=True) if row["node"] == "n2"]))
    append(pa.Table.from_pylist([PROBE, PROBE | {"node": "n3"}])).delete("node = 'probe'")
    append(pa.Table.from_pylist([row for row in elections() if row["node"] == "n1"]))
    assert len(list_delta_files(Path("run")).rewritten) == 1
    assert judge() == 1


@pytest.mark.parametrize("broken", [False, True])
def test_a_checkpoint_replaces_the_start_of_the_log(broken: bool) -> None:
    drop_early_commits(append(with_times(elections(broken=broken)), 4))
    assert judge() == broken


def test_a_dropped_commit_may_have_been_a_compaction() -> None:
    append(pa.Table.from_pylist(elections()), 4).optimize.compact()
    drop_early_commits(append(pa.Table.from_pylist([PROBE])))
    assert judge() == 3


@pytest.mark.parametrize("options", [{}, {"configuration": MAPPED}])
@pytest.mark.parametrize("place", ["run", "run.zip", "."])
def test_partitions_come_from_the_log(options: dict, place: str) -> None:
    keys = ["a b", "007", "50%", "x/y=%20", None]
    rows = [{"number": number, "key": key} for number, key in enumerate(keys)]
    append(pa.Table.from_pylist(rows), partition_by=["key"], **options)
    assert read_table(as_file(Path("run"))).sort_by("number").to_pylist() == rows

    shutil.rmtree("run")
    append(pa.Table.from_pylist(events(stale=True)), partition_by=["process"], **options)
    if place == "run.zip":
        shutil.make_archive("run", "zip", base_dir="run")
        shutil.rmtree("run")
    assert judge(place) == 1


def test_nested_mapped_columns_are_refused() -> None:
    append(pa.table({"node": ["n1"], "state": [{"term": 1}]}), configuration=MAPPED)
    code, output = run("analyze run")
    assert code == 2 and "nested columns" in output


@pytest.mark.parametrize("step", [1, -1])
def test_a_deletion_vector_hides_only_its_rows(step: int) -> None:
    configuration = {"delta.enableDeletionVectors": "true"}
    append(pa.table({"number": [1, 2, 3]}), configuration=configuration)
    append(pa.table({"number": [4]}))
    actions = map(json.loads, commit(0).read_text().splitlines())
    file = next(action["add"] for action in actions if "add" in action)
    # deltalake does not write such vectors. This one deletes the second row.
    bitmap = "^Bg9^0rr910000000000iXQKl0rr91000005c8Xg0rr91"
    vector = {"storageType": "i", "pathOrInlineDv": bitmap, "sizeInBytes": 34, "cardinality": 1}
    actions = [{"add": file | {"deletionVector": vector}}, {"remove": file}][::step]
    commit(2).write_text("\n".join(map(json.dumps, actions)))
    assert sorted(read_table(as_file(Path("run")))["number"].to_pylist()) == [1, 3, 4]
    assert not parts_of(Path("run"))


@pytest.mark.parametrize(
    "damage",
    [
        lambda: commit(0).unlink(),
        lambda: commit(1).unlink(),
        lambda: commit(2).write_text('{"add": "part.parquet"}'),
        lambda: commit(2).write_text("{"),
        lambda: [commit(version).unlink() for version in range(3)],
        lambda: DeltaTable("run").delete(),
    ],
)
def test_a_log_that_cannot_be_followed_is_refused(damage) -> None:
    append(with_times(elections()), 4)
    damage()
    code, output = run("analyze run")
    assert code == 2 and "deltalake.DeltaTable('run')" in output


def test_a_missing_file_is_an_error() -> None:
    Path(append(with_times(elections()), 4).file_uris()[1]).unlink()
    assert run("analyze run")[0] == 2


def test_without_deltalake_the_error_names_the_extra() -> None:
    Path("run/_delta_log").mkdir(parents=True)
    program = "import sys, tracekit; sys.modules['deltalake'] = None; tracekit.analyze('run')"
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True)
    assert "tracekit[delta]" in result.stderr
