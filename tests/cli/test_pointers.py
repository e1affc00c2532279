"""A command or an option that people know from other tools says what to type instead."""

from pathlib import Path

import pytest

from tests.inputs.read.descriptions.support import command


@pytest.fixture(autouse=True)
def trace(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("a.jsonl").write_text('{"process": "a", "kind": "internal"}\n')


@pytest.mark.slow
@pytest.mark.parametrize(("typed", "pointer"), [
    ("analyze a.jsonl --format html", "use --report report.html instead"),
    ("analyze a.jsonl --format=html=x.html", "use --report x.html instead"),
    ("analyze a.jsonl -o x.html", "use --report x.html instead"),
    ("analyze --html a.jsonl", "use --report report.html instead"),
    ("analyze a.jsonl --output=x.xml", "use --format junit=x.xml instead"),
    ("analyze a.jsonl --model causal", "use --expect causal instead"),
    ("analyze a.jsonl --model linearizable", "use --expect linearizable instead"),
    ("analyze a.jsonl --model snapshot-isolation", "use --expect snapshot-isolation instead"),
    ("analyze a.jsonl --consistency causal", "use --expect causal instead"),
    ("analyze a.jsonl --consistency", "use --expect MODEL instead"),
    ("analyze a.jsonl --isolation=serializable", "use --expect serializable instead"),
    ("analyze a.jsonl --expect kv", "use --model kv instead"),
    ("diff a.jsonl a.jsonl -o x.html", "use --report x.html instead"),
    ("convert a.jsonl -o x.html", "run tracekit analyze TRACE --report x.html"),
    ("report", "use tracekit analyze FILE --report report.html instead"),
    ("report a.jsonl --format html -o x.html", "use tracekit analyze a.jsonl --report x.html instead"),
    ("ingest a.jsonl", "use tracekit convert a.jsonl -o run.parquet instead"),
    ("ingest a.jsonl -o x.parquet", "use tracekit convert a.jsonl -o x.parquet instead"),
])  # fmt: skip
def test_a_wrong_command_says_what_to_type(typed, pointer):
    code, output = command(*typed.split())
    assert code == 2
    assert pointer in output
    assert "did you mean" not in output.lower()


@pytest.mark.slow
@pytest.mark.parametrize(("typed", "advice"), [
    ("analyze a.jsonl --model regster", "did you mean: register"),
    ("analyze a.jsonl --reprot x.html --html", "Did you mean"),
    ("analyse a.jsonl", "did you mean: analyze"),
    ("convert a.jsonl --consistency causal", "No such option"),
    ("show a.jsonl -o x.json", "No such option"),
])  # fmt: skip
def test_other_mistakes_get_no_pointer(typed, advice):
    code, output = command(*typed.split())
    assert code == 2
    assert advice in output
    assert "instead" not in output


@pytest.mark.slow
def test_the_list_of_protocols_says_that_a_mutant_breaks_its_rule():
    _, output = command("list", "protocols")
    assert output.count("--mutant ") == output.count(" breaks the rule that ") > 0
