"""Compressed files, archives, and binary files that cannot be read."""

import gzip
import json
import shutil
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tests.inputs.forms import PACKERS, tar, zipped, zstd
from tests.inputs.read.formats.etcd.files import FAULTS
from tests.inputs.support import ROLES, events, run, save

pytestmark = pytest.mark.usefixtures("in_own_folder")

STALE, FRESH = (
    "".join(f"{json.dumps(row)}\n" for row in events(stale=stale)).encode()
    for stale in (True, False)
)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("name", PACKERS)
def test_a_lost_end_is_an_error_and_not_a_pass(name: str) -> None:
    writes = STALE[: STALE.index(b'{"process": "b"')]
    read = STALE[STALE.index(b'{"process": "b"') :]
    first = PACKERS[name](writes)
    second = PACKERS[name](read)
    save(
        {"whole": first + second, "cut": first + second[:-9], "damaged": first + b"?" + second[1:]}
    )
    assert run("analyze whole")[0] == 1
    for file in ("cut", "damaged"):
        code, output = run(f"analyze {file}")
        assert code == 2 and f"error[TK202]: the {name} data" in output


@pytest.mark.parametrize(
    "pack", [zstd, lambda data: zstd(tar({"log": data})), lambda data: zipped({"log": data})]
)
def test_contents_past_the_limit_are_refused(pack, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tracekit.inputs.open.compression.SMALL", 1000)
    monkeypatch.setattr("tracekit.inputs.open.compression.MAX_RATIO", 10)
    save({"packed": pack(FRESH + b"\n" * 1_000_000)})
    code, output = run("analyze packed")
    assert code == 2 and "TK117" in output and "10 times the size of the file" in output


@pytest.mark.slow
@pytest.mark.parametrize("pack", [tar, zipped, lambda files: tar(files, "w:gz")])
def test_an_archive_is_a_folder(pack) -> None:
    files = {
        "runs/good/h.jsonl": FRESH,
        "runs/bad/h.jsonl.gz": gzip.compress(STALE),
        "runs/notes.txt": b"hello\n",
    }
    save({"runs.pack": pack(files), "ci/artifacts.pack": pack(files)})
    for source in ("runs.pack", "ci"):
        code, output = run(f"analyze {source}")
        assert (
            code == 1
            and "2 runs" in output
            and "/runs/notes.txt: unknown file format" in output
            and "note: skipped " in output
        )
    assert run("analyze runs.pack/runs/good")[0] == 0
    assert len(tracekit.read_trace("runs.pack/runs/bad/h.jsonl.gz")) == 6
    assert run("analyze -", pack(files))[0] == 1
    assert sorted(path.name for path in Path().iterdir()) == ["ci", "runs.pack"]


@pytest.mark.slow
def test_a_format_of_folders_in_an_archive() -> None:
    shutil.make_archive("cluster", "tar", FAULTS)
    packed, plain = (tracekit.analyze(source) for source in ("cluster.tar", FAULTS))
    assert [(c.check, c.verdict) for c in packed.checks] == [
        (c.check, c.verdict) for c in plain.checks
    ]
    assert len(packed.execution.trace) == len(plain.execution.trace) > 100


def test_names_in_an_archive_stay_inside_it() -> None:
    save(
        {
            "m.toml": ROLES,
            "a.tar": tar(dict.fromkeys(("../n1.log", "/n2.log"), b"became leader in term 1\n")),
        }
    )
    code, output = run("analyze a.tar --from m.toml")
    assert code == 1 and "n1.log:1" in output and "n2.log:1" in output


def test_a_damaged_archive_is_an_error() -> None:
    whole = tar({"a/h.jsonl": FRESH, "b/h.jsonl": STALE})
    second = whole.index(b"b/h.jsonl")
    damaged = {
        "cut-between": whole[:second],
        "cut-inside": whole[: second + 600],
        "two-in-one": tar({"a": FRESH}) + whole,
        "bad-header": whole[:second] + b"c" + whole[second + 1 :],
        "zip": zipped({"h.jsonl": STALE})[:-30],
    }
    save(damaged)
    for name in damaged:
        code, output = run(f"analyze {name}")
        assert code == 2 and "the archive is damaged" in output, name


def test_no_output_overwrites_an_archive() -> None:
    save({"run.tar": tar({"h.jsonl": FRESH})})
    assert "TK305" in run("analyze run.tar --report run.tar")[1]
    assert "TK305" in run("convert run.tar -o run.tar --to parquet")[1]


@pytest.mark.slow
def test_parquet_in_containers() -> None:
    pq.write_table(pa.Table.from_pylist(events(stale=True)), "run.parquet")
    data = Path("run.parquet").read_bytes()
    save({"run.gz": gzip.compress(data), "run.zip": zipped({"run.parquet": data})})
    assert [run(f"analyze {name}", data)[0] for name in ("run.gz", "run.zip", "-")] == [1, 1, 1]


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(("name", "contents", "words"), [
    ("run.xlsx", zipped({"[Content_Types].xml": b"<Types/>", "xl/workbook.xml": b""}), "save the sheet as CSV"),
    ("run.xlsx", zipped({"customXml/item1.xml": b"", "xl/workbook.xml": b""}), "save the sheet as CSV"),
    ("test.fressian", b"\xc0\xe4\xca\xf7\xcd\x01", "history.edn"),
    ("test.jepsen", b"JEPSEN\0\0\0\1", "history.edn"),
    ("run.db", b"SQLite format 3\0\x10\0", "sqlite3 -csv"),
    ("outer.tar", tar({"inner.zip": zipped({"h.jsonl": STALE})}), "unpack the outer one"),
])  # fmt: skip
@pytest.mark.parametrize("option", ["", "--from infer", "--from m.toml"])
def test_a_known_binary_is_named(name: str, contents: bytes, words: str, option: str) -> None:
    save({name: contents, "m.toml": ROLES})
    code, output = run(f"analyze {name} {option}")
    assert code == 2 and "error[TK201]: the file is " in output and words in output


@pytest.mark.slow
def test_no_file_of_an_archive_is_lost() -> None:
    save({"twice.tar": tar({"../h.jsonl": STALE, "h.jsonl": FRESH}), "m.toml": ROLES})
    save({"nested.tar": tar({"h.jsonl": FRESH, "more.zip": zipped({"h.jsonl": STALE})})})
    assert "two different files named h.jsonl" in run("analyze twice.tar")[1]
    assert [run(f"analyze {name}.tar")[0] for name in ("twice", "nested")] == [2, 2]
    save({"logs/n1.log": "became leader in term 1\n"})
    Path("logs/n2.log").hardlink_to("logs/n1.log")
    shutil.make_archive("linked", "tar", "logs")
    assert run("analyze linked.tar --from m.toml")[0] == run("analyze logs --from m.toml")[0] == 1
