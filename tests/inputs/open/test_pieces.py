"""Reading in pieces and in bulk gives what reading the whole file, value by value, gives."""

import gzip
import json
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from random import Random
from typing import Any

import msgspec
import numpy as np
import pytest

from tests.inputs.open import odd_texts
from tracekit.errors import TracekitError
from tracekit.inputs.open import pieces
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.pieces import Text
from tracekit.inputs.open.text import read_text
from tracekit.inputs.parse import edn
from tracekit.inputs.parse.json import cells as json_cells
from tracekit.inputs.parse.json import columns as json_columns
from tracekit.inputs.parse.json.columns import JsonColumn, Source
from tracekit.inputs.read.formats.jepsen import history, scan
from tracekit.inputs.read.formats.native import json_lines, recording, recording_csv
from tracekit.inputs.read.tables import csv_rows
from tracekit.kernels import engine
from tracekit.kernels.json import json_values
from tracekit.trace.trace import SetAsides, Trace

Reader = Callable[[Path], list[Trace]]
SEEDS = range(24)
INFERRED = ("extra", "é", "\ufffd")
"""Fields that mix huge integers, floats and NaN, whose type depends on which of these share a
batch."""


@pytest.fixture(autouse=True)
def compiled(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(engine, "COMPILE_FROM", 0)


def outcome(
    read: Reader, path: Path, piece: int = pieces.PIECE, bulk: bool = False
) -> dict[str, Any]:
    """All that a reader returns, or its error."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(pieces, "PIECE", piece)
        patch.setattr(json_columns, "ROWS", piece // 50)
        patch.setattr(json_cells, "BULK_FROM", 0 if bulk else 1 << 40)
        try:
            (trace,) = read(path)
        except TracekitError as error:
            return {"error": str(error)}
    columns = {name: column.to_arrow() for name, column in trace.columns.items()}
    return {
        **{name: repr(array.to_pylist()) for name, array in columns.items()},
        "columns": list(columns),
        "events": (
            trace.processes,
            trace.process.tolist(),
            trace.seq.tolist(),
            trace.kind.tolist(),
        ),
        "run": (trace.run, trace.complete, list(map(str, trace.inferred))),
        "skipped": dict(trace.set_aside.counts),
        "examples": trace.set_aside.first,
        "accounts": trace.accounts,
    }


def file_of(data: bytes) -> Path:
    return MemoryPath.of_file(Path("odd"), data)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("read", "write"),
    [(recording.read, odd_texts.json_lines), (recording_csv.read, odd_texts.table)],
)
def test_bulk_reading_equals_reading_value_by_value(
    read: Reader, write: Callable[[int], bytes]
) -> None:
    for seed in SEEDS:
        path = file_of(write(seed))
        piece = (1500, pieces.PIECE)[seed % 2]
        assert outcome(read, path, piece, bulk=True) == outcome(read, path, piece), seed


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize(
    ("read", "write"),
    [
        (recording.read, odd_texts.json_lines),
        (recording_csv.read, odd_texts.table),
        (history.read, odd_texts.history),
    ],
)
def test_reading_in_pieces_equals_reading_the_whole(
    read: Reader, write: Callable[[int], bytes]
) -> None:
    for seed in SEEDS:
        data = write(seed)
        whole = outcome(read, file_of(data))
        cut = outcome(read, file_of(gzip.compress(data) if seed % 3 else data), 700, bulk=True)
        # Each batch lists its own examples by reason.
        for one in (whole, cut) if read is not history.read else ():
            examples = one.get("examples", ())
            one["examples"] = set(examples) if len(examples) < SetAsides.KEPT else None
        for name in INFERRED if read is recording.read else ():
            whole[name] = cut[name] = None
        assert cut == whole, seed


def mutations(seed: int, write: Callable[[Random], str], alphabet: str) -> Iterator[str]:
    """Values, half of which have a character added, removed or replaced."""
    random = Random(seed)
    for _ in range(3000):
        text = write(random)
        at = random.randrange(len(text))
        yield random.choice(
            [text, text[:at] + random.choice(["", *alphabet]) + text[at + random.randrange(2) :]]
        )


@pytest.mark.slow
@pytest.mark.parametrize("work", [-1, 0], ids=["interpreted", "compiled"])
def test_the_kernel_accepts_only_json_and_writes_it_as_the_encoder_does(work: int) -> None:
    texts = [text.encode() for text in mutations(1, odd_texts.any_json, '[]{},:"\\ 0-.eu\t')]
    ends = np.cumsum([len(text) for text in texts])
    source = json_cells.JsonText(b"".join(texts), work)
    _, kind, found = source.values(np.stack([np.r_[0, ends[:-1]], ends], axis=1), listed=False)
    accepted = np.flatnonzero(kind != json_values.REFUSED)
    canonical = json_cells.Cells.of(source, kind, found, accepted).canonical().to_pylist()
    assert len(accepted) > 1500
    for row, written in zip(accepted.tolist(), canonical, strict=True):
        msgspec.json.decode(texts[row])
        assert written == scan._canonical_json(json.dumps(json.loads(texts[row]))), texts[row]


@pytest.mark.slow
@pytest.mark.parametrize("work", [-1, 0], ids=["interpreted", "compiled"])
def test_the_kernel_writes_maps_sets_and_symbols_as_the_parser_does(work: int) -> None:
    def parse(text: str) -> str | None:
        try:
            return scan.canonical_edn(text)
        except edn.EdnError:
            return None

    forms = [
        form for form in mutations(2, odd_texts.any_edn, "[]{}#: 0.a") if form.strip() == form != ""
    ]
    forms = [form for form in forms if "{" in form or parse(form)]  # Plain vectors may be sloppy.
    forms.append("#{" + " ".join(map(str, Random(3).sample(range(999), 500))) + "}")
    ends = np.cumsum([len(form.encode()) for form in forms])
    left: list[str] = []
    source = Source(
        "".join(forms).encode(),
        0,
        work,
        lambda text: left.append(text) or parse(text),
    )  # type: ignore[func-returns-value]
    column = JsonColumn.of(source, np.stack([np.r_[0, ends[:-1]], ends], axis=1), print).column()
    assert [column.at(row) for row in range(len(forms))] == list(map(parse, forms))
    assert sum("{" in form and form not in left for form in forms) > 100


@pytest.mark.slow
def test_only_odd_lines_and_their_neighbors_are_parsed(monkeypatch: pytest.MonkeyPatch) -> None:
    event = '{"process":"n1","kind":"ok","value":{"b":[1.5],"a":"\\n"},"vclock":{"n1":%d},"txn":[["r",1,null]]}'
    lines = [event % number for number in range(1000)]
    lines[300], lines[600] = lines[300][:20], lines[600].replace('"kind"', '"process":"n1","kind"')
    parsed = Counter[bytes]()
    parse = json_lines.parse_lines
    monkeypatch.setattr(
        json_lines, "parse_lines", lambda texts: parsed.update(texts) or parse(texts)
    )
    for module, name in ((recording, "parse_lines"), (json_cells, "_parse_all")):
        monkeypatch.delattr(module, name)
    result = outcome(recording.read, file_of("\n".join(lines).encode()), bulk=True)
    assert len(result["events"][1]) == 999 and len(parsed) == 7


def test_a_stray_quotation_mark_does_not_shift_the_lines_below_it() -> None:
    data = b'process,kind,size\nn1,internal,5"\n\nn1\nn1,internal,"a\nb"\nn1,internal,3\n'
    (trace,) = recording_csv.read(file_of(data))
    assert [(trace.fields(row)["line"], trace.fields(row)["size"]) for row in range(3)] == [
        (2, '5"'),
        (5, "a\nb"),
        (7, "3"),
    ]
    assert [entry.place for entry in trace.set_aside.first] == ["odd:4"]


@pytest.mark.slow
def test_keys_are_named_by_the_whole_history() -> None:
    line = "{:type :invoke, :process 0, :f :write, %s 1}\n"
    others = "".join(line % f":key-{number}" for number in range(70))
    path = file_of(
        (line % ":value" * 20 + line % '"value"' * 40 + line % ":value" + others).encode()
    )
    whole = outcome(history.read, path)
    assert outcome(history.read, path, 500) == whole and whole["value"].count("1") == 21


def test_a_discarded_list_is_not_cut() -> None:
    line = "{:type :invoke, :process 0, :f :read, :value nil}\n"
    path = file_of(f"{line * 20}#_[\n{line * 50}]\n{line}".encode())
    assert len(outcome(history.read, path, 500)["events"][1]) == 21


class TestText:
    @pytest.fixture(autouse=True)
    def small(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(pieces, "PIECE", 16)

    @pytest.mark.parametrize("start", [b"", b"\xef\xbb\xbf", b"\xef\xbb\xbf" * 2, b"\xff\xfe"])
    @pytest.mark.parametrize("pack", [bytes, gzip.compress])
    def test_the_pieces_add_up_to_the_contents(
        self, tmp_path: Path, start: bytes, pack: Callable[[bytes], bytes]
    ) -> None:
        path = tmp_path / "text"
        data = "é\n\0".encode() * 20 + b"\xe9\n\n" + b"long" * 20 + b"\r\n\0\nend"
        if start == b"\xff\xfe":
            data = data.decode("latin-1").encode("utf-16-le")
        path.write_bytes(pack(start + data))
        text = Text(path)
        lines = read_text(path).decode().splitlines(keepends=True)
        assert b"".join(piece.data for piece in text.pieces()) == text.whole() == read_text(path)
        assert text.lines == len(lines)
        for places in ([len(lines) - 1, 0], [0, len(lines) // 2, 0], []):
            assert text.take(np.array(places, np.int64)).to_pylist() == [
                lines[place] for place in places
            ]

    def test_a_file_may_grow_but_not_shrink(self, tmp_path: Path) -> None:
        path = tmp_path / "text"
        path.write_bytes(b"a line\n" * 9 + b"a li")
        text = Text(path)
        list(text.pieces())
        path.write_bytes(b"a line\n" * 20)
        assert text.take(np.array([9])).to_pylist() == ["a li"]
        path.write_bytes(b"a line\n")
        with pytest.raises(TracekitError, match="changed while it was being read"):
            text.take(np.array([5]))

    def test_huge_contents_are_refused(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr("tracekit.inputs.open.compression.SMALL", 1000)
        monkeypatch.setattr("tracekit.inputs.open.compression.MAX_RATIO", 10)
        with pytest.raises(TracekitError, match="TK117"):
            list(Text(file_of(gzip.compress(b"\n" * 5000))).pieces())


@pytest.mark.slow
def test_the_kernel_finds_the_rows_that_arrow_finds() -> None:
    random = Random(4)
    header = csv_rows.Header(1, ",", ["process", "kind"], False)
    for _ in range(500):
        data = "".join(random.choices('""",,,ab \n\n\r\0', k=random.randrange(30))).encode()
        table, wrong = csv_rows._parse(memoryview(data), header)
        assert engine.kernels("text.csv_rows", 0).rows(
            data, 0, ord(","), 0, np.empty((0, 2), np.int64)
        )[0] == len(table) + len(wrong)
