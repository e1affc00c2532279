"""Jepsen's operations as bug reports quote them: in code, in Elle's explanations, and with parts
left out.
"""

from collections.abc import Callable
from pathlib import Path

import pytest

from tests.inputs.read.formats.jepsen.histories import (
    ASSIGNED,
    HEADER,
    SENT,
    anomalies,
    judge,
    lines,
    maps,
    numbered,
    polls,
)
from tracekit.errors import TracekitError

TERMINAL = "INFO [2025-01-02 03:04:05,678] jepsen worker 0 - jepsen.util "


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(("read", "code"), [(2, 0), (1, 1)])
@pytest.mark.parametrize(("before", "each", "after"), [
    ("It fails (see below):\n```clj\n", "{}\n", "```\nAny idea?"),
    ("(def h (h/history [", "{}\n   ", "]))\n(check h)"),
    ("user=> (def h [", "{}\n  #_=> ", "])\n#'user/h"),
    ("", "**{}**\n", ""),
    ("", "> {} <-- here\n", ""),
    ("history:\n; {:process 5, :type :ok, :f :read, :value 9}\n", "{}\n", ""),
])  # fmt: skip
def test_operations_among_other_text(
    before: str, each: str, after: str, read: int, code: int, tmp_path: Path
) -> None:
    operations = maps(f"0 write 1; 0 write 2; 1 read nil > {read}").splitlines()
    assert (
        judge(tmp_path / "paste", before + "".join(map(each.format, operations)) + after).exit_code
        == code
    )


def test_the_remains_of_an_operation_block_a_pass(tmp_path: Path) -> None:
    text = f"(def h [{maps('0 write 1; 1 read nil > 1')}{{:process 1, :type :ok, :f :re\n"
    assert judge(tmp_path / "paste", text).exit_code == 3


def explained(first: str, second: str, why: str, process: int = 2) -> str:
    return (
        f"Let:\n  T1 = {{:index 900, :type :ok, :process 1, :f :txn,\n        :value [{first}]}}\n"
        f"  T2 = {{:index 800, :type :ok, :process {process}, :f :txn, :value [{second}]}}\n\n"
        f"Then:\n  - {why}!\n"
    )


DIRTY = "[:append :x 2] [:append :y 1]", "[:append :x 1] [:r :y [1]]"
LATER = "and T2 set it to 2, which came later in the version order"
MISSED = "[:r 3 [10]]", "[:append 3 17]"


@pytest.mark.slow
@pytest.mark.parametrize(("text", "expected"), [
    (explained("[:r 1 [5]] [:append 2 7]", "[:r 2 [6]] [:append 1 8]", "a cycle"), "G2-item"),
    (explained(*MISSED, "T2 completed at index 800, before the invocation of T1, at index 850"), "G-single-realtime"),
    (explained(*MISSED, "process 1 executed T2 before T1", process=1), "G-single-process"),
    (explained(*DIRTY, "T1 appended 2 after T2 appended 1 to :x"), "G1c"),
    (explained("[:w 5 1] [:r 6 3]", "[:w 5 2] [:w 6 3]", f"T1 set key 5 to 1, {LATER}"), "G1c"),
    (explained("[:r 3 [17]]", "[:append 3 17]", "other transactions matter"), ""),
])  # fmt: skip
def test_operations_that_elle_cites_are_violated_or_unknown(
    text: str, expected: str, tmp_path: Path
) -> None:
    in_results = (
        '{:valid? false,\n :cycles ["' + text.replace(",\n", ",").replace("\n", "\\n") + '"]}'
    )
    for form in (text, text * 2, in_results):
        result = judge(tmp_path / "paste", form)
        assert (anomalies(result), result.exit_code) == (
            set(expected.split()),
            1 if expected else 3,
        )


def test_the_results_of_knossos_are_not_a_history(tmp_path: Path) -> None:
    results = (
        ":final-paths\n ([{:op\n  {:process 3,\n   :type :ok,\n   :f :read,\n   :value 1},\n"
        "  :model {:value 4}}])\n"
    )
    with pytest.raises(TracekitError, match="output from Knossos"):
        judge(tmp_path / "paste", results)
    assert (
        judge(
            tmp_path / "paste", f"{results}\nThe history:\n{maps('0 write 1; 3 read nil > 1')}"
        ).exit_code
        == 0
    )


@pytest.mark.slow
@pytest.mark.parametrize("form", [maps, lines])
def test_an_ellipsis_between_operations_may_hide_others(
    form: Callable[[str], str], tmp_path: Path
) -> None:
    writes = form("0 write 1; 0 write 1; 0 write 2")
    read = form("1 read nil > 1")
    assert judge(tmp_path / "paste", f"{writes}...\n{read}").exit_code == 3
    assert judge(tmp_path / "paste", f"...\n{writes}{read}...\n").exit_code == 1
    before = form(f"{ASSIGNED}; {polls(1, '1')}")
    after = form(polls(1, "3"))
    assert judge(tmp_path / "paste", f"{before}[snip]\n{after}").exit_code != 1


APPENDS = "0 txn [[:append 5 1]]; 0 txn [[:append 5 2]]; 0 txn [[:append 5 3]]"


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("text", "code"), [
    (lines(f"{APPENDS}; 1 txn [[:r 5 nil]] > [[:r 5 [1 ... 3]]]"), 3),
    (lines("0 txn [[:r 5 nil]] > [[:r 5 [1 2 3 4]]]; 1 txn [[:r 5 nil]] > [[:r 5 [1 2 3 5]]]"), 1),
    (lines("0 txn [[:r 5 nil]] > [[:r 5 [1 2 3 4]]]; 1 txn [[:r 5 nil]] > [[:r 5 [1 2 3 4 45]]]"), 3),
    (numbered(maps("0 txn [[:r 5 nil]] > [[:r 5 [1]]]"), 500).replace("501", "507"), 3),
    (lines("0 add 2; 0 read nil > 502; 0 add 1; 0 read nil > 503"), 3),
    (lines("0 add 1; 0 read nil > 502; 0 add 1; 0 read nil > 502"), 1),
    (lines("0 add 2; 0 read nil > 502; 0 add 1; 0 read nil > 502"), 3),
    (lines("0 broadcast 40; 0 broadcast 41; 1 read nil > [39 40]"), 3),
    (lines("0 broadcast 40", TERMINAL) + "Waiting for recovery...\n" + lines("1 read nil > [39]", TERMINAL), 1),
    (lines("0 add 2; 0 read nil > 4"), 1),
    (lines("20 read [0 nil]; 17 read [1 nil] > [1 3]; 20 write [0 3]"), 3),
    (lines("0 broadcast 0; 1 read nil > []; 0 broadcast 1"), 3),
    (lines("0 txn [[:w 700 1] [:r 701 nil]]; 0 txn [[:r 701 7] [:r 702 3]]"), 3),
    (lines("0 add 2", TERMINAL) + "Waiting for recovery...\n" + lines("1 read nil > 502", TERMINAL), 3),
    (lines("0 read [0 nil]; 0 read [1 nil] > [1 3]; 0 write [0 3]", TERMINAL), 3),
    (lines("0 write 1; 0 write 2; 1 read nil > 1", TERMINAL), 1),
    (maps(f"{SENT}; {polls(2, '123')}; {polls(1, '1', '3')}"), 3),
])  # fmt: skip
def test_pasted_excerpts_get_the_expected_exit_code(text: str, code: int, tmp_path: Path) -> None:
    assert judge(tmp_path / "paste", text).exit_code == code


BEHIND_ITS_SESSION = "0 txn [[:r 1 nil]] > [[:r 1 [1]]]; 0 txn [[:append 1 1]]"
GOES_BACK = (
    "0 txn [[:append 1 1] [:append 2 1]]; 1 txn [[:r 1 nil] [:r 2 nil]] > [[:r 1 [1]] [:r 2 []]]"
)
CIRCULAR = "; ".join(
    f"{a} txn [[:append {a} 1] [:r {b} nil]] > [[:append {a} 1] [:r {b} [1]]]"
    for a, b in ("12", "21")
)


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("level", "calls", "code"), [
    ("read-committed", BEHIND_ITS_SESSION, 0), ("read-committed", GOES_BACK, 0), ("read-committed", CIRCULAR, 1),
    ("strong-session-read-committed", BEHIND_ITS_SESSION, 1), ("strong-session-read-committed", GOES_BACK, 0),
    ("read-atomic", "0 txn [[:append 1 1]]; 0 txn [[:r 1 nil]]", 0), ("read-atomic", GOES_BACK, 1),
])  # fmt: skip
def test_a_recorded_level_means_what_it_means_to_elle(
    level: str, calls: str, code: int, tmp_path: Path
) -> None:
    text = f"{HEADER}{{:consistency-models [:{level}]}}\n{lines(calls)}"
    assert judge(tmp_path / "jepsen.log", text).exit_code == code


def test_a_late_excerpt_of_one_register_starts_with_any_value(tmp_path: Path) -> None:
    assert (
        judge(
            tmp_path / "paste", numbered(maps("0 read nil > 2; 0 write 1; 1 write 2"), 500)
        ).exit_code
        == 0
    )


def test_a_read_without_a_response_is_not_final(tmp_path: Path) -> None:
    text = maps("0 broadcast 1; 0 read nil").rpartition("{")[0]
    assert judge(tmp_path / "paste", text, model="set:initial=any").exit_code == 3


STALE = "0 write 1; 0 write 2; 1 read nil > 1"


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("text", [
    lines(STALE).rstrip() + "   <-- stale\n",
    "".join(f"{number}:{line}" for number, line in enumerate(lines(STALE).splitlines(True), 120)),
    maps(STALE).replace("}", ", ...}"),
    lines("0 txn [[:r 9 3] [:w 8 4]]; 0 txn [[:r 8 nil] [:r 7 2]]", TERMINAL),
])  # fmt: skip
def test_remarks_and_line_numbers_hide_no_violation(text: str, tmp_path: Path) -> None:
    assert judge(tmp_path / "paste", text).exit_code == 1


def test_any_format_may_be_in_a_fenced_block(tmp_path: Path) -> None:
    span = (
        '{"traceId": "0a", "id": "0b", "timestamp": 1, "duration": 1, '
        '"localEndpoint": {"serviceName": "a"}}'
    )
    assert (
        judge(tmp_path / "paste", f"```json\n[{span}]\n```\n")
        .trace.accounts[0]
        .reader.startswith("zipkin")
    )


def test_the_level_that_pasted_code_checks_is_required(tmp_path: Path) -> None:
    history = maps("0 txn [[:append 1 1]]; 1 txn [[:r 1 nil]]")
    text = f"(def h\n[{history}])\n(check {{:consistency-models [:serializable]}} h)\n"
    assert judge(tmp_path / "paste", text).exit_code == 0


def test_a_failed_write_does_not_rule_out_an_initial_value(tmp_path: Path) -> None:
    text = maps("0 cas [4 3]; 1 read nil > 3; 0 write 3").replace(":ok", ":fail", 1)
    assert judge(tmp_path / "paste", text, model="cas-register:initial=any").exit_code == 0
