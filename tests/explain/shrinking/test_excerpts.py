"""What travels with an excerpt, what it may never be taken for, and what an anonymous one may not
contain.
"""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pyarrow.parquet as pq
import pytest

import tracekit
from tracekit import TracekitError, Verdict
from tracekit.cli.main import main
from tracekit.explain.shrinking.aliases import Aliases
from tracekit.monitors import Broken, Event, rule
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.provenance.marks import EXCERPT
from tracekit.trace.run import Run

MS = 10**6
NOISE = [
    ("d", "write", "y", number, 200 * MS + number * 10, 200 * MS + number * 10 + 5)
    for number in range(20)
]
STALE = [("a", "write", "x", 1, 0, MS), ("a", "write", "x", 2, 2 * MS, 3 * MS), *NOISE]
STALE += [("b", "read", "x", 1, 5 * MS, 6 * MS), ("c", "read", "x", 1, 50 * MS, 60 * MS)]


def run(capsys: pytest.CaptureFixture[str], *arguments: object) -> tuple[Any, str]:
    with pytest.raises(SystemExit) as stopped:
        main([str(argument) for argument in arguments])
    return stopped.value.code, " ".join("".join(capsys.readouterr()).split())


@pytest.fixture
def stale(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.chdir(tmp_path)
    tracekit.write_parquet(tracekit.analyze(STALE).require_execution().trace, "run.parquet")
    return "run.parquet"


@pytest.mark.slow
def test_a_write_skew_stays_a_write_skew() -> None:
    result = tracekit.analyze(tracekit.shrink("txn-store-write-skew").trace)
    assert [(one.anomaly, one.facts["pattern"]) for one in result.violations] == [
        ("G2-item", "write skew")
    ]


@pytest.mark.slow
def test_an_excerpt_says_whether_it_is_proof() -> None:
    assert tracekit.shrink("raft-two-leaders").proves
    excerpt = tracekit.shrink("raft-leader-without-quorum")
    assert (
        not excerpt.proves
        and "only the original proves it" in tracekit.analyze(excerpt.trace).rests_on[0]
    )
    unmarked = replace(excerpt.trace, run=replace(excerpt.trace.run, other={}))
    assert tracekit.analyze(unmarked, check="raft.leader-quorum").verdict is Verdict.UNKNOWN


@pytest.mark.slow
def test_an_excerpt_never_passes_and_shows_no_other_violation() -> None:
    trace = tracekit.shrink(STALE).trace
    for settings in (
        {"skew": "1s"},
        {"model": "queue"},
        {"skew": "1s", "expect": "causal", "complete": True},
    ):
        assert tracekit.analyze(trace, **settings).verdict is Verdict.UNKNOWN
    assert (
        tracekit.analyze(trace.select(trace.process == trace.process_code("a"))).verdict
        is Verdict.UNKNOWN
    )
    result = tracekit.analyze(
        tracekit.shrink("raft-figure8").trace, checks=["raft.*", "clock.*"], everything=True
    )
    assert {c.check for c in result.checks if c.verdict is not Verdict.UNKNOWN} == {
        "raft.commit-current-term"
    }


@pytest.mark.slow
def test_an_excerpt_keeps_the_skew() -> None:
    assert tracekit.shrink(STALE).violation.culprit == "b:1"
    result = tracekit.analyze(tracekit.shrink(STALE, skew="10ms").trace)
    assert (
        result.violations[0].culprit == "c:1"
        and result.require_execution().options.skew_ns == 10 * MS
    )


@pytest.mark.slow
def test_an_excerpt_keeps_the_model_and_the_expected_consistency() -> None:
    failed = [("a", "write", "x", 1, 0, 1), ("b", "cas", "x", (1, 2), 2, 3, "fail"), *NOISE]
    assert (
        tracekit.analyze(tracekit.shrink(failed, model="kv:fail=asserts").trace).verdict
        is Verdict.VIOLATED
    )
    own = [*STALE, ("a", "read", "x", 1, 70 * MS, 80 * MS)]
    (violation,) = tracekit.analyze(tracekit.shrink(own, expect="sequential").trace).violations
    assert violation.culprit == "a:5" and violation.check != "consistency.linearizable"


def shop() -> tracekit.Trace:
    builder = TraceBuilder()
    for mode in ("SECRET-idle", "SECRET-idle", "SECRET-master", "SECRET-idle"):
        for process in ("SECRET-east", "SECRET-west", "SECRET-north"):
            name = "promoted" if mode == "SECRET-master" else None
            builder.add({"process": process, "kind": "internal", "name": name, "SECRET.mode": mode})
    return builder.build()


@pytest.mark.parametrize("anonymize", [False, True])
def test_an_excerpt_keeps_the_predicate(anonymize: bool, tmp_path: Path) -> None:
    never = (
        'SECRET.mode["SECRET-east"] == "SECRET-master" and count(SECRET.mode == "SECRET-master") '
        ">= 2"
    )
    tracekit.shrink(shop(), never=never, anonymize=anonymize).write(tmp_path / "small.jsonl")
    result = tracekit.analyze(tmp_path / "small.jsonl")
    assert [one.check for one in result.violations] == [
        "predicate.never"
    ] and result.trace.events == 2
    assert ("SECRET" in (tmp_path / "small.jsonl").read_text()) != anonymize


def test_a_monitor_must_be_given_again() -> None:
    @rule("promoted")
    def no_master(events: list[Event]) -> Any:
        """Nobody is master."""
        yield from (Broken("a master", event) for event in events)

    excerpt = tracekit.shrink(shop(), monitors=no_master)
    assert len(excerpt.trace) == 1 and excerpt.needs == ("--monitor FILE.py",)
    assert tracekit.analyze(excerpt.trace, monitors=no_master).verdict is Verdict.VIOLATED
    without = tracekit.analyze(excerpt.trace)
    assert (
        without.verdict is Verdict.UNKNOWN
        and "--monitor FILE.py" in without[excerpt.violation.check].tried
    )
    with pytest.raises(TracekitError, match="cannot be anonymized"):
        tracekit.shrink(shop(), monitors=no_master, anonymize=True)


@pytest.mark.slow
def test_a_model_of_the_users_must_be_given_again(
    stale: str, capsys: pytest.CaptureFixture[str]
) -> None:
    Path("cell.py").write_text(
        "from tracekit.history.models import Refused\n"
        "class Cell:\n"
        "    keyed = True\n"
        "    def init(self): return None\n"
        "    def step(self, state, f, argument, answer):\n"
        "        return argument if f == 'write' else state if answer == state else "
        "Refused('another value')\n"
    )
    code, text = run(capsys, "shrink", stale, "--model", "cell.py:Cell", "-o", "small.jsonl")
    assert code == 0 and "next: tracekit analyze small.jsonl --model cell.py:Cell" in text
    assert run(capsys, "analyze", "small.jsonl", "--model", "cell.py:Cell")[0] == 1
    assert "it needs --model cell.py:Cell" in run(capsys, "analyze", "small.jsonl")[1]
    assert "ALLOWED" in run(capsys, "show", stale, "--model", "cell.py:Cell", "--why", "a:3")[1]


@pytest.mark.slow
@pytest.mark.parametrize("ending", ["jsonl", "parquet", "csv"])
def test_nothing_leaks_from_an_anonymous_excerpt(ending: str, tmp_path: Path) -> None:
    declared = Run(
        "SECRET",
        "SECRET",
        "SECRET",
        424242,
        "SECRET",
        model='kv:initial="SECRET-0"',
        other={"SECRET": "SECRET"},
        clocks=dict.fromkeys(("SECRET-a", "SECRET-b"), "SECRET-clock"),
        bounds={"SECRET": 1},
        broken_assumptions=("SECRET",),
    )
    builder = TraceBuilder(run=declared)
    values = ['{"SECRET":[424242,42.4242]}', '"SECRET-2"']
    calls = [("a", "write", values[0]), ("a", "write", values[1]), ("b", "read", values[0])]
    for number, (client, f, value) in enumerate(calls):
        for kind in ("invoke", "ok"):
            builder.add({
                "process": f"SECRET-{client}", "kind": kind, "f": f, "key": "SECRET", "name": "SECRET.name",
                "value": None if (f, kind) == ("read", "invoke") else value, "SECRET": "SECRET", "user": 424242,
                "time_ns": 1_742_424_200 * 10**9 + 10 * number + (kind == "ok"), "source": "SECRET.log", "line": 424242,
                "replica.server": "SECRET-server", "span.error": "SECRET", "raft.role": "SECRET",
            })  # fmt: skip
    tracekit.write_parquet(builder.build(), tmp_path / "SECRET.parquet")
    path = tmp_path / f"small.{ending}"
    tracekit.shrink(
        tmp_path / "SECRET.parquet", anonymize=True, check="consistency.linearizable"
    ).write(path)
    result = tracekit.analyze(path)
    assert result.violations[0].anomaly == "stale-read"
    table = pq.read_table(path) if ending == "parquet" else None
    text = (
        path.read_text()
        if table is None
        else f"{table.schema.metadata} {[repr(c) for c in table.columns]} {table}"
    )
    assert "SECRET" not in text + str(result) and "4242" not in text


def calls_of(excerpt: Any) -> list[Any]:
    trace = excerpt.trace
    return [json.loads(str(trace.fields(row).get("value", "null"))) for row in range(len(trace))]


@pytest.mark.slow
def test_anonymous_values_keep_orders_sums_and_concatenations() -> None:
    heap = [
        ("a", "insert", None, 7000, 0, 1),
        ("a", "insert", None, 900, 2, 3),
        ("b", "poll", None, 7000, 4, 5),
    ]
    first, _, second, _, _, polled = calls_of(tracekit.shrink(heap, anonymize=True))
    assert 900 > polled == first > second
    counter = [
        ("a", "add", None, 1001, 0, 1),
        ("a", "add", None, 2002, 2, 3),
        ("b", "read", None, 4004, 4, 5),
    ]
    first, _, second, _, _, read = calls_of(
        tracekit.shrink(counter, model="counter:initial=0", anonymize=True)
    )
    assert first < 1001 and (second, read) == (2 * first, 4 * first)
    appends = [
        ("a", "append", "x", "one", 0, 1),
        ("a", "append", "x", "two", 2, 3),
        ("b", "read", "x", "twoone", 4, 5),
    ]
    first, *_, second, _, _, read = calls_of(tracekit.shrink(appends, anonymize=True))
    assert read == second + first and "one" not in read


@pytest.mark.slow
def test_anonymizing_refuses_if_the_violation_is_lost(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Aliases, "number", lambda self, number: 1)
    with pytest.raises(TracekitError, match="would not show the violation"):
        tracekit.shrink(STALE, anonymize=True)


@pytest.mark.slow
def test_the_budget_counts_steps() -> None:
    one, other = (tracekit.shrink("raft-lost-entry", budget="0.5s") for _ in range(2))
    assert not one.minimal and 13 < len(one.trace) == len(other.trace) < one.original_events
    assert tracekit.analyze(one.trace).violations[0].summary == one.violation.summary
    with pytest.raises(TracekitError, match="before any event could be removed"):
        tracekit.shrink("raft-lost-entry", budget="1ms")


@pytest.mark.slow
@pytest.mark.parametrize(
    "mark", [None, [], {"check": 1}, {"check": "a", "anomaly": "b", "skew_ns": "x"}]
)
def test_a_damaged_mark_is_an_error(mark: Any) -> None:
    trace = tracekit.shrink(STALE).trace
    with pytest.raises(TracekitError, match="TK107"):
        tracekit.analyze(replace(trace, run=replace(trace.run, other={EXCERPT: mark})))


@pytest.mark.slow
def test_the_shrink_command_writes_an_excerpt_that_is_still_violated(
    stale: str, capsys: pytest.CaptureFixture[str]
) -> None:
    Path("tracekit.toml").write_text('skew = "10ms"\n')
    code, text = run(capsys, "shrink", stale, "-o", "small.jsonl")
    assert (
        code == 0
        and "6 of 48 events" in text
        and "c read 1" in text
        and "only the original run proves it" in text
    )
    code, text = run(capsys, "analyze", "small.jsonl", "--no-config")
    assert code == 1 and "c read 1" in text and "an excerpt of run.parquet with 48 events" in text
    assert "c read 1" in run(capsys, "show", stale, "--why", "c:1")[1]
    assert "ALLOWED" in run(capsys, "show", stale, "--why", "b:1", "--skew", "1s")[1]
    assert "VIOLATED" in run(capsys, "show", stale, "--why", "b:1", "--no-config")[1]


@pytest.mark.slow
def test_the_command_writes_nothing_that_it_should_not(
    stale: str, capsys: pytest.CaptureFixture[str]
) -> None:
    before = Path(stale).read_bytes()
    Path("link.parquet").symlink_to(stale)
    for output, more, error in (
        (stale, (), "TK305"),
        ("link.parquet", (), "TK305"),
        ("small.edn", (), "TK304"),
        ("small.jsonl", ("--skew", "1s"), "nothing to shrink"),
        ("no/small.jsonl", (), "TK109"),
    ):
        code, text = run(capsys, "shrink", stale, "-o", output, *more)
        assert code == 2 and error in text
    with pytest.raises(TracekitError, match="TK305"):
        tracekit.shrink(stale).write(stale)
    assert Path(stale).read_bytes() == before and len(list(Path().iterdir())) == 2


@pytest.mark.slow
def test_the_excerpts_in_a_folder_are_separate_runs(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    for name in (
        "raft-two-leaders",
        "history-stale-read",
        "history-unwritten-value",
        "lock-held-by-two",
    ):
        tracekit.shrink(name).write(tmp_path / f"{name}.jsonl")
    text = run(capsys, "analyze", tmp_path, "--format", "jsonl")[1]
    assert (
        text.count('"schema"') == text.count("this is an excerpt of") == 4
        and '"verdict": "unknown"' not in text
    )
    assert run(capsys, "show", tmp_path / "history-stale-read.jsonl", "--why", "c1:0")[0] == 3


@pytest.mark.slow
def test_transactions_survive_json_lines(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(capsys, "convert", "txn-store-lost-update", "-o", tmp_path / "run.jsonl")[0] == 0
    assert tracekit.analyze(tmp_path / "run.jsonl").violations[0].anomaly == "lost-update"
