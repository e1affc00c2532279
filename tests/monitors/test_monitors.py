"""Rules and specifications on small runs: what they see, when they are unknown, and their authors'
mistakes.
"""

import json
import re
from itertools import count
from pathlib import Path

import jsonschema
import pytest

from tests.monitors.runs import DOCS, command, judge
from tests.support.examples import recording
from tracekit import TracekitError, analyze
from tracekit.monitors import (
    UNKNOWN,
    Broken,
    Specification,
    action,
    hidden,
    require,
    rule,
    verdicts,
)


class Mutex(Specification):
    holder: str = ""

    @action("lock")
    def lock(self, event):
        require(not self.holder, f"{self.holder} held it")
        return self.but(holder=event.process)

    @action("unlock")
    def unlock(self, event):
        require(self.holder == event.process)
        return self.but(holder="")


def seen(run: str, *names: str, **where: object) -> list:
    events = []

    @rule(*names, **where)
    def collect(given):
        events.extend(given)
        yield from ()

    assert judge(collect, run)
    return events


def test_events_are_selected_by_patterns_and_fields() -> None:
    run = 'a x.put x.size=0 tags=["u"]; a x.get; a send y message=1; b receive y message=1'
    assert str(seen(run, "x.*")) == "[a:0, a:1]"
    assert str(seen(run, "x.*", size=None)) == "[a:1]"
    assert str(seen(run, kind="receive")) == "[b:0]"
    (put,) = seen(run, size=...)
    assert (put.size, put["x.size"], put.tags, put.get("peer", 7), "size" in put) == (
        0,
        0,
        ("u",),
        7,
        True,
    )


def test_an_operation_is_one_event() -> None:
    add, read, lost = seen(
        "a invoke f=add value=1; a ok f=add value=5; a invoke f=read; a ok f=read; b invoke f=add"
    )
    assert (add.name, add.argument, add.answer, add.kind, read.answer) == ("add", 1, 5, "ok", None)
    assert lost.answer is UNKNOWN and add.precedes(read) and not read.precedes(lost)


def test_a_rule_gets_events_by_time_but_never_against_program_order() -> None:
    assert str(seen("a e time_ns=5; b e time_ns=1; b e time_ns=2")) == "[b:0, b:1, a:0]"
    assert str(seen("a e time_ns=5; a e time_ns=1")) == "[a:0, a:1]"


@pytest.mark.parametrize(
    ("run", "skew", "verdict", "words"),
    [
        ("a lock time_ns=1; b lock time_ns=2; a unlock time_ns=5", 2, "violated", "a held it"),
        ("a lock time_ns=1; b lock time_ns=2; a unlock time_ns=5", 3, "holds", "at most 3 ns"),
        ("a lock; b lock; a unlock", 0, "holds", "happens-before only"),
        ("a lock index=0; b lock index=1; a unlock index=2", 0, "violated", "1 of 3 events"),
        (
            "a lock; a send m message=1; b receive m message=1; b lock; b unlock",
            0,
            "violated",
            "a held it",
        ),
        ("a unlock", 0, "violated", "unlock is not possible (line"),
        ("a lock; b invoke f=lock; b fail f=lock", 0, "holds", "unlock never happened"),
        ("a invoke f=lock", 0, "unknown", "none of its operations succeeded"),
        ("a ok f=unlock", 0, "unknown", "completion without invocation"),
        ("a lock seq=0; a lock seq=2", 0, "unknown", "gaps in seq"),
        ("run n=2; a unlock", 0, "unknown", "not all 2 nodes"),
        ('run coverage={"a":{"start":false}}; a unlock', 0, "unknown", "start or end of a"),
        ("a lock time_ns=5; a unlock time_ns=1", 0, "unknown", "contradict"),
        (
            "a send m message=1; a receive m message=2; a unlock",
            0,
            "unknown",
            "the message received at a:1",
        ),
        ("a send reply message=1; a receive request message=2; a unlock", 0, "violated", "a:2"),
        ("a locks", 0, "unknown", "the run has locks"),
        ("", 0, "unknown", "no event matches"),
    ],
)
def test_a_monitor_gives_the_expected_verdict_and_message(
    run: str, skew: int, verdict: str, words: str
) -> None:
    found = judge(Mutex, run, skew=f"{skew}ns")
    assert found.verdict == verdict and words in repr(found)


@pytest.mark.slow
def test_the_result_keeps_to_its_schema() -> None:
    schema = json.loads((DOCS.parent / "tracekit/result.schema.json").read_text())
    result = analyze(recording("a lock\na lock"), monitors=[Mutex]).to_json()
    jsonschema.validate(json.loads(json.dumps(result)), schema)
    (found,) = (check for check in result["checks"] if check["check"] == "monitor.mutex")
    assert found["violations"][0]["moment"]["rows"]["holder"]["state 1"]["text"] == "a"


def test_recorded_variables_are_compared_with_the_specification() -> None:
    class Logged(Mutex):
        def recorded(self, event):
            return {"owner": self.holder}

    assert judge(Logged, "a lock owner=a; a unlock")
    assert (
        "recorded owner 'b', but the specification has 'a'"
        in judge(Logged, "a lock owner=b").violations[0].summary
    )
    assert "none of its events records" in judge(Logged, "a lock ownr=b").reasons[0]


def test_missing_fields_and_missing_events() -> None:
    @rule("e")
    def small(events):
        yield from (
            Broken("too large", event, certain=event.size > 9) for event in events if event.size > 1
        )

    assert judge(small, "a e x.sise=3").reasons == (
        "size is not recorded at a:0 (did you mean x.sise?)",
    )
    assert "x.size or y.size" in judge(small, "a e x.size=3 y.size=1").reasons[0]
    assert judge(small, "a e seq=5 size=3").verdict == "unknown"
    assert judge(small, "a e seq=5 size=10").verdict == "violated"


@pytest.mark.parametrize(
    "more", [lambda s: s.but(n=s.n + 1), lambda s: (s.but(n=n) for n in count())]
)
def test_endless_hidden_states_spend_the_budget(more) -> None:
    class Counting(Mutex):
        n: int = 0
        tick = hidden(more)

    assert judge(Counting, "a lock; a unlock", budget=0.01)
    found = judge(Counting, "a lock; a lock", budget=0.01)
    assert found.verdict == "unknown" and "budget ran out" in found.reasons[0]
    assert found.suspected[0].facts["explained"] == 1


def test_code_that_never_ends_is_stopped(monkeypatch: pytest.MonkeyPatch) -> None:
    @rule()
    def endless(events):
        while events:
            yield from ()

    monkeypatch.setattr(verdicts, "GRACE_S", 0)
    assert "have an infinite loop" in judge(endless, "a e", budget=0.01).reasons[0]


@pytest.mark.parametrize(
    ("body", "words"),
    [
        (lambda self, event: None, "which is not a state"),
        (lambda self, event: self.but(tabel={}), "tabel is not a variable"),
        (lambda self, event: self.table.update(a=1), "states are immutable"),
        (lambda self, event: setattr(self, "table", {}), "states are immutable"),
        (lambda self, event: self.but(table=([],)), "use tuples"),
        (
            lambda self, event: 1 / 0,
            r"(?s)ZeroDivisionError.*test_monitors.py, line.*at the event a:0",
        ),
    ],
)
def test_an_error_in_an_action_is_not_a_verdict(body, words: str) -> None:
    class Wrong(Specification):
        table: dict = {}
        step = action("e")(body)

    with pytest.raises(TracekitError, match=words) as raised:
        judge(Wrong, "a e; a e")
    assert raised.value.code == "TK332"


@pytest.mark.parametrize(
    ("code", "words"),
    [
        ("", "has no monitor"),
        ("def (", "SyntaxError"),
        ("raise SystemExit(0)", "line 2"),
        ("@rule\ndef f(events): yield", "takes the names of events"),
        ("@rule()\ndef f(events): return False", "must yield"),
        ("class S(Specification): x: int", "no initial value"),
        ("@rule()\ndef f(events): yield\nclass S(Specification): pass", "S has no @action"),
        ("@rule()\ndef f(events): yield\n@rule()\ndef F(events): yield", "the same name"),
    ],
)
def test_a_bad_file_is_reported_before_the_trace_is_read(
    code: str, words: str, tmp_path: Path, capsys
) -> None:
    (tmp_path / "m.py").write_text(f"from tracekit.monitors import *\n{code}")
    assert command(f"analyze absent.log --monitor {tmp_path}/m.py") == 2
    error = capsys.readouterr().err
    assert "TK331" in error and words in error


def test_the_page_of_explain(tmp_path: Path, capsys) -> None:
    assert command("explain monitor.anything") == 0
    file = tmp_path / "m.py"
    file.write_text("".join(re.findall(r"```python\n(.*?)```", capsys.readouterr().out, re.DOTALL)))
    run = (
        "s grant lock=l client=a token=1; s grant lock=l client=b token={}; "
        "s write lock=l client={}"
    )
    for name in ("tokens_rise", "Lease"):
        assert judge(f"{file}:{name}", run.format(2, "b"))
        assert judge(f"{file}:{name}", run.format(1, "a")).verdict == "violated"
