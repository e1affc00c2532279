"""Calls of one line beside calls of two, and a client's calls within one tick of the clock."""

import random
from itertools import product
from pathlib import Path

import pytest

import tracekit
from tests.oracle.linearizability import Op, linearizable

LINES = {
    "{process} writing {value}": "call? f=write",
    "{process} reading": "call? f=read",
    "{process} acked": "ok?",
    "{process} got {value}": "ok?",
    "{process} stored {value}": "write?",
    "{process} fetched {value}": "read?",
}
TWO_WRITES = "a writing 1;a acked;a writing 2;a acked"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def judge(text, lines=LINES, check="consistency.linearizable", *, timed=True, **options):
    stamp = "10:00:{:02} " if timed else ""
    rows = [f"{stamp.format(k)}{line}\n" for k, line in enumerate(text.split(";"))]
    Path("a.log").write_text("".join(rows))
    return tracekit.analyze("a.log", lines=lines, check=check, **options).exit_code


def draw_log(rng):
    """Returns the lines, and for each call all that it may have been."""
    lines = ["a writing 1", "a acked"]
    calls = [[Op("write", 1, 1, "ok", 0, 1)]]
    free_from = {"a": 2}
    pending = {}
    todo = ["read", *rng.sample(["read", "read", "write", "write"], 4)]
    latest = 1
    while todo or pending:
        client = rng.choice("abc" if todo else sorted(pending))
        now = len(lines)
        if client in pending:
            f, value, starts = pending.pop(client)
            message = "acked" if f == "write" else f"got {value}"
        else:
            f = todo.pop()
            latest += f == "write"
            value = latest if f == "write" else max(1, latest - (rng.random() < 0.4))
            if rng.random() < 0.5:
                pending[client] = f, value, [now]
                lines.append(f"{client} writing {value}" if f == "write" else f"{client} reading")
                continue
            starts = range(free_from.get(client, 0), now + 1)
            message = f"stored {value}" if f == "write" else f"fetched {value}"
        lines.append(f"{client} {message}")
        calls.append([Op(f, value, value, "ok", start, now) for start in starts])
        free_from[client] = now + 1
    return lines, calls


@pytest.mark.slow
def test_the_verdict_covers_all_possible_starts(search):
    rng = random.Random(1)
    for _ in search.trials(200):
        lines, calls = draw_log(rng)
        answers = {linearizable(chosen) for chosen in product(*calls)}
        expected = 3 if len(answers) == 2 else int(not answers.pop())
        timed = rng.random() < 0.5
        # The oracle takes each line for the end of its call, which a marked time declares.
        templates = {"{time} " * timed + text: meaning for text, meaning in LINES.items()}
        assert judge(";".join(lines), templates, timed=timed) == expected, lines


@pytest.mark.slow
@pytest.mark.parametrize("check", ["consistency.linearizable", "isolation.strict-serializable"])
def test_a_read_begins_after_the_previous_response_of_its_client(check):
    assert judge(f"{TWO_WRITES};b fetched 1", check=check) == 3
    assert judge(f"{TWO_WRITES};b stored 3;b fetched 1", check=check) == 1


def test_a_response_whose_request_precedes_the_log_passes():
    lines = {**dict(list(LINES.items())[:3]), "{process} got {value}": "ok f=read"}
    assert judge(f"{TWO_WRITES};b got 1;b reading;b got 2", lines) == 0


def test_a_client_with_request_ids_is_not_accused():
    lines = {f"{template} #{{request}}": verb for template, verb in LINES.items()}
    assert judge("a writing 1 #1;a acked #1;a writing 2 #3;a acked #3;a fetched 1 #2", lines) == 3


@pytest.mark.slow
def test_own_order_counts_in_separate_files_without_times():
    Path("a.log").write_text(f"{TWO_WRITES};a fetched 1;".replace(";", "\n"))
    Path("b.log").write_text("b fetched 2\n")
    assert tracekit.analyze(["a.log", "b.log"], lines=LINES).exit_code == 1


def test_staleness_counts_the_order_of_a_client_within_one_tick(search):
    rng = random.Random(2)
    for _ in search.trials(200):
        ticks = sorted(rng.choices(range(1, 4), k=6))
        calls = [(rng.choice("ab"), "write", "x", k, tick, tick) for k, tick in enumerate(ticks)]
        source = rng.randrange(5)
        calls[5] = (rng.choice("abc"), "read", "x", source, ticks[5], ticks[5])
        missed = sum(
            all(calls[i][0] == calls[j][0] or ticks[i] < ticks[j] for i, j in ((source, k), (k, 5)))
            for k in range(source + 1, 5)
        )
        result = tracekit.analyze(calls, check="consistency.bounded-staleness")
        (own,) = (one for one in result.checks if one.check == "consistency.bounded-staleness")
        assert own.facts["most_versions_behind"] == missed, calls
