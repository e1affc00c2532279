"""One option corrects one fact of a guess: the table then reads as if it had the usual names."""

import json
from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.descriptions.support import command
from tests.laws.containers import CONTAINERS, FILES, as_csv, as_json_lines, as_parquet
from tracekit.inputs.whole.unread import propose_unread

pytestmark = [pytest.mark.usefixtures("in_own_folder"), pytest.mark.slow]


def clocks(broken):
    """Returns a ring of messages with Lamport clocks and vectors, whose last receive may not merge."""
    rows = []
    vector = [0, 0, 0]
    for step in range(12):
        who = (step + 1) // 2 % 3
        vector[who] += 1
        row = {"node": "xyz"[who], "event": "recv" if step % 2 else "send"}
        rows.append(row | {"msg_id": f"m{step // 2}", "lamport": step + 1, "vc": list(vector)})
    if broken:
        rows[-1]["lamport"] -= 1
    return rows


def calls(broken):
    rows = []
    for step in range(8):
        value = 0 if broken and step == 7 else step // 2
        row = {"client": f"c{step % 2}", "op": "get" if step % 2 else "put", "key": "k"}
        rows.append(row | {"value": value, "start_ms": 10 * step, "took_ms": 3})
    return rows


def logs(broken):
    entries = [{"term": 1}, {"term": 3}]
    other = [{"term": 2}, {"term": 3}] if broken else entries
    return [
        {"node": "n1", "role": "leader", "term": 3, "log": entries},
        {"node": "n2", "role": "follower", "term": 3, "log": other},
    ]


def rename(rows, old, new):
    return [{new if name == old else name: cell for name, cell in row.items()} for row in rows]


def verdicts(source, **options):
    result = tracekit.analyze(source, **options)
    return {check.check: check.verdict for check in result.checks if check.required}


FACTS = [
    (clocks, "node", "process"),
    (clocks, "lamport", "lamport"),
    (clocks, "vc", "vclock"),
    (clocks, "msg_id", "message"),
    (calls, "client", "process"),
    (calls, "key", "key"),
    (calls, "value", "value"),
    (calls, "took_ms", "took_ms"),
    (logs, "term", "term"),
    (logs, "log", "entry_terms"),
]


@pytest.mark.sweep(slow=30)
@pytest.mark.parametrize("container", CONTAINERS)
@pytest.mark.parametrize("broken", [False, True])
@pytest.mark.parametrize(("write", "column", "field"), FACTS)
def test_a_corrected_column_reads_like_one_with_the_usual_name(
    container, broken, write, column, field
):
    rows = write(broken)
    usual = verdicts(container(rows, "usual"))
    assert ("violated" in usual.values()) == broken
    odd = container(rename(rows, column, "zork"), "odd")
    assert verdicts(odd, lines=f"* => {field}={{zork}}") == usual


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("container", FILES)
def test_ignored_rows_read_as_if_they_were_not_there(container):
    rows = calls(broken=True)
    noisy = [*rows[:4], rows[3] | {"op": "peek", "value": 99}, *rows[4:]]
    result = tracekit.analyze(container(noisy, "run"), lines=["op=peek => ignore"])
    assert result.exit_code == 1
    assert result.trace.accounts[0].ignored == 1
    assert "corrected: op=peek => ignore" in result.trace.accounts[0].notes


def test_the_corrected_process_wins_over_a_column_with_a_usual_name():
    rows = [
        row | {"host": "ab"[k // 6]} for k, row in enumerate(rename(clocks(False), "node", "agent"))
    ]
    result = tracekit.analyze(as_csv(rows, "run"), lines="* => process={agent}")
    assert result.exit_code == 0 and sorted(result.trace.processes) == ["x", "y", "z"]


def test_corrections_work_from_settings_and_in_saved_files():
    file = as_csv(rename(clocks(broken=True), "node", "agent"), "run")
    line = "* => process={agent}"
    assert command("convert", file, "--line", line, "-o", "saved.parquet")[0] == 0
    assert command("analyze", "saved.parquet")[0] == 1

    Path("tracekit.toml").write_text(f"line = [{json.dumps(line)}]")
    code, output = command("analyze", file)
    assert code == 1 and f"corrected: {line}" in output


def test_ignoring_evidence_does_not_earn_a_pass():
    rows = [
        {"node": "n1", "event": "become_leader", "term": 1},
        {"node": "n1", "event": "append", "term": 1, "entry": "x=1"},
        {"node": "n2", "event": "become_leader", "term": 2},
    ]
    file = as_json_lines(rows, "run")
    result = tracekit.analyze(file, lines="event=append => ignore")
    assert result.exit_code == 3 and "log entries that are not read" in str(result)
    named = tracekit.analyze(file, lines="event=append => ignore", check="raft.election-safety")
    assert named.exit_code == 0


def test_a_correction_that_the_guess_cannot_use_withholds_the_verdict():
    rows = [row | {"zork": k % 3} for k, row in enumerate(clocks(broken=False))]
    result = tracekit.analyze(as_csv(rows, "run"), lines="* => token={zork}")
    assert result.exit_code == 3 and "cannot use the column" in " ".join(str(result).split())


@pytest.mark.parametrize(
    ("line", "says"),
    [
        ("* => process={agnet}", "no column `agnet`"),
        ("evnt=send => ignore", "no column `evnt`"),
        ("* => proces={node}", "no field `proces`"),
        ("* => lamport={lamport}+1", "no line has a verb"),
        ("send => ignore", "COLUMN=VALUE => ignore"),
    ],
)
def test_a_wrong_correction_is_named(line, says):
    code, output = command("analyze", as_parquet(clocks(False), "run"), "--line", line)
    assert code == 2 and says in output


def test_only_a_guessed_table_can_be_corrected():
    Path("run.log").write_text("n1 became leader for term 1\nn2 became leader for term 2\n")
    assert command("simulate", "raft", "--operations", "3", "-o", "own.parquet")[0] == 0
    for file in ("run.log", "own.parquet"):
        code, output = command("analyze", file, "--line", "* => process={peer}")
        assert code == 2 and "can only correct the guess for a table" in output


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize("container", [as_csv, as_json_lines, as_parquet])
@pytest.mark.parametrize("broken", [False, True])
def test_the_proposal_for_unknown_labels_works_once_it_has_verbs(container, broken):
    words = {"send": "flung", "recv": "caught"}
    rows = [row | {"event": words[row["event"]], "vc": None} for row in clocks(broken)]
    file = container(rows, "run")
    text = propose_unread([Path(file)]).text
    text = text.replace('flung" = "VERB', 'flung" = "send').replace('"VERB"', '"receive"')
    Path("run.toml").write_text(text, "utf-8")
    assert command("analyze", file, "--from", "run.toml")[0] == broken


@pytest.mark.parametrize("broken", [False, True])
def test_a_missing_process_takes_one_correction(broken):
    rows = [row | {"vc": None} for row in rename(clocks(broken), "node", "agent")]
    rows.sort(key=lambda row: row["agent"])
    assert command("analyze", as_csv(rows, "run"), "--line", "* => process={agent}")[0] == broken


def test_a_missing_unit_takes_one_correction():
    rows = [row | {"took_ms": 3000} for row in calls(broken=True)]
    file = as_csv(rename(rows, "took_ms", "took"), "run")
    assert command("analyze", file, "--line", "* => took_us={took}")[0] == 1
