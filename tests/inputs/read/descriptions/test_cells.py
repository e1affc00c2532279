"""Templates on records: selectors, words, empty cells, damage and errors."""

import json
from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.descriptions.support import (
    ERROR,
    HOLDS,
    UNKNOWN,
    VIOLATED,
    analyze,
    command,
    verdict,
)
from tests.laws.containers import as_array, as_csv, as_csv_of_pandas, as_json_lines, as_parquet
from tracekit.inputs.read.tables.selectors import parse_selector

pytestmark = pytest.mark.usefixtures("in_own_folder")
RAFT = "* => process={node} term={term}"
LEADER = "event=leader => leader"
STORE = ("* => process={who} key={key} value={value} took=0", "op=put => write", "op=get => read")
MAIN = (as_csv, as_json_lines, as_array, as_parquet)


def check(files, *lines, options=""):
    names = [files] if isinstance(files, str) else files
    return command("analyze", *names, *options.split(), *(f"--line={line}" for line in lines))


def leaders(*rows):
    return [
        {"node": node, "term": term, "event": event, **more} for node, term, event, more in rows
    ]


def calls(*rows):
    return [{"who": who, "op": op, "key": "x", "value": value} for who, op, value in rows]


@pytest.mark.parametrize(
    ("text", "conditions"),
    [
        ("a=1  b.c=", (("a", "1"), ("b.c", ""))),
        ('msg="card x=1" log[0].term=2', (("msg", "card x=1"), ("log[0].term", "2"))),
        ("a={b}", None),
        ("now a=1", None),
        ("a=1...b", None),
    ],
)
def test_only_pairs_make_a_selector(text, conditions):
    selector = parse_selector(text)
    assert (selector and selector.conditions) == conditions


def test_a_selector_takes_only_whole_cells():
    table = {"run.csv": "node,term,event / a,1,leader / b,1,leader lost / c,1,leaders"}
    assert verdict(table, RAFT, LEADER) == HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("container", MAIN)
class TestInEachContainer:
    def test_another_spelling_is_read_both_ways(self, container):
        rows = leaders(("a", 1, "leader", {}), ("b", 1, "LEADER", {}))
        code, output = check(container(rows, "run"), RAFT, LEADER)
        assert code == UNKNOWN and "LEADER" in output

    def test_a_pair_is_text_if_no_cell_has_its_value(self, container):
        rows = leaders(*((node, 1, "log", {"msg": "now event=leader"}) for node in "ab"))
        assert check(container(rows, "run"), RAFT, LEADER)[0] == VIOLATED

    def test_a_word_is_no_name_in_a_file_that_lacks_it_as_a_value(self, container):
        first = container(leaders(("a", 1, "leader", {"leader": "a"})), "a")
        second = container(leaders(("b", 1, "follows", {"leader": "a"})), "b")
        assert check([first, second], RAFT, "leader => leader")[0] == HOLDS

    @pytest.mark.parametrize("template", ['"event":"leader"', '"event" : "leader"', '"won": true'])
    def test_a_quoted_key_matches_whatever_the_blanks_are(self, container, template):
        rows = leaders(*((node, 1, "leader", {"data": {"won": True}}) for node in "ab"))
        assert check(container(rows, "run"), RAFT, f"{template} => leader")[0] == VIOLATED

    @pytest.mark.parametrize("first", [LEADER, "leader => leader"])
    @pytest.mark.parametrize(
        ("later", "code"),
        [
            ("stood => candidate?", UNKNOWN),
            ("stood => event?", HOLDS),
            ("stood => ignore", HOLDS),
            ("note=stood => candidate?", HOLDS),
            ("note => candidate?", HOLDS),
        ],
    )
    def test_a_record_that_fits_two_templates_is_kept(self, container, first, later, code):
        rows = leaders(*((node, 1, "leader", {"note": "stood", "as": "leader"}) for node in "ab"))
        assert check(container(rows[:1], "run"), RAFT, first, later)[0] == code
        assert check(container(rows, "run"), RAFT, first, later)[0] == VIOLATED

    def test_a_second_event_in_a_record_accuses_nobody(self, container):
        texts = ("a took it", "a gave it and b took it", "b gave it")
        rows = [{"ts": f"10:00:0{at}", "msg": f"so {text}"} for at, text in enumerate(texts)]
        lines = ("{process} took it => grant time={ts}", "{process} gave it => release time={ts}")
        assert check(container(rows, "run"), *lines)[0] == UNKNOWN

    def test_a_selected_empty_cell_is_nil(self, container):
        table = container(calls(("a", "put", 1), ("b", "get", None)), "run")
        assert check(table, *STORE)[0] == (UNKNOWN if container is as_csv else VIOLATED)
        assert check(table, *STORE[:2], "op=get value= => read")[0] == VIOLATED

    def test_an_empty_cell_excuses_no_other_violation(self, container):
        rows = calls(("a", "get", None), ("a", "put", 1), ("a", "put", 2), ("b", "get", 1))
        assert check(container(rows, "run"), *STORE)[0] == VIOLATED

    def test_results_in_another_column_are_not_nil(self, container):
        read, write = calls(("b", "get", None), ("a", "put", 1))
        code, output = check(container([read | {"got": 9}, write], "run"), *STORE)
        assert code == ERROR and "the read has no `value`" in output and "key, got" in output

    @pytest.mark.parametrize("setting", ["", "candidate={for}", "candidate={peer}"])
    def test_a_verb_that_lacks_a_field_lists_the_columns_of_its_rows(self, container, setting):
        rows = leaders(("a", 1, "vote", {"data": {"to": "b"}}), ("b", 1, "ping", {"peer": "a"}))
        code, output = check(container(rows, "run"), RAFT, f"event=vote => vote {setting}")
        assert code == ERROR and "candidate" in output
        assert output.endswith("such rows fill these columns: node, term, event, data.to")

    def test_a_misspelled_value_shows_the_nearest(self, container):
        rows = leaders(("a", 1, "ping", {}), ("a", 1, "leads", {}))
        code, output = check(container(rows, "run"), RAFT, LEADER)
        assert code == ERROR and "event=leads" in output

    def test_a_column_that_only_another_file_has_is_empty(self, container):
        first = leaders(("a", 1, "leader", {}), ("a", 2, "leader", {"error": "late"}))
        files = [container(first, "a"), container(leaders(("b", 1, "leader", {})), "b")]
        assert check(files, RAFT, "event=leader error= => leader")[0] == VIOLATED

    def test_a_field_may_come_from_a_column_that_one_file_lacks(self, container):
        write, read = calls(("a", "put", 1), ("b", "get", 2))
        first = container([write | {"time_s": 0}, write | {"time_s": 1, "error": "timeout"}], "a")
        second = container([read | {"time_s": 2}], "b")
        assert check([first, second], *STORE, "* => err={error}")[0] == VIOLATED

    def test_an_empty_vote_does_not_repeat_the_last_one(self, container):
        votes = ((1, "b"), (2, None), (2, "c"))
        rows = leaders(*(("a", term, "state", {"voted": vote}) for term, vote in votes))
        line = "event=state => raft.state vote={voted}"
        options = "--check raft.one-vote-per-term"
        assert check(container(rows, "run"), RAFT, line, options=options)[0] == HOLDS

    def test_an_unread_column_of_slots_accuses_nobody(self, container):
        rows = [{"node": f"n{at}", "event": "chose", "slot": at, "v": f"v{at}"} for at in (1, 2)]
        line = "event=chose => learn process={node} value={v}"
        assert check(container(rows, "run"), line)[0] == UNKNOWN

    def test_a_misspelled_column_is_not_empty(self, container):
        table = container(calls(("a", "put", 1), ("b", "get", 1)), "run")
        assert check(table, *STORE[:2], "op=get valeu= => read value=nil")[0] == ERROR


@pytest.mark.slow
@pytest.mark.parametrize("container", [as_csv_of_pandas, as_json_lines])
def test_no_damage_to_a_selected_row_lets_the_run_pass(container):
    rows = leaders(("a", 1, "leader", {}), ("c", 1, "ping", {}), ("b", 1, "leader", {}))
    file = Path(container(rows, "run"))
    *above, other, last = file.read_text().splitlines(keepends=True)
    endings = [other + last[:-3], other + last[4:], other.strip() + last, last[:-8] + other]
    for ending in endings:
        file.write_text("".join([*above, ending]))
        assert check(file.name, RAFT, LEADER)[0] == UNKNOWN, ending
        assert check(file.name, RAFT, LEADER, "* => event?")[0] == UNKNOWN, ending


@pytest.mark.slow
def test_a_title_and_repeated_headers_change_nothing():
    text = "Run 7;; / Node;Term;Event / a;1;leader / Node;Term;Event / b;{};leader / done"
    assert verdict({"run.csv": text.format(2)}, RAFT, LEADER) == HOLDS
    assert verdict({"run.csv": text.format(1)}, RAFT, LEADER) == VIOLATED


@pytest.mark.slow
def test_records_may_have_a_prefix_and_share_a_file_with_pairs():
    record = json.dumps({"node": "a", "event": "leader", "term": 1})
    log = f"starting / 10:00:01 INFO {record} / 10:00:02 event=leader node=b term=1"
    assert verdict(log, RAFT, LEADER) == VIOLATED


@pytest.mark.slow
def test_only_one_of_two_files_may_have_gaps():
    rows = calls(("b", "get", None), ("a", "put", 1), ("b", "get", 1))
    rows = [row | {"time_s": at} for at, row in enumerate(rows)]
    files = [as_csv_of_pandas(rows[1:2], "a"), as_csv_of_pandas(rows[::2], "b")]
    assert check(files, *STORE, options="--skew 0")[0] == HOLDS


@pytest.mark.slow
def test_an_empty_read_in_a_transaction_is_only_presumed_nil():
    table = {"run.csv": "who,op,key,value / a,put,x,1 / a,get,x, / a,end,,"}
    assert verdict(table, *STORE, "op=end => txn-commit") == UNKNOWN
    assert verdict(table, *STORE[:2], "op=get value= => read", "op=end => txn-commit") == VIOLATED


@pytest.mark.slow
def test_parquet_is_not_rewritten_as_text(monkeypatch):
    table = as_parquet(leaders(("a", 1, "leader", {}), ("b", 1, "ping", {})), "run")
    monkeypatch.delattr("tracekit.inputs.read.tables.arrow_table.ArrowTable.texts")
    assert len(tracekit.read_trace(table, lines=[RAFT, LEADER, "event=stand => candidate?"])) == 1


def test_the_word_verb_lists_the_verbs_by_subject():
    code, output = analyze({"run.csv": "node,event / a,leader"}, "event=leader => VERB")
    assert code == ERROR and "replace VERB" in output and "raft: leader" in output


def test_a_last_row_of_another_kind_needs_no_line_feed():
    Path("run.csv").write_text("node,term,event,won\na,1,count,true\nb,1,ping,")
    assert check("run.csv", RAFT, "event=count won=true => leader")[0] == HOLDS
