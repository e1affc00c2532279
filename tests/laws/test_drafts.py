"""A draft is tested against itself: a verdict stands only if no equally good reading of the lines
reverses it.
"""

import json

import pytest

import tracekit
from tests.laws.drafted import PROSE, STYLES, analyze, at, calls, election, planted
from tracekit.inputs.read.drafts.infer import draft


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("style", ["pairs", "prose"])
@pytest.mark.parametrize(
    ("stale", "two_leaders"), [(True, False), (False, True), (False, False), (True, True)]
)
def test_subjects_that_coexist_are_all_checked(style, stale, two_leaders, tmp_path):
    clients = calls(STYLES[style], stale=stale)
    servers = election(two_leaders=two_leaders)
    for files in (
        {"app.log": clients, "cluster.log": servers},
        {"all.log": sorted(clients + servers)},
    ):
        result = analyze(tmp_path, files)
        verdicts = [
            result[name].verdict for name in ("consistency.linearizable", "raft.election-safety")
        ]
        assert verdicts == ["violated" if wrong else "holds" for wrong in (stale, two_leaders)]
    (tmp_path / "saved.toml").write_text(draft([tmp_path / "all.log"]).text)
    assert (
        tracekit.analyze(tmp_path / "all.log", format=str(tmp_path / "saved.toml")).exit_code
        == result.exit_code
    )


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize(
    "name", [name for name in PROSE if not name.startswith(("two_leaders", "other_command"))]
)
def test_an_election_in_the_same_file_does_not_hide_a_violation(name, tmp_path):
    lines = planted(name, faulty=True)
    leads = [f"{lines[-1].partition('[')[0]}[s{k}] became leader for term {k}" for k in (7, 8)]
    # The words of a queue are too common in chatter to be looked for beside another subject.
    assert analyze(tmp_path, {"run.log": lines + leads}).exit_code == (
        3 if name.startswith("job") else 1
    )


@pytest.mark.slow
def test_the_local_locks_of_servers_raise_no_alarm(tmp_path):
    steps = [
        (3, "n1", "acquired"),
        (4, "n2", "acquired"),
        (5, "n1", "released"),
        (6, "n2", "released"),
    ]
    locks = [f"{at(second)} INFO [{who}] {did} lock" for second, who, did in steps]
    assert analyze(tmp_path, {"run.log": election() + locks}).exit_code == 3


def post(received_at):
    steps = [
        ("P1 sent", 1, "to P2", 5),
        ("P2 received", 1, "from P1", received_at),
        ("P2 sent", 2, "to P1", 7),
        ("P1 received", 2, "from P2", 8),
    ]
    return [
        f"14:00:0{k} {who} message {message} {peer} at logical time {clock}, queue length 0"
        for k, (who, message, peer, clock) in enumerate(steps)
    ]


@pytest.mark.slow
def test_the_options_say_which_of_two_subjects_is_meant(tmp_path):
    files = {"post.log": post(received_at=1)}
    assert analyze(tmp_path, files)["clock.lamport"].verdict == "violated"
    assert analyze(tmp_path, files, checks="clock.lamport").exit_code == 1
    assert analyze(tmp_path, {"post.log": post(received_at=6)}, checks="clock.*").exit_code == 0
    assert analyze(tmp_path, files, model="queue")["consistency.linearizable"].verdict == "holds"


@pytest.mark.slow
@pytest.mark.parametrize("logger", ["store", "fetch", "update"])
def test_a_labeled_field_beats_a_word_of_prose(logger, tmp_path):
    style = STYLES["pairs"].replace("] ", f"] {logger} - ")
    chatter = [f"{at(k / 4)} INFO [gc] paused for {k} ms" for k in range(9)]
    assert analyze(tmp_path, {"run.log": sorted(calls(style, stale=True) + chatter)}).exit_code == 1


@pytest.mark.slow
def test_a_candidate_needs_no_log_but_must_be_a_name(tmp_path):
    votes = [f"{at(1)} INFO [{who}] voted for alice in term 1" for who in ("bob", "carol")]
    assert (
        analyze(
            tmp_path, {"run.log": [*votes, f"{at(3)} INFO [bob] became leader for term 2"]}
        ).exit_code
        == 0
    )
    twice = [
        f"{at(1)} INFO [bob] granted vote to {who} in term 1 (candidate journal fits)"
        for who in ("ann", "cy")
    ]
    leads = [
        f"{at(term)} INFO [{who}] became leader for term {term}"
        for term, who in ((2, "ann"), (3, "cy"))
    ]
    assert analyze(tmp_path, {"run.log": twice + leads}).exit_code != 0


@pytest.mark.slow
@pytest.mark.parametrize(("goes_back", "expected"), [(False, 3), (True, 1)])
def test_a_violation_must_remain_if_a_second_column_splits_a_process(goes_back, expected, tmp_path):
    clocks = [("teller", 1), ("teller", 4), ("vault", 2), ("vault", 1 if goes_back else 3)]
    rows = [
        json.dumps({"id": number, "sort": sort, "lamport": clock})
        for number in (1, 2)
        for sort, clock in clocks
    ]
    assert analyze(tmp_path, {"run.json": rows}).exit_code == expected


@pytest.mark.slow
@pytest.mark.parametrize(("two_leaders", "expected"), [(False, 3), (True, 1)])
def test_a_violation_must_remain_if_another_label_gives_the_term(two_leaders, expected, tmp_path):
    timers = [f"{at(0)} INFO [n{n}] starting election timeout with t = 9" for n in (1, 2)]
    assert (
        analyze(tmp_path, {"run.log": timers + election(two_leaders=two_leaders)}).exit_code
        == expected
    )


def test_a_shipped_mapping_that_was_only_guessed_counts_as_a_draft(tmp_path):
    line = (
        "2023-12-01 16:10:34.00092{} [main] INFO  StructuredLogger - : MessageType={}, ClientID=0, "
        "LockID=0, TransactionType=LOCK, TransactionID=0, Result={}, LockStatus={}, Message=null\n"
    )
    path = tmp_path / "locks.log"
    request = line.format(1, "REQUEST", "null", "null")
    path.write_text(request + line.format(2, "RESPONSE", "SUCCESS", "LOCKED"))
    result = tracekit.analyze(path)
    assert [account.reader for account in result.trace.accounts] == ["drafted"]
    assert "process is `client` (drafted)" in result.rests_on
