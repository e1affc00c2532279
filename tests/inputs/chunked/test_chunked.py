"""Logs that are read in pieces have the events and the metadata of their whole reading, or say that
they may not.
"""

import gzip
import json
import random
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import pytest

import tracekit
from tests.docs.mapping_examples import EXAMPLES
from tests.inputs.chunked.support import (
    as_choices,
    doubts,
    events,
    every_line,
    feed,
    metadata,
    random_cuts,
)
from tests.inputs.read.mappings.tables import HEADER, mapping
from tests.support.case_manifests import CASES
from tests.support.selection import Search
from tracekit.cli.main import main
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.chunked import LogReader, jepsen, read_in_chunks
from tracekit.inputs.recognize.choice import INFER, ByDraft, ByMapping, parse_choices
from tracekit.inputs.recognize.drafting import draft_by_kind
from tracekit.inputs.whole.one_file import read_file, read_traces
from tracekit.results import Verdict
from tracekit.trace.provenance.guesses import guesses_among
from tracekit.trace.provenance.marks import UNLINKED
from tracekit.trace.trace import Trace

TEXT = """[text]
pattern = '^(?<time>\\S+) (?<client>c\\d) (?<kind>\\w+) (?<f>\\w+) id=(?<id>\\w+) value=(?<value>\\w+)$'
[event]
process = "client"
kind = "kind"
f = "f"
op = "id"
value = "value"
time_ns = { column = "time", unit = "%H:%M:%S" }
"""


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    # Otherwise each of these histories would be read from its start.
    monkeypatch.setattr(jepsen, "OPENING", 600)


def save(name: str, lines: Sequence[object] | str) -> Path:
    if isinstance(lines, str):
        written = [lines]
    else:
        written = [x if isinstance(x, str) else json.dumps(x) for x in lines]
    Path(name).write_text("\n".join(written) + "\n")
    return Path(name)


def assert_same(path: Path, formats: Sequence[str], pieces: Sequence[Trace]) -> None:
    (whole,) = read_file(path, as_choices(formats))
    assert events(pieces) == events([whole])
    assert metadata(pieces[-1]) == metadata(whole)
    assert not any(
        other.can_be_tried
        for guess in guesses_among(pieces[-1].inferred)
        for other in guess.alternatives
    )


def assert_same_however_cut(path: Path, formats: Sequence[str] = ()) -> None:
    assert_same(path, formats, feed(path, formats, every_line(path)))
    assert_same(path, formats, feed(path, formats, random_cuts(path, 0, 4), resume=True))


def event(process: str, kind: str = "internal", **fields: object) -> dict[str, object]:
    return {"process": process, "kind": kind, **fields}


def operations(count: int, value: str = "{}") -> list[str]:
    """Returns the lines of a history. value: a template for the values."""
    lines = []
    for number in range(count):
        f = "read" if number % 3 == 2 else "write"
        for kind in ("invoke", "ok"):
            written = value.format(
                "nil" if (f, kind) == ("read", "invoke") else number - (f == "read")
            )
            lines.append(f"{{:type :{kind}, :process {number % 3}, :f :{f}, :value {written}}}")
    return lines


def _logs_of_cases() -> dict[Path, list[str]]:
    logs = {}
    for case in CASES:
        folder = case["folder"]
        run = case["run"]
        names = [name for option, name in zip(run, run[1:], strict=False) if option == "--from"]  # noqa: RUF007
        formats = [str(folder / name) if name.endswith(".toml") else name for name in names]
        logs |= {
            folder / n: formats
            for n in run
            if (folder / n).is_file() and not n.endswith((".toml", ".py"))
        }
    return logs


@pytest.mark.slow
def test_the_cases_at_random_cuts(monkeypatch: pytest.MonkeyPatch, search: Search) -> None:
    # Only whole files get the times that order them among other files.
    for reader in ("log", "history"):
        monkeypatch.setattr(
            f"tracekit.inputs.read.formats.jepsen.{reader}.with_logger_times",
            lambda trace, lines, **_: trace,
        )
    # Only whole files are reordered. What becomes of the others is in tests/laws/test_order.py.
    monkeypatch.setattr("tracekit.inputs.whole.one_file.in_real_order", lambda log, file: log)
    compared = 0
    doubted = set()
    for path, formats in search.share([*_logs_of_cases().items()]):
        try:
            whole = read_traces(path, formats)[0]
        except TracekitError:
            continue
        try:
            pieces = feed(path, formats, random_cuts(path, 0, 5), resume=True)
        except TracekitError as error:
            assert error.kind is ErrorKind.NOT_IN_PIECES, path
            continue
        if UNLINKED in pieces[-1].run.other:
            continue  # Pieces read with [lines] are finished later; see test_lines_in_chunks.py.
        if doubts(pieces[-1]):
            doubted.add(path.parent.name)
        elif not any(
            "duplicate line" in note or "identical lines" in note for note in whole.inferred
        ):
            assert (events(pieces), metadata(pieces[-1])) == (events([whole]), metadata(whole)), (
                path
            )
            compared += 1
    assert compared > 90 / search.shortening
    # Only later lines show that the times order each of these.
    assert doubted <= {"call-and-answer-written-together", "timestamp-column-rows-by-client"}


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("log", "toml"), [example[:2] for example in EXAMPLES if example[1]])
def test_the_examples_of_mappings(log: str, toml: str) -> None:
    path = save("some.log", log.rstrip("\n"))
    formats = [str(save("some.toml", toml))]
    try:
        pieces = feed(path, formats, every_line(path), resume=True)
    except TracekitError as error:
        assert error.kind is ErrorKind.NOT_IN_PIECES
        assert any(
            word in toml
            for word in ("[spans]", "[servers]", "transaction", "per =", "carry", "snapshot")
        )
    else:
        assert_same(path, formats, pieces)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["raft-lost-entry.jsonl", "raft-lost-entry.csv", "lock.jsonl"])
def test_converted_samples_even_if_compressed(name: str) -> None:
    with pytest.raises(SystemExit):
        main(["convert", Path(name).stem, "-o", name])
    path = Path(f"{name}.gz")
    path.write_bytes(gzip.compress(Path(name).read_bytes(), 1))
    pieces = list(read_in_chunks(path, [], Path(name).stat().st_size // 5))
    assert len(pieces) >= 5
    assert_same(path, [], pieces)


def test_a_half_written_line_waits_and_the_end_marker_is_noticed() -> None:
    reader = LogReader(Path("n1.jsonl"), [])
    line = json.dumps(event("n1")).encode() + b"\n"
    assert reader.feed(line[:9]) is None
    assert len(reader.feed(line[9:] + line[:9])) == 1
    assert (reader.consumed, reader.ended) == (len(line), False)
    piece = reader.feed(line[9:] + b'{"tracekit.complete":true}\n')
    assert (piece.event(0), piece.source(0), piece.complete, reader.ended) == (
        "n1:1",
        "n1.jsonl:2",
        True,
        True,
    )
    assert reader.feed(b"") is None
    assert reader.feed(b"", last=True).complete


@pytest.mark.slow
def test_torn_lines_headers_and_coverage() -> None:
    header = {"tracekit.version": 1, "tracekit.run": {"n": 2}}
    lines = [
        header, event("n1", seq=0, lamport=-1), '{"process": "n1", "se', event("n1", "restart", seq=1), header,
        event("n1", "receive", seq=2, peer="n2", message=1, vclock={"n1": 3, "n3": 1}), '{"process": ', "",
        event("n2", "send", seq=5, message="a"), event("n2"), "starting up", {"tracekit.complete": True},
    ]  # fmt: skip
    assert_same_however_cut(save("run.jsonl", lines))
    assert feed(Path("run.jsonl"), [], every_line(Path("run.jsonl")))[-1].run.partial == {
        "n2",
        "n3",
    }


@pytest.mark.slow
def test_a_table_with_a_title_a_mark_and_line_breaks() -> None:
    rows = [
        f'n{k % 2},internal,"note {k}\nof {k}",{k}' if k % 3 else f"n1,internal,plain,{k}"
        for k in range(9)
    ]
    assert_same_however_cut(
        save("run.csv", ["\ufeffMy run", "process,kind,note,lamport", *rows, "n1,send"])
    )


def test_strings_after_integers_are_spelled_as_in_the_whole_log() -> None:
    path = save(
        "run.jsonl", [event("c", "invoke", f="read", key=key) for key in (1, "a", "b", "c")]
    )
    assert_same_however_cut(path)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("name", "lines", "reading"),
    [
        (
            "a.jsonl",
            [event("c", "invoke", f="read", key=key) for key in ("1", "a", 1)],
            "a different `key`",
        ),
        ("b.jsonl", [event("n1"), event("n2"), event("n1", seq=7)], "different events"),
        (
            "d.csv",
            ["process,kind,note", 'n1,send,"a long\nnote"', "n1,send,", "n2,send,", 'xyz"'],
            "rest of a row",
        ),
        ("c.edn", [*operations(12, "[0 {}]"), *operations(1)], "a different `value`"),
    ],
)
def test_later_lines_that_change_earlier_ones_make_verdicts_unknown(
    name: str, lines: list, reading: str
) -> None:
    pieces = feed(save(name, lines), [], every_line(Path(name)), resume=True)
    assert not doubts(pieces[1])
    assert any(reading in doubt for doubt in doubts(pieces[-1]))


@pytest.mark.slow
def test_a_doubt_withdraws_a_pass() -> None:

    (history,) = read_traces(save("good.edn", operations(6)))
    path = save("changes.edn", [*operations(12, "[0 {}]"), *operations(1)])
    doubted = replace(history, inferred=feed(path, [], every_line(path))[-1].inferred)
    assert (tracekit.analyze(history).verdict, tracekit.analyze(doubted).verdict) == (
        Verdict.HOLDS,
        Verdict.UNKNOWN,
    )


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(
    "lines",
    [
        operations(15, "[0 {}]"),
        [f"[{operations(1)[0]}", *operations(12)[1:], "]"],
        ["[", *operations(12)],
        [
            *operations(8),
            "...",
            "{:type :info, :process :nemesis, :f :start}",
            "{:type :ok, :proc",
            *operations(4),
        ],
        [f"{{:index {500 + k}, {line[1:]}" for k, line in enumerate(operations(12))],
        [
            line.replace(":process ", ":process :client-").replace(":ok", ":fail")
            for line in operations(12)
        ],
    ],
    ids=[
        "independent keys",
        "list",
        "unclosed list",
        "ellipsis and damage",
        "excerpt",
        "named clients",
    ],
)
def test_histories_read_the_same_however_they_are_cut(lines: list[str]) -> None:
    assert_same_however_cut(save("history.edn", lines))


@pytest.mark.slow
def test_the_log_of_a_test_and_the_history_beside_it() -> None:
    calls = [
        f"INFO jepsen.util - {k % 3}\t:{kind}\t:add\t{k}"
        for k in range(14)
        for kind in ("invoke", "ok")
    ]
    reads = [
        f"INFO jepsen.util - 0\t:{kind}\t:read\t{value}"
        for kind, value in (("invoke", "nil"), ("ok", "91"))
    ]
    setup = ["INFO jepsen.core - Running test:", " {:workload :g-counter", "  :nodes 3}"]
    lines = [
        *setup,
        *calls,
        "Waiting for recovery...",
        *reads,
        "INFO jepsen.core - Run complete",
        "all good",
    ]
    assert_same_however_cut(save("jepsen.log", lines))
    history = save("history.edn", [line.replace(":write", ":add") for line in operations(12)])
    assert_same_however_cut(history)
    assert feed(history, [], every_line(history))[-1].run.claims == ("consistency.durability",)


def _calls_over_days(count: int) -> list[str]:
    lines = []
    for step in range(2 * count):  # Each call is still open when the next begins.
        for kind, call in (("invoke", step), ("ok", step - 1)):
            if 0 <= call < count:
                lines.append(
                    f"{(20 + 5 * step) % 24:02}:00:0{len(kind) % 6} c{call % 2} {kind} write "
                    f"id=r{call} value={call}"
                )
    return lines


@pytest.mark.slow
def test_times_roll_over_and_names_of_operations_keep_their_numbers() -> None:
    assert_same_however_cut(save("app.log", _calls_over_days(14)), [str(save("app.toml", TEXT))])


def test_a_line_is_judged_again_once_events_look_like_it() -> None:
    toml = save(
        "app.toml",
        "[text]\npattern = '^(?<node>n\\d) (?<what>[a-z ]+) (?<n>\\d+)$'\n[event]\n"
        'process = "node"\nkind = { constant = "internal" }\nname = "what"\nlamport = "n"',
    )
    lines = [
        "n1 boots 1",
        "n1 copies the big blue folder ?",
        "n1 boots 2",
        "n1 copies the big blue folder 3",
    ]
    pieces = feed(save("app.log", lines), [str(toml)], every_line(Path("app.log")), resume=True)
    assert [
        shape.fields for piece in (pieces[1], pieces[-1]) for shape in piece.accounts[0].shapes
    ] == [(), ("*",)]
    assert pieces[-1].set_aside.describe_relevant(bool)


@pytest.mark.slow
def test_a_carried_process_and_a_column_that_comes_later() -> None:
    toml = (
        '[event]\nprocess = { column = "node", carry = true }\nkind = "kind"\nlamport = "clock"\n'
        'why = "why"'
    )
    rows = [
        {"kind": "internal", "clock": k} | ({} if k % 4 else {"node": f"n{k % 3}"})
        for k in range(14)
    ]
    path = save("app.jsonl", [*rows, {"kind": "crash", "why": "power"}])
    assert_same_however_cut(path, [str(save("app.toml", toml))])
    assert any(
        "`why` appears later in the log" in guess
        for guess in feed(path, ["app.toml"], every_line(path))[3].inferred
    )
    with pytest.raises(TracekitError, match="TK204"):
        feed(save("app.jsonl", rows), ["app.toml"], [100])


@pytest.mark.slow
def test_calls_with_a_start_and_an_end() -> None:
    formats = [str(save("m.toml", mapping("ms")))]
    rows = [f"c{k % 3},write,x,{k},{10 * k},{10 * k + 25}" for k in range(12)]
    assert_same_however_cut(save("calls.csv", [HEADER, *rows]), formats)
    path = save("newest-first.csv", [HEADER, *reversed(rows)])
    assert "their order matters" in doubts(feed(path, formats, every_line(path))[-1])


@pytest.mark.slow
def test_computed_ends_are_moved_across_pieces() -> None:
    chance = random.Random(0)
    toml = mapping("ms").replace('end = { column = "end"', 'duration = { column = "end"')
    rows = [f"c{k % 10},write,x,{k},{k},{chance.randrange(9, 12)}" for k in range(7000)]
    path = save("calls.csv", [HEADER, *rows])
    formats = [str(save("m.toml", toml))]
    assert_same(path, formats, list(read_in_chunks(path, parse_choices(formats), 70_000)))


@pytest.mark.slow
def test_a_draft_is_part_of_the_state() -> None:
    path = next(
        path
        for path, formats in _logs_of_cases().items()
        if path.name == "app.log" and formats == ["infer"]
    )
    drafted = ByDraft(draft_by_kind([path]))
    assert_same(path, [drafted], feed(path, [drafted], every_line(path), resume=True))
    assert_same(path, ["infer"], list(read_in_chunks(path, [INFER], 100)))


@pytest.mark.parametrize("closes", [False, True])
def test_a_rotation_continues_the_log(closes: bool) -> None:
    reader = LogReader(Path("a.csv"), [])
    pieces = [reader.feed(b"process,kind,lamport\nn1,internal,1\nn1,internal,2", last=closes)]
    reader.rotate(Path("b.csv"))
    reader = LogReader(Path("b.csv"), [], json.loads(json.dumps(reader.checkpoint())))
    pieces.append(reader.feed(b"process,kind,lamport\nn1,internal,3\n", last=True))
    places = [
        (piece.event(row), piece.source(row)) for piece in pieces for row in range(len(piece))
    ]
    assert places == [("n1:0", "a.csv:2"), ("n1:1", "a.csv:3"), ("n1:2", "b.csv:2")]
    assert [(one.source, one.total, one.used) for one in pieces[-1].accounts] == [
        ("a.csv", 3, 3),
        ("b.csv", 2, 2),
    ]


@pytest.mark.slow
def test_the_state_does_not_grow_with_the_log() -> None:
    reader = LogReader(
        Path("app.log"), [ByMapping(str(save("app.toml", TEXT.replace('op = "id"\n', ""))))]
    )
    sizes = []
    for block in range(12):
        calls = (
            f"10:{block:02}:{k // 20:02} c{k % 5} invoke write id=r{k} value={k}\nnoise {k}\n"
            for k in range(300)
        )
        piece = reader.feed("".join(calls).encode())
        sizes.append(len(json.dumps(reader.checkpoint())))
    assert (piece.accounts[0].total, piece.accounts[0].shapes[0].count) == (7200, 3600)
    assert sizes[-1] < sizes[2] + 100


def test_errors_name_the_line_in_the_log() -> None:
    path = save(
        "run.jsonl", [*[event("n1", lamport=k) for k in range(9)], {"tracekit.version": 99}]
    )
    with pytest.raises(TracekitError) as error:
        feed(path, [], every_line(path))
    assert (error.value.code, error.value.at) == ("TK108", "run.jsonl, line 10")


@pytest.mark.parametrize(
    ("contents", "kind"),
    [
        (b"", ErrorKind.EMPTY_FILE),
        (b"nothing known\n" * 30, ErrorKind.UNKNOWN_FORMAT),
        ("process,kind\nn1,send\n".encode("utf-16"), ErrorKind.NOT_IN_PIECES),
        (
            b"{:type :invoke, :f :read, :value nil}\n{:type :ok, :f :read, :value 1}\n",
            ErrorKind.NOT_IN_PIECES,
        ),
        (b"{:process 0, :type :invoke, :f :read, :value nil}\r" * 3, ErrorKind.NOT_IN_PIECES),
        (b'node-1  | {"process":"n1","kind":"internal"}\n' * 3, ErrorKind.NOT_IN_PIECES),
    ],
)
def test_unreadable_input_raises_the_expected_error(contents: bytes, kind: ErrorKind) -> None:
    Path("some.log").write_bytes(contents)
    with pytest.raises(TracekitError) as error:
        list(read_in_chunks(Path("some.log"), [], 40))
    assert error.value.kind is kind
