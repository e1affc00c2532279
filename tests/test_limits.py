"""Input just past a limit is refused under a memory cap, and no limit lets a broken run pass.

docs/reference/limits.md lists the limits. Those of the OTLP receiver are tested in
tests/record/test_otlp.py.
"""

import bz2
import gzip
import io
import json
import lzma
import os
import struct
import subprocess
import sys
import tarfile
import zipfile
from collections.abc import Callable
from functools import cache
from pathlib import Path
from random import Random

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from tests.inputs.forms import tar, zipped, zstd
from tests.inputs.read.formats.tracing import spans
from tests.inputs.read.logs import LOGS
from tests.inputs.support import CALLS, events, run, save
from tests.support.damages import text_of
from tests.support.platforms import needs_linux
from tracekit import TracekitError, read_trace
from tracekit.base.nesting import MAX_DEPTH, TOO_DEEP
from tracekit.inputs.chunked.reader import MAX_PENDING
from tracekit.inputs.find.archives import MAX_MEMBERS, MAX_TAR_HEADER
from tracekit.inputs.open import text
from tracekit.inputs.open.compression import MAX_RATIO, SMALL, limit_expansion
from tracekit.inputs.open.text import HEAD, MAX_FIRST_LINE, MAX_LINE
from tracekit.inputs.parse import vector_clocks
from tracekit.inputs.parse.regex import expressions
from tracekit.inputs.read.accounts import leftovers
from tracekit.inputs.read.formats.native.recording import MAX_FIELDS
from tracekit.inputs.read.formats.tracing import attributes
from tracekit.inputs.recognize.detection import MAX_SET_UP
from tracekit.kernels.edn.maps import MAX_KEYS
from tracekit.order.global_states import expressions as predicates
from tracekit.trace.building import vectors
from tracekit.trace.building.assemble import MAX_COLUMNS, MAX_PROCESSES

pytestmark = needs_linux

ROOT = Path(__file__).parents[1]
MB = 10**6


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def capped(
    line: str, cap: int = 1000 * MB, *, machine: int = 0, given: bytes = b""
) -> tuple[int, str]:
    """Runs tracekit in a process that can allocate `cap` bytes. machine: the memory that it
    believes to be there.
    """
    start = f"import resource; resource.setrlimit(resource.RLIMIT_DATA, ({cap}, {cap}))\n"
    if machine:
        Path(".memory").write_text(str(machine))
        start += (
            "import pathlib, tracekit.base.memory as memory; "
            "memory.CONTAINER = [pathlib.Path('.memory')]\n"
        )
    command = [
        sys.executable,
        "-c",
        f"{start}from tracekit.__main__ import run; run()",
        *line.split(),
    ]
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "OPENBLAS_NUM_THREADS": "1"}
    done = subprocess.run(
        command, input=given, capture_output=True, env=environment, check=False, timeout=600
    )
    return done.returncode, " ".join((done.stdout + done.stderr).decode().split())


def assert_refused(outcome: tuple[int, str], code: str, *phrases: str) -> None:
    status, output = outcome
    assert status == 2 and all(
        phrase in output for phrase in (f"error[{code}]", "at:", *phrases)
    ), output[:1000]


def jsonl(rows: list[dict[str, object]]) -> bytes:
    return "".join(f"{json.dumps(row)}\n" for row in rows).encode()


def nested(depth: int) -> str:
    return "[" * depth + "]" * depth


def repeated(
    pack: Callable[[bytes], bytes], size: int, byte: bytes = b"x", step: int = 1 << 24
) -> bytes:
    """Compressed streams that hold one byte `size` times."""
    return pack(byte * step) * (size // step) + pack(byte * (size % step))


STALE = jsonl(events(stale=True))
FRESH = jsonl(events(stale=False))
LATE_READ = [
    {"process": "c", "kind": "invoke", "f": "read", "key": "x", "time_ns": 8000},
    {"process": "c", "kind": "ok", "f": "read", "key": "x", "time_ns": 9000, "value": 1},
]
"""After `FRESH`, its last line alone shows a stale read."""


class TestExpansion:
    @pytest.mark.slow
    @pytest.mark.parametrize("pack", [zstd, bz2.compress])
    def test_one_byte_past_the_limit_is_refused(self, pack: Callable[[bytes], bytes]) -> None:
        save({"log": pack(STALE) + repeated(pack, SMALL + 1 - len(STALE), b" ", 1 << 22)})
        assert_refused(
            capped("analyze log"), "TK117", "compression ratio", f"{MAX_RATIO:,} times", "unpack it"
        )

    @pytest.mark.slow
    def test_the_limit_itself_is_read(self) -> None:
        save({"log": repeated(zstd, SMALL)})
        assert len(text.read_binary(Path("log"))) == SMALL
        limit_expansion(MAX_RATIO * MB, MB, "log")
        with pytest.raises(TracekitError, match="TK117"):
            limit_expansion(MAX_RATIO * MB + 1, MB, "log")

    @pytest.mark.slow
    def test_whatever_gzip_can_do_is_read(self) -> None:
        save({"log": repeated(gzip.compress, SMALL + MB)})
        assert Path("log").stat().st_size * 1000 < len(text.read_binary(Path("log")))

    @pytest.mark.slow
    def test_streamed_spans_obey_the_limit(self) -> None:
        request = json.dumps(spans.otlp([spans.span(1, "server", 1, 2)])).encode() + b"\n"
        save({"spans": zstd(request) + repeated(zstd, SMALL + 1 - len(request), b" ")})
        assert_refused(capped("analyze spans"), "TK117", "compression ratio")

    @pytest.mark.slow
    def test_a_tar_file(self) -> None:
        member = tarfile.TarInfo("log")
        member.size = SMALL + 1
        save({"logs.tar.zst": zstd(member.tobuf()) + repeated(zstd, SMALL + 2048, b"\0")})
        assert_refused(capped("analyze logs.tar.zst"), "TK117", "compression ratio")

    @pytest.mark.slow
    def test_hard_links_count(self) -> None:
        with tarfile.open("logs.tar.xz", "w:xz") as archive:
            member = tarfile.TarInfo("log")
            member.size = MB
            archive.addfile(member, io.BytesIO(bytes(MB)))
            for number in range(SMALL // MB):
                link = tarfile.TarInfo(f"log{number}")
                link.type = tarfile.LNKTYPE
                link.linkname = "log"
                archive.addfile(link)
        assert_refused(capped("analyze logs.tar.xz"), "TK117", "compression ratio")

    @pytest.mark.slow
    def test_two_layers_share_one_limit(self) -> None:
        inner = repeated(zstd, SMALL // 8)
        save({"logs.tar.zst": zstd(tar({f"{number}.zst": inner for number in range(9)}))})
        assert_refused(capped("analyze logs.tar.zst"), "TK117", "compression ratio")
        save(
            {
                "logs.tar.zst": zstd(
                    tar({f"{number}.jsonl.gz": gzip.compress(STALE) for number in range(40)})
                )
            }
        )
        assert run("analyze logs.tar.zst/0.jsonl.gz")[0] == 1

    @pytest.mark.slow
    @pytest.mark.parametrize(("declared", "code"), [(SMALL + 1, "TK117"), (10, "TK202")])
    def test_a_zip_file_whatever_size_it_declares(self, declared: int, code: str) -> None:
        with zipfile.ZipFile(buffer := io.BytesIO(), "w") as archive:
            archive.writestr("log", bzip2_of_zeros())
        packed = bytearray(buffer.getvalue())
        for header in (8, packed.rindex(b"PK\x01\x02") + 10):
            struct.pack_into("<H", packed, header, zipfile.ZIP_BZIP2)
            struct.pack_into("<I", packed, header + 14, declared)
        save({"logs.zip": bytes(packed)})
        assert_refused(capped("analyze logs.zip", 400 * MB), code)

    @pytest.mark.sweep(quick=2)
    @pytest.mark.parametrize(
        "method", [zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED, zipfile.ZIP_BZIP2, zipfile.ZIP_LZMA]
    )
    def test_every_method_of_zip_is_read(self, method: int) -> None:
        with zipfile.ZipFile("logs.zip", "w", method) as archive:
            archive.writestr("run.jsonl", b"\n" * 10_000 + STALE)
            archive.writestr("empty", b"")
        assert len(read_trace("logs.zip/run.jsonl", "tracekit-jsonl")) == 6

    @pytest.mark.slow
    @pytest.mark.parametrize("pack", [gzip.compress, lzma.compress])
    def test_half_of_the_memory(self, pack: Callable[[bytes], bytes]) -> None:
        save(
            {
                "log": pack(b"b get 1\n") + repeated(pack, 25 * MB, b"b get 1\n", 1 << 19),
                "calls.toml": CALLS,
            }
        )
        assert_refused(
            capped("convert log --from calls.toml -o out.parquet", machine=400 * MB),
            "TK114",
            "half of",
        )

    @pytest.mark.slow
    def test_half_of_the_memory_from_a_pipe(self) -> None:
        assert_refused(
            capped("analyze -", machine=400 * MB, given=bytes(200 * MB + 1)), "TK114", "half of"
        )

    @pytest.mark.slow
    @pytest.mark.parametrize(
        "inner", [gzip.compress(STALE), tar({"run.jsonl": STALE})], ids=["gzip", "tar"]
    )
    def test_a_container_in_a_container_is_not_skipped(self, inner: bytes) -> None:
        save({"runs.tar": tar({"good.jsonl": FRESH, "other": gzip.compress(inner)})})
        assert_refused(capped("analyze runs.tar"), "TK201", "help:")


@cache
def bzip2_of_zeros() -> bytes:
    """One stream that holds more than the memory cap of its test."""
    packer = bz2.BZ2Compressor()
    return b"".join([*(packer.compress(bytes(10 * MB)) for _ in range(30)), packer.flush()])


class TestArchives:
    @pytest.mark.slow
    def test_too_many_entries_are_refused(self) -> None:
        folder = tarfile.TarInfo("folder")
        folder.type = tarfile.DIRTYPE
        save({"logs.tar": folder.tobuf() * MAX_MEMBERS + tar({"run.jsonl": STALE})})
        assert_refused(capped("analyze logs.tar"), "TK117", f"{MAX_MEMBERS:,} files")

    @pytest.mark.slow
    @pytest.mark.parametrize("pack", [tar, zipped])
    def test_too_deep_a_path_is_refused(self, pack: Callable[[dict[str, bytes]], bytes]) -> None:
        save(
            {
                name: pack({"a/" * depth + "run.jsonl": STALE})
                for name, depth in (("at", 99), ("past", MAX_DEPTH))
            }
        )
        assert run("analyze at")[0] == 1
        assert_refused(capped("analyze past"), "TK117", f"{MAX_DEPTH} levels")

    @pytest.mark.slow
    def test_a_huge_tar_header_is_refused(self) -> None:
        save({"logs.tar": tar({"x" * MAX_TAR_HEADER: STALE})})
        assert_refused(capped("analyze logs.tar"), "TK117", "header")


class TestLines:
    @pytest.mark.slow
    @pytest.mark.parametrize(
        "start", [FRESH, b"process,kind\n" + b"a,internal\n" * 5], ids=["jsonl", "csv"]
    )
    def test_a_line_one_byte_too_long_is_refused(self, start: bytes) -> None:
        # a skippable frame, for the limit on expansion
        padding = struct.pack("<II", 0x184D2A50, MB) + bytes(MB)
        save({"log": zstd(start) + padding + repeated(zstd, MAX_LINE + 1)})
        assert_refused(
            capped("analyze log"), "TK117", "too long", "log, line 7", f"{MAX_LINE:,} bytes"
        )

    @pytest.mark.slow
    @pytest.mark.parametrize("arguments", ["run.jsonl", "run.log --from calls.toml"])
    def test_a_line_at_the_limit_is_read(
        self, arguments: str, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(text, "MAX_LINE", 3 * MB)
        monkeypatch.setattr("tracekit.inputs.open.pieces.MAX_FIRST_LINE", MB)
        monkeypatch.setattr("tracekit.inputs.open.pieces.PIECE", MB)
        calls = b"2026-03-04T10:00:01Z a put 1\n2026-03-04T10:01:02Z a put 2\n2026-03-04T10:02:03Z b get 1\n"
        for size, code in ((3 * MB, 1), (3 * MB + 1, 2)):
            save(
                {
                    "run.jsonl": STALE + b" " * size + b"\n",
                    "run.log": calls + b" " * size,
                    "calls.toml": CALLS,
                }
            )
            assert run(f"analyze {arguments}")[0] == code

    @pytest.mark.slow
    def test_a_file_with_a_huge_first_line_is_not_skipped(self) -> None:
        start = b'{"note": "' + b"x" * (MAX_FIRST_LINE + HEAD) + b'", '
        save({"runs/good.jsonl": FRESH, "runs/bad.log": zstd(start + STALE[1:])})
        assert_refused(capped("analyze runs", 2000 * MB), "TK117", "first line", "--from")

    @pytest.mark.slow
    def test_a_log_whose_events_begin_late_is_not_skipped(self) -> None:
        chatter = zstd((b"warming up " * 90 + b"\n") * 5000) * (MAX_SET_UP // (4950 * 1000) + 2)
        broken = zstd(text_of(LOGS["zookeeper-log"].write(Random(1), True)).encode())
        save({"runs/good.jsonl": FRESH, "runs/server.log": chatter + broken})
        assert_refused(capped("analyze runs"), "TK117", "first event", "--from zookeeper-log")

    @pytest.mark.slow
    def test_a_line_in_a_log_that_is_read_in_parts(self) -> None:
        save({"run.jsonl": STALE + b"x" * (MAX_PENDING + 40 * MB)})
        assert_refused(
            capped("analyze run.jsonl --max-memory 600MB"), "TK114", "write one event on each line"
        )

    @pytest.mark.sweep(quick=1, slow=11)
    @pytest.mark.parametrize("name", LOGS)
    def test_an_event_at_the_end_of_a_long_line_counts_as_in_a_short_one(self, name: str) -> None:
        log = LOGS[name]
        lines = text_of(log.write(Random(1), False)).splitlines()
        _, format = log.store([], Path())

        def outcome(length: int) -> int:
            save({"run.log": "\n".join([*lines, "z" * length + " " + lines[len(lines) // 2], ""])})
            return run(f"analyze run.log --from {format}")[0]

        assert outcome(2 * leftovers.MAX_LINE) != 0 or outcome(20) == 0

    def test_other_long_lines_stay_harmless(self) -> None:
        save({"run.jsonl": FRESH + b"classpath " + b"/opt/lib/a.jar:" * 1000 + b"\n"})
        assert run("analyze run.jsonl")[0] == 0

    @pytest.mark.slow
    def test_a_huge_heading_is_an_error(self) -> None:
        save(
            {
                "t.csv": "p,k," + "x" * MB + "\na,internal,1\n",
                "m.toml": '[csv]\n[event]\nprocess = "p"\nkind = "k"\n',
            }
        )
        assert_refused(run("analyze t.csv --from m.toml"), "TK201", "header")


def edn(rows: list[dict[str, object]], last: str = "") -> str:
    """A Jepsen history. last: more keys for its last operation."""
    maps = [
        f"{{:process {ord(str(row['process']))} :type :{row['kind']} :f :{row['f']} :value "
        f"{row.get('value') or 'nil'}"
        for row in rows
    ]
    return "}\n".join(maps) + f" {last}}}"


class TestNesting:
    @pytest.mark.sweep(slow=1)
    @pytest.mark.parametrize("ending", [b"", b"\n", b'\n{"process": "c", "kind": "crash"}\n'])
    def test_a_deep_line_of_json_is_not_mistaken_for_torn(self, ending: bytes) -> None:
        start = FRESH + jsonl(LATE_READ)[:-2] + b', "x": '
        save(
            {
                "at": start + nested(MAX_DEPTH - 1).encode() + b"}",
                "past": start + nested(MB).encode() + b"}" + ending,
            }
        )
        code, output = capped("analyze past")
        assert run("analyze at")[0] == 1 and code == 3 and TOO_DEEP in output

    @pytest.mark.slow
    def test_too_deep_edn_prevents_a_pass(self) -> None:
        rows = [*events(stale=False), *LATE_READ]
        save(
            {
                "at": edn(rows, f":x {nested(MAX_DEPTH)}"),
                "past": edn(rows, f":x {nested(MAX_DEPTH + 1)}"),
            }
        )
        code, output = capped("analyze past")
        assert run("analyze at")[0] == 1 and code == 3 and TOO_DEEP in output

    @pytest.mark.sweep(slow=11)
    @pytest.mark.parametrize(
        "name", [name for name, log in LOGS.items() if log.can_fail and name != "mapped-pages"]
    )
    def test_no_reader_passes_a_run_whose_last_record_it_could_not_parse(self, name: str) -> None:
        log = LOGS[name]
        *lines, last = text_of(log.write(Random(1), False)).splitlines()
        _, format = log.store([], Path())
        deep = last.replace('{"', f'{{"deep": {nested(5000)}, "', 1).replace(
            "{:", f"{{:deep {nested(5000)} :", 1
        )

        def outcome(line: str) -> tuple[int, int]:
            save({"run.log": "\n".join([*lines, line])})
            return run(f"analyze run.log --from {format}")[0], len(read_trace("run.log", format))

        code, size = outcome(deep)
        assert code == 3 or (code, size) == outcome(last)

    @pytest.mark.slow
    def test_a_deep_page_of_an_export(self) -> None:
        log = LOGS["mapped-pages"]
        *lines, last = text_of(log.write(Random(1), False)).splitlines()
        _, mapping = log.store([], Path())
        save({"run.log": "\n".join([*lines, f'{{"deep": {nested(MB)}, {last[1:]}'])})
        assert_refused(capped(f"analyze run.log --from {mapping}"), "TK117", f"{MAX_DEPTH} levels")

    @pytest.mark.slow
    @pytest.mark.parametrize(
        ("name", "option", "code", "form"),
        [
            ("m.toml", "--from", "TK204", "x = {}"),
            ("settings.toml", "--config", "TK340", "x = {}"),
            ("known.json", "--baseline", "TK344", '{{"x": {}}}'),
            ("run.jsonl", "", "TK107", '{{"tracekit.run": {}}}\n'),
        ],
    )
    def test_too_deep_settings_and_metadata_are_refused(
        self, name: str, option: str, code: str, form: str
    ) -> None:
        line = f"analyze run.jsonl {option} {name if option else ''}"
        for depth, analyze in ((MAX_DEPTH, capped), (MB, run)):
            save({"run.jsonl": STALE})
            save({name: form.format(nested(depth)).encode() + (b"" if option else STALE)})
            assert_refused(
                analyze(line + ("" if option else "--from tracekit-jsonl")),
                code,
                f"{MAX_DEPTH} levels",
            )

    @pytest.mark.slow
    def test_too_deep_protobuf_prevents_a_pass(self) -> None:
        from opentelemetry.proto.trace.v1.trace_pb2 import Span

        def field(number: int, data: bytes) -> bytes:
            size = [len(data) >> shift & 0x7F | 0x80 for shift in (0, 7, 14)]
            return bytes([number << 3 | 2, *size, len(data) >> 21]) + data

        def request(id: int, levels: int) -> bytes:
            value = b""
            for _ in range(levels):
                value = field(5, field(1, value))
            span = Span(
                trace_id=b"t" * 16,
                span_id=b"%8d" % id,
                name="s",
                start_time_unix_nano=1,
                end_time_unix_nano=2,
            )
            return field(
                1,
                field(
                    2,
                    field(
                        2, span.SerializeToString() + field(9, field(1, b"a.b") + field(2, value))
                    ),
                ),
            )

        save({"at": request(1, 0) + request(2, 30), "past": request(1, 0) + request(2, 5000)})
        code, output = capped("analyze past --from otlp-protobuf")
        assert (
            len(read_trace("at", "otlp-protobuf")) == 4
            and code == 3
            and "1 not understood" in output
        )

    def test_deep_attributes_stay_different(self) -> None:
        written = json.dumps(
            spans.otlp([spans.span(k, "server", 1, 2, **{"a.b": k}) for k in (1, 2)])
        )
        for k in (1, 2):
            value = f'{{"intValue": {k}}}'
            written = written.replace(
                value, '{"arrayValue": {"values": [' * 50 + value + "]}}" * 50
            )
        save({"spans.json": written})
        assert len(read_trace("spans.json").columns["a.b"].texts) == 2

    @pytest.mark.slow
    def test_oversized_predicates_and_regular_expressions_are_refused(self) -> None:
        deep = "not " * (predicates.MAX_DEPTH + 1) + "x"
        long = "x" * (predicates.MAX_LENGTH + 1)
        pattern = "(?P<p>" + "x" * (expressions.MAX_LENGTH - 6) + ")"
        save(
            {"run.jsonl": STALE, "deep.toml": f'never = "{deep}"', "long.toml": f'never = "{long}"'}
        )
        save({"m.toml": f'[text]\npattern = "{pattern}"\n[event]\nprocess = "p"\nkind = "p"\n'})
        for option, phrase in (
            ("--config deep", "nested"),
            ("--config long", "long"),
            ("--from m", "at most 4000"),
        ):
            code, output = capped(f"analyze run.jsonl {option}.toml")
            assert code == 2 and phrase in output.replace("long.toml", ""), output[:500]


class TestFields:
    @pytest.mark.slow
    @pytest.mark.parametrize("format", ["csv", "parquet"])
    def test_the_number_of_columns_is_limited(self, format: str) -> None:
        def write(columns: int) -> None:
            names = ["process", "kind", *(f"a_long_name_{k}" for k in range(columns - 2))]
            if format == "csv":
                save({"table": f"{','.join(names)}\na,internal{',1' * (columns - 2)}\n"})
            else:
                schema = pa.schema([(name, pa.string()) for name in names])
                pq.ParquetWriter("table", schema, store_schema=False).close()

        write(MAX_COLUMNS + 1)
        assert_refused(capped("analyze table"), "TK117", "too many columns", f"{MAX_COLUMNS + 1:,}")
        write(5000)
        assert len(read_trace("table").columns) >= 4998

    @pytest.mark.slow
    def test_json_keeps_the_fields_that_checks_read(self) -> None:
        junk = {"process": "n1", "kind": "internal", **{f"a{k}": 1 for k in range(MAX_FIELDS - 2)}}
        leaders = [
            {"process": name, "kind": "internal", "raft.role": "leader", "raft.term": 1}
            for name in "ab"
        ]
        save({"run.jsonl": jsonl([junk, *leaders])})
        assert capped("analyze run.jsonl")[0] == 1

    @pytest.mark.slow
    def test_a_skipped_field_leaves_a_predicate_undecided(self) -> None:
        def write(fields: int) -> None:
            junk = {"process": "n1", "kind": "internal", **{f"a{k}": 1 for k in range(fields - 3)}}
            save({"run.jsonl": jsonl([junk, {"process": "n1", "kind": "internal", "app.lost": 1}])})

        save({"tracekit.toml": """never = 'app.lost["n1"] == 1'"""})
        write(MAX_FIELDS)
        assert run("analyze run.jsonl")[0] == 1
        write(MAX_FIELDS + 1)
        assert capped("analyze run.jsonl")[0] in (2, 3)

    @pytest.mark.slow
    def test_too_many_keys_in_a_history_prevent_a_pass(self) -> None:
        rows = [*events(stale=False), *LATE_READ]
        at, past = (
            " ".join(f":a{k} 1" for k in range(keys - 4)) for keys in (MAX_KEYS, MAX_KEYS + 1)
        )
        save({"at": edn(rows, at), "past": edn(rows, past), "all": edn(rows[:1], past)})
        code, output = capped("analyze past")
        assert (
            run("analyze at")[0] == 1
            and code == 3
            and f"more than {MAX_KEYS} different keys" in output
        )
        assert_refused(run("analyze all"), "TK117", f"{MAX_KEYS} different keys")

    @pytest.mark.slow
    def test_an_attribute_that_a_mapping_reads_is_not_dropped_silently(self) -> None:
        def write(others: int) -> None:
            usual = {
                "db.operation.name": "SET",
                "db.key": "x",
                **{f"a.{k}": 1 for k in range(others)},
            }
            calls = [
                spans.span(k, "client", 10 * k, 10 * k + 5, **usual, **{"db.value": k})
                for k in (1, 2)
            ]
            stale = spans.span(
                3, "client", 30, 35, **{**usual, "db.operation.name": "GET", "db.result": 1}
            )
            save({"spans.json": json.dumps(spans.otlp([*calls, stale]))})

        save({"shop.toml": (ROOT / "docs/examples/shop.toml").read_text()})
        write(attributes.MAX_COLUMNS - 4)
        assert "read 1" in run("analyze spans.json --from shop.toml")[1]
        write(attributes.MAX_COLUMNS - 3)
        assert_refused(capped("analyze spans.json --from shop.toml"), "TK117", "db.result")


class TestProcesses:
    @pytest.mark.slow
    def test_one_process_too_many_is_refused(self) -> None:
        names = pa.array(np.arange(MAX_PROCESSES + 1))
        kinds = pa.DictionaryArray.from_arrays(np.zeros(len(names), np.int8), ["internal"])
        table = pa.table({"process": names, "kind": kinds})
        pq.write_table(
            table,
            "run.parquet",
            use_dictionary=["kind"],
            column_encoding={"process": "DELTA_BINARY_PACKED"},
        )
        assert_refused(
            capped("show run.parquet", 2500 * MB), "TK117", "too many processes", f"{len(names):,}"
        )

    @pytest.mark.slow
    @pytest.mark.parametrize(
        ("entries", "code", "line"),
        [
            (
                vectors.MAX_ENTRIES,
                "TK207",
                '{{"process": "p{0}", "kind": "internal", "vclock": {{"p{0}": 1}}}}\n',
            ),
            (vector_clocks.MAX_ENTRIES, "TK205", 'p{0} {{"p{0}":1}}\nstarts\n'),
        ],
    )
    def test_entries_of_vector_clocks(self, entries: int, code: str, line: str) -> None:
        processes = next(count for count in range(MB) if count * (count + 1) // 2 > entries)
        save({"log": "".join(map(line.format, range(processes)))})
        status, output = capped("analyze log")
        assert status == 2 and code in output and f"{entries:,}" in output, output[:500]


class TestParquet:
    @pytest.mark.slow
    def test_one_string_in_many_rows(self) -> None:
        who = pa.DictionaryArray.from_arrays(np.zeros(1001, np.int32), ["x" * MB])
        pq.write_table(
            pa.table({"who": who}),
            "t.parquet",
            store_schema=False,
            dictionary_pagesize_limit=2 * MB,
        )
        outcome = capped("convert t.parquet --infer -o out.parquet", machine=2000 * MB)
        assert_refused(outcome, "TK114", "1,000 MB of strings")

    @pytest.mark.slow
    def test_pages_that_hold_more_than_the_memory(self) -> None:
        table = pa.table({"process": ["a"], "kind": ["internal"], "note": ["x" * 20 * MB]})
        with pq.ParquetWriter(
            "t.parquet", table.schema, compression="zstd", use_dictionary=False
        ) as writer:
            for _ in range(20):
                writer.write_table(table)
        assert_refused(
            capped("show t.parquet", machine=400 * MB), "TK114", "400 MB after decompression"
        )

    @pytest.mark.slow
    def test_no_flipped_bit_in_the_footer_ends_the_process(self) -> None:
        table = pa.table({"process": ["a", "b"], "kind": ["internal"] * 2, "x": [[1], [2, 3]]})
        pq.write_table(table, "whole.parquet", store_schema=False)
        script = f"""
import pathlib, resource, tracekit
from tracekit.analysis.parts.estimate import file_bytes
resource.setrlimit(resource.RLIMIT_DATA, ({1000 * MB},) * 2)
data, path = pathlib.Path("whole.parquet").read_bytes(), pathlib.Path("flipped.parquet")
for at in range(len(data) - 8 - int.from_bytes(data[-8:-4], "little"), len(data)):
    for bit in (1, 128):
        path.write_bytes(data[:at] + bytes([data[at] ^ bit]) + data[at + 1 :])
        try:
            file_bytes(path, 0)
            assert len(tracekit.read_trace(path, "parquet")) == 2
        except tracekit.TracekitError:
            pass
"""
        environment = {**os.environ, "PYTHONPATH": str(ROOT), "OPENBLAS_NUM_THREADS": "1"}
        done = subprocess.run(
            [sys.executable, "-c", script], capture_output=True, env=environment, check=False
        )
        assert done.returncode == 0, done.stderr[-1000:]
