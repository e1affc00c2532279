"""Calls between `txn-begin` and `txn-commit` are one transaction."""

import random
from itertools import permutations

import pytest

from tests.inputs.read.descriptions.support import ERROR, HOLDS, UNKNOWN, VIOLATED, analyze, verdict

SERIALIZABLE = "--expect serializable"
MEANINGS = {
    "begin": "txn-begin?",
    "commit": "txn-commit?",
    "abort": "txn-abort?",
    "get {key} {value}": "read?",
    "put {key} {value}": "write?",
}
LINES = [f"{{process}} {template} => {verb}" for template, verb in MEANINGS.items()]
LOST_UPDATE = "a begin / b begin / a get x nil / b get x nil / a put x 1 / b put x 2 / a commit"

# By name: how the lines of `begin`, of the endings and of the calls say whose they are.
BOTH = "{process} {txn}"
STYLES = {
    "ids everywhere": (BOTH, BOTH, BOTH),
    "no ids": ("{process} {}",) * 3,
    "no processes": ("{txn}",) * 3,
    "an id at the start": (BOTH, "{process} {}", "{process} {}"),
    "ids in the calls": ("{process} {}", "{process} {}", BOTH),
    "another thread ends it": (BOTH, "{txn}", BOTH),
    "no start": (None, "{process} {}", "{process} {}"),
}


def interleave(rng):
    """Returns a log of a store that reads committed values, and the committed transactions."""
    todo = {
        client: [(f"t{client}{n}", step) for n in (1, 2) for step in ("begin", "get", "put", "end")]
        for client in "ab"
    }
    store = {"x": "nil", "y": "nil"}
    steps = {}
    log = []
    while clients := [client for client in todo if todo[client]]:
        client = rng.choice(clients)
        txn, f = todo[client].pop(0)
        key = rng.choice("xy")
        if f in ("get", "put"):
            value = store[key] if f == "get" else len(log)
            steps.setdefault(txn, []).append((key, value))
            f = f"{f} {key} {value}"
        elif f == "end" and txn == "tb1" and rng.random() < 0.5:
            f = "abort"
            del steps[txn]
        elif f == "end":
            f = "commit"
            store.update(steps[txn][1:])
        log.append(f"{client} {txn} {f}")
    return " / ".join(log), list(steps.values())


def is_serial(transactions):
    store = {}
    for (key, seen), write in transactions:
        if store.get(key, "nil") != seen:
            return False
        store.update([write])
    return True


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("style", STYLES)
def test_a_transcript_is_serializable_exactly_if_some_order_explains_it(style):
    begin, end, call = STYLES[style]
    owners = (begin, end, end, call, call)
    lines = [
        f"{owner} {template} => {verb}"
        for owner, (template, verb) in zip(owners, MEANINGS.items(), strict=True)
        if owner
    ]
    rng = random.Random(1)
    verdicts = set()
    for _ in range(8):
        log, committed = interleave(rng)
        right = HOLDS if any(map(is_serial, permutations(committed))) else VIOLATED
        assert verdict(log, *lines, options=SERIALIZABLE) == right, log
        verdicts.add(right)
    assert verdicts == {HOLDS, VIOLATED}


@pytest.mark.slow
@pytest.mark.parametrize(("ending", "right"), [
    ("b commit", VIOLATED),
    ("b abort", HOLDS),
    ("b abort / c get x 2", VIOLATED),
    ("c get x 1", HOLDS),
    ("b abort / c put x 3 / c get x 3", HOLDS),
])  # fmt: skip
def test_only_a_transaction_that_may_have_committed_counts(ending, right):
    assert verdict(f"{LOST_UPDATE} / {ending}", *LINES, options=SERIALIZABLE) == right


@pytest.mark.slow
def test_transactions_that_never_end_do_not_pass():
    assert verdict(LOST_UPDATE.removesuffix(" / a commit"), *LINES) == UNKNOWN


@pytest.mark.slow
@pytest.mark.parametrize(("outcome", "right"), [("ok", VIOLATED), ("fail", HOLDS), ("info", HOLDS)])
def test_a_commit_may_fail_or_time_out(outcome, right):
    line = "{process} ends {outcome} => txn-commit"
    assert verdict(f"{LOST_UPDATE} / b ends {outcome}", *LINES, line) == right


@pytest.mark.slow
def test_a_statement_may_be_a_call_with_a_response():
    log = LOST_UPDATE.replace(
        "a get x nil / b get x nil", "a asks / b asks / a saw nil / b saw nil"
    )
    lines = (*LINES, "{process} asks => call f=read key=x", "{process} saw {value} => ok")
    assert verdict(f"{log} / b commit", *lines) == VIOLATED
    assert verdict(f"{log} / b abort", *lines) == HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(("took", "right"), [("5ms", VIOLATED), ("2500ms", HOLDS)])
def test_a_transaction_starts_when_its_first_call_does(took, right):
    logs = {
        "a.log": "10:00:01.001 a begin / 10:00:02.001 a put x 1 / 10:00:03.001 a commit",
        "b.log": f"10:00:05.001 b saw nil in {took}",
    }
    assert verdict(logs, *LINES, "{process} saw {value} in {took} => read key=x") == right


def test_a_call_that_no_transaction_can_have_is_an_error():
    code, output = analyze("a begin / a pops 1", *LINES, "{process} pops {value} => dequeue key=q")
    assert code == ERROR
    assert "run.log:2 a pops 1" in output


@pytest.mark.slow
@pytest.mark.parametrize("txn", ["{txn}", "{TXN}", "{transaction_id}"])
def test_without_the_verbs_a_txn_matters_only_if_calls_share_it(txn):
    lines = (txn + " put {value} => write", txn + " get {value} => read")
    assert verdict("t1 put 1 / t2 get 1", *lines) == HOLDS
    code, output = analyze("t1 put 1 / t1 get 1", *lines)
    assert code == UNKNOWN
    assert "txn-commit" in output
