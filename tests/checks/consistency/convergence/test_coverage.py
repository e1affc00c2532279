"""A pass covers every replica and every key, and says so if the replicas agree on a loss."""

import json
import random

import pytest
from click.testing import CliRunner

import tracekit
from tests.analysis.parts.compare import in_parts
from tracekit.cli.main import tracekit_command
from tracekit.results import Verdict

pytestmark = pytest.mark.slow

EVENTUAL = "consistency.eventual"
DURABILITY = "consistency.durability"
LINES = {
    "{process} asks {server} for {key}: timeout": "read? took=0 outcome=timeout",
    "{process} asks {server} for {key}: {value}": "read? took=0",
    "{process} fails to put {key} {value}": "write? took=0 outcome=fail",
    "{process} may have added {key} {value}": "add? took=0 outcome=timeout",
    "{process} puts {key} {value}": "write? took=0",
    "{process} gets {key} {value}": "read? took=0",
    "{process} adds {key} {value}": "add? took=0",
    "{process} appends {key} {value}": "append? took=0",
    "{process} removes {key} {value}": "remove? took=0",
    "{process} holds {value}": "state?",
    "{process} crashes": "crash?",
    "{process} restarts": "restart?",
    "{process} leaves": "leave?",
}


@pytest.fixture
def write(tmp_path):
    def write(log):
        """The lines are separated by "|", and start with their time in seconds."""
        lines = [line.strip().split(" ", 1) for line in log.split("|")]
        lines.sort(key=lambda line: float(line[0]))
        path = tmp_path / "store.log"
        path.write_text("".join(f"10:00:{float(at) + 0.001:06.3f} {text}\n" for at, text in lines))
        return path

    return write


@pytest.fixture
def analyze(write):
    def analyze(log, lines=LINES, settles=True, **options):
        options = options or {"expect": "eventual"}
        if settles:
            options["settle"] = "2s"
        return tracekit.analyze(write(log), lines=lines, **options)

    return analyze


def ask(time, server, key, value):
    return f"{time} audit asks {server} for {key}: {value}"


SERVERS = f"1 ann puts x 1 | 3 ann puts x 2 | {ask(9, 'a', 'x', 2)} | {ask(9.1, 'b', 'x', 2)}"
STALE = f"{SERVERS} | {ask(2, 'c', 'x', 1)}"
TWO_KEYS = f"1 ann puts y 5 | {ask(9.2, 'a', 'y', 5)} | {ask(9.3, 'c', 'y', 5)}"
PEERS = "1 a puts x 1 | 2 c gets x 1 | 3 a puts x 2 | 9 a gets x 2 | 9 b gets x 2"
STATES = "1 a puts x 1 | 3 a puts x 2 | 9 a holds {x: 2} | 9 b holds {x: 2}"
EARLY_STATES = f"{STATES} | 3 a holds {{x: 2}} | 3 b holds {{x: 2}}"


@pytest.mark.parametrize(
    ("log", "missing"),
    [
        (SERVERS, ""),
        (STALE, "no final read from c"),
        (f"{SERVERS} | {ask(9.2, 'c', 'x', 'timeout')}", "no final read from c"),
        (f"{STALE} | {TWO_KEYS}", "no final read of key x from c"),
        (f"{STALE} | {TWO_KEYS} | {ask(3.5, 'c', 'x', 2)}", ""),
        (f"{SERVERS} | {TWO_KEYS}", ""),  # The keys may be sharded.
        (f"{STALE} | 4 c crashes", ""),
        (f"{STALE} | 4 c leaves", ""),
        (f"{STALE} | 3.1 c crashes | 3.2 c restarts", "no final read from c"),
        (f"{STALE} | 9.5 c crashes", "no final read from c"),
        (PEERS, "no final read from c"),
        ("1 ann puts x 1 | 2 bob gets x 1 | 3 ann puts x 2 | 9 a gets x 2 | 9 b gets x 2", ""),
        (f"{STATES} | 2 c gets x 1", "no state of c"),
        (f"{STATES} | 0 c puts x 0", "no state of c"),
        (f"{STATES} | 9 c gets x 1", "no state of c"),
        (f"{STATES} | 9 c gets x 2", ""),
        (f"{STATES} | {ask(2, 'c', 'x', 1)}", "no state of c"),
        (f"{STATES} | {ask(9, 'c', 'x', 2)}", ""),
        (f"{STATES} | 2 c gets x 1 | 4 c crashes", ""),
        (f"{STATES} | 2 c holds {{x: 1}} | 4 c crashes", ""),
        (f"{STATES} | 2 c holds {{x: 1}} | 4 c leaves", ""),
        (f"{STATES} | 2 c holds {{x: 1}} | 9.5 c crashes", "at c"),
        (
            f"{STATES} | 8.9 c holds {{x: 1}} | 8.95 c crashes | 9.1 a crashes | 9.1 b crashes",
            "at c",
        ),
        (
            f"{EARLY_STATES} | 1 c holds {{x: 1}} | 6 c holds {{x: 1}} | 7 c crashes",
            "at c",
        ),
    ],
)
def test_a_pass_needs_every_replica_that_has_not_departed(analyze, log, missing):
    result = analyze(log)[EVENTUAL]
    assert result.verdict is (Verdict.UNKNOWN if missing else Verdict.HOLDS), result.reasons
    assert missing in " ".join(result.reasons)


def test_a_violation_stands_although_a_replica_is_silent(analyze):
    assert analyze(f"{STALE} | {ask(9.2, 'd', 'x', 1)}").exit_code == 1
    assert analyze(f"{STATES} | 2 c gets x 1 | 9 d holds {{x: 1}}").exit_code == 1


@pytest.mark.parametrize(("left", "code"), [(4, 0), (8, 1)])
def test_a_log_of_every_change_holds_a_state_until_its_replica_leaves(analyze, left, code):
    log = f"1 c holds 1 | 3 a holds 2 | 3 b holds 2 | {left} c leaves"
    assert analyze(log, expect="eventual", complete=True).exit_code == code


@pytest.mark.parametrize(
    ("first", "second", "code"), [(7, "nil", 1), (7, 7, 0), ("nil", "nil", 0), (7, None, 3)]
)
def test_a_key_whose_writes_all_failed_is_compared(analyze, first, second, code):
    log = (
        f"1 a puts x 1 | 9 a gets x 1 | 9 b gets x 1 | 2 a fails to put y 7 | 9.1 a gets y {first}"
    )
    if second is not None:
        log += f" | 9.1 b gets y {second}"
    assert analyze(log).exit_code == code


@pytest.mark.parametrize("column", ["replica.value", "replica.digest"])
@pytest.mark.parametrize(("last", "code"), [(1, 0), (2, 1)])
def test_a_settling_time_requires_convergence_beside_other_checks(analyze, column, last, code):
    lines = {**LINES, "{process} holds {value}": f"replica.state {column}={{value}}"}
    if column == "replica.digest":
        lines["{process} holds {digest}"] = "replica.state"
        del lines["{process} holds {value}"]
    log = f"1 a puts x 1 | 2 a gets x 1 | 9 a holds 1 | 9 b holds {last}"
    result = analyze(log, lines, checks=[])
    assert result[EVENTUAL].required
    assert result.exit_code == code


@pytest.mark.parametrize(("value", "code"), [(5, 0), ("nil", 3)])
def test_a_key_without_a_recorded_write_passes_only_if_its_reads_agree(analyze, value, code):
    log = f"1 a puts x 1 | 9 a gets x 1 | 9 b gets x 1 | 9.1 a gets y 5 | 9.1 b gets y {value}"
    assert analyze(log).exit_code == code


def test_final_reads_do_not_pass_for_a_replica_that_only_has_an_old_digest(analyze):
    lines = {**LINES, "{process} hashes {digest}": "replica.state"}
    log = "1 a hashes aa | 1 b hashes aa | 2 a adds k 1 | 9 a gets k 1 | 9 b gets k 1"
    assert analyze(log, lines).exit_code == 0
    assert analyze(f"{log} | 1 c hashes aa", lines).exit_code == 3


@pytest.mark.parametrize("spelling", ["{{'{}', '{}'}}", "[{}, {}]", "[{} {}]", '["{}","{}"]'])
def test_a_set_may_be_printed_in_any_order(analyze, spelling):
    log = f"1 a adds s fig | 2 b adds s plum | 9 a gets s {spelling.format('fig', 'plum')}"
    log += f" | 9 b gets s {spelling.format('plum', 'fig')}"
    assert analyze(log, expect="eventual", checks=[DURABILITY]).exit_code == 0
    assert "kiwi" in analyze(f"{log} | 3 a adds s kiwi")[DURABILITY].remark


@pytest.mark.parametrize(("last_read", "code"), [("a gets k 2", 0), ("b gets k 1", 3)])
def test_only_a_later_read_of_another_value_outweighs_equal_states(analyze, last_read, code):
    log = "1 a adds k 1 | 2 b adds k 1 | 2.1 b gets k 1 | 3 a gets k 2 | 9 a holds 2 | 9 b holds 2"
    assert analyze(f"{log} | 9.1 {last_read}", settles=False).exit_code == code


@pytest.mark.parametrize(("second", "code"), [(7, 3), (1, 1)])
def test_a_guessed_table_is_accused_only_if_its_replicas_differ(tmp_path, second, code):
    rows = ["0,r1,write,x,1", "20,r2,read,x,1", "9000,r1,read,x,7", f"9001,r2,read,x,{second}"]
    path = tmp_path / "run.csv"
    path.write_text("\n".join(["time_ms,replica,op,key,value", *rows, ""]))
    assert tracekit.analyze(path, expect="eventual", settle="2s").exit_code == code


@pytest.mark.parametrize(
    ("column", "prefix", "code"), [("node", "r", 1), ("node", "c", 3), ("session", "s", 3)]
)
def test_beside_a_logical_clock_only_a_replicas_reads_count_as_instants(
    tmp_path, column, prefix, code
):
    """A client's last read may have begun long before it was logged."""
    rows = ["0,1,write,x,1,1", "20,2,write,x,7,1", "9000,1,read,x,1,2", "9001,2,read,x,7,2"]
    named = [row.replace(",", f",{prefix}", 1) for row in rows]
    table = tmp_path / "run.csv"
    table.write_text("\n".join([f"time_ms,{column},op,key,value,lamport", *named, ""]))
    converted = tmp_path / "run.parquet"
    arguments = ["convert", str(table), "-o", str(converted)]
    assert CliRunner().invoke(tracekit_command, arguments).exit_code == 0
    for path in (table, converted):
        assert tracekit.analyze(path, expect="eventual", settle="2s").exit_code == code


def test_a_silent_server_is_still_named_once_the_metadata_is_gone(write, tmp_path):
    log = f"{STALE} | 9.2 other asks a for x: 2"
    frame = tracekit.read_trace(write(log), lines=LINES).to_pandas()
    frame.attrs = {}
    frame.to_csv(tmp_path / "saved.csv", index=False)
    result = tracekit.analyze(tmp_path / "saved.csv", expect="eventual", settle="2s")
    assert "no final read from c" in result[EVENTUAL].reasons[0]


def test_long_results_are_shown_where_they_differ(analyze):
    text = "the-same-long-beginning-of-a-text-that-ends-on"
    log = f"1 a puts x {text}-friday | 1 b puts x {text}-monday"
    result = analyze(f"{log} | 9 a gets x {text}-friday | 9 b gets x {text}-monday")
    [violation] = result[EVENTUAL].violations
    assert 'on-friday" (a)' in violation.summary and 'on-monday" (b)' in violation.summary
    assert violation.events[-1].text.startswith("reads …")


def test_a_long_set_is_told_by_what_it_lacks(analyze):
    whole = list(range(100, 130))
    log = (
        f"1 a adds s 129 | 9 a gets s {whole} | 9 b gets s {whole[::-1]} | 9 c gets s {whole[:-1]}"
    )
    assert analyze(log)[EVENTUAL].violations[0].summary.endswith(" c lacks 129.")


def simulate(rng, sort, evidence):
    """Returns a log of replicas that agree, and whether they have lost an acknowledged update."""
    keys = {"k": sort} if sort != "mixed" else {"n": "counter", "s": "set", "l": "list"}
    lines = []
    finals = {}
    is_lost = False
    loss_rate = rng.choice((0, 0.2))
    for key, kind in keys.items():
        kept = []
        for number in range(1, rng.randint(3, 7)):
            value = rng.randint(1, 3) if kind == "counter" else number
            start = f"{rng.uniform(0, 3):.3f} {rng.choice('abc')}"
            is_dropped = number > 1 and rng.random() < loss_rate
            is_lost |= is_dropped
            kept += [] if is_dropped else [value]
            lines.append(f"{start} {'appends' if kind == 'list' else 'adds'} {key} {value}")
        if kind == "set" and rng.random() < 0.5:
            lines.append(f"3.5 a removes {key} {kept.pop(0)}")
        if kind != "list" and not is_lost and rng.random() < 0.5:
            lines.append(f"3.6 d may have added {key} 50")
            kept += [50] * rng.randint(0, 1)
        finals[key] = sum(kept) if kind == "counter" else kept
    for replica in "abcd":
        if evidence == "states":
            lines.append(f"9 {replica} holds {finals}")
        else:
            lines += [f"9.{at} {replica} gets {key} {finals[key]}" for at, key in enumerate(finals)]
    return "|".join(lines), is_lost


@pytest.mark.sweep(slow=32)
@pytest.mark.parametrize("evidence", ["states", "reads"])
@pytest.mark.parametrize("sort", ["counter", "set", "list", "mixed"])
@pytest.mark.parametrize("seed", range(25))
def test_the_remark_appears_exactly_if_its_option_finds_a_loss(analyze, seed, sort, evidence):
    log, is_lost = simulate(random.Random(seed), sort, evidence)
    result = analyze(log)
    assert result.exit_code == 0
    assert (f"--check {DURABILITY} makes" in result[DURABILITY].remark) == is_lost
    assert analyze(log, checks=[DURABILITY]).exit_code == is_lost


@pytest.mark.parametrize(
    ("f", "second", "whole", "lacking"),
    [("add", 1, 2, 1), ("add", 2, [1, 2], [1]), ("append", 2, [1, 2], [1]), ("write", 2, 2, 1)],
)
@pytest.mark.parametrize("mark", ["history.final", "final?", None])
def test_both_marks_and_a_settling_time_make_a_read_final(
    tmp_path, f, second, whole, lacking, mark
):
    for last, code in ((whole, 0), (lacking, 1)):
        calls = [(1, f, 1), (2, f, second), (3, "read", lacking), (9, "read", last)]
        rows = []
        for time, name, value in calls:
            row = {"process": "c", "f": name, "time_ns": time * 10**9}
            rows.append(row | {"kind": "invoke", "value": None if name == "read" else value})
            rows.append(row | {"kind": "ok", "value": value} | ({mark: time == 9} if mark else {}))
        path = tmp_path / "run.jsonl"
        path.write_text("".join(f"{json.dumps(row)}\n" for row in rows))
        options = {"complete": True} if mark else {"complete": True, "settle": "2s"}
        assert tracekit.analyze(path, checks=[DURABILITY], **options).exit_code == code


@pytest.mark.parametrize("verb", ["holds", "gets k"])
def test_a_counter_that_did_not_start_at_zero_is_not_said_to_lack_updates(analyze, verb):
    log = f"1 a adds k 1 | 2 b adds k 1 | 9 a {verb} 501 | 9 b {verb} 501"
    assert not analyze(log)[DURABILITY].remark
    for initial, is_lost in ((499, False), (500, True)):
        result = analyze(log, expect="eventual", model=f"counter:initial={initial}")
        assert ("add up to 502" in result[DURABILITY].remark) == is_lost


def test_survivors_that_differ_are_accused_only_if_the_other_replica_left(analyze):
    log = "1 a puts x 1 | 1 c holds 1 | 9 a holds 1 | 9 b holds 0 | 2 c"
    assert "verb leave" in analyze(f"{log} crashes")[EVENTUAL].tried[0]
    assert analyze(f"{log} leaves").exit_code == 1


def test_a_settling_time_does_not_require_durability_or_accuse_a_last_writer(analyze):
    counter = analyze("1 a adds k 1 | 2 b adds k 1 | 9 a gets k 1 | 9 b gets k 1", checks=[])
    assert counter[DURABILITY].violations and not counter[DURABILITY].required
    register = analyze("1 a puts k 1 | 2 b puts k 2 | 9 a gets k 1 | 9 b gets k 1")
    assert register.exit_code == 0
    assert DURABILITY not in [check.check for check in register.checks]


@pytest.mark.parametrize(
    "log",
    [
        "1 a adds k 1 | 1 a adds other 1 | 9 a gets k 1",
        "1 a adds k 1 | 1 b adds k 1 | 2 a gets k 1",
        "1 a adds k 1 | 1 b adds k 1 | 1.5 a holds 1 | 1.5 b holds 1",
        "1 a adds k 1 | 1 b adds k 1 | 9 a holds {a: 1, b: 1} | 9 b holds {a: 1, b: 1}",
        "1 a adds k x | 9 a holds {(x, 17)} | 9 b holds {(x, 17)}",
    ],
    ids=["unread key", "early read", "early state", "vector", "tags"],
)
def test_durability_is_unknown_without_a_final_value_to_compare(analyze, log):
    assert analyze(log, checks=[DURABILITY]).exit_code == 3


def test_a_run_in_parts_has_the_same_remark_and_the_same_silent_server(write):
    calls = [f"1 ann adds k{key} 1 | 2 ann adds k{key} 1" for key in range(8)]
    calls += [ask(9, server, f"k{key}", 1) for key in range(8) for server in "ab"]
    for extra, code in (([], 0), ([ask(0.5, "c", "k3", 0)], 3)):
        trace = tracekit.read_trace(write("|".join(calls + extra)), lines=LINES)
        result = in_parts(trace.declaring(False, 2), rows=20, expect="eventual")
        assert result.exit_code == code
        assert ("add up to 2" in result[DURABILITY].remark) == (code == 0)


@pytest.mark.parametrize(
    ("first", "second", "result"), [("fig", "plum", '["fig","plum"]'), ("x", "[1]", "x[1]")]
)
def test_appended_words_are_elements_only_if_reads_return_lists(analyze, first, second, result):
    lines = {
        "{process} appends {value}": "append took=0",
        "{process} gets {value...}": "read took=0",
    }
    log = f"1 a appends {first} | 2 b appends {second} | 9 a gets {result}"
    assert analyze(log, lines, checks=[]).exit_code == 0
