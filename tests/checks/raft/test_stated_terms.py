"""What the rows of a table prove about Raft's logs if each states its server's current term."""

import random

import pytest

import tracekit

ROLES = ["* => process={node} term={term}", "event=leads => leader"]
COMMIT = "event=commits => commit? index={index}"
ENTRY = "event=stores => entry index={index} command={command}"
PROPOSE = "event=stores => propose index={index} command={command}"
STATE = "event=state => raft.state role={role} commit={commit} log_from=1 entry_terms={log}"
COMPLETENESS = "raft.leader-completeness"
MACHINES = "raft.state-machine-safety"


@pytest.fixture
def analyze(tmp_path):
    def run(rows, *lines, header="node event term index command", **options):
        columns = header.split()
        cells = [[*row.split(), *[""] * len(columns)][: len(columns)] for row in rows.split(" / ")]
        path = tmp_path / "run.tsv"
        path.write_text("".join("\t".join(row) + "\n" for row in [columns, *cells]))
        return tracekit.analyze(path, lines=lines, **options)

    return run


def violated(result):
    return {violation.check for violation in result.violations}


def draw_leaders_steps(draw):
    """Each term's leader appends from some index on, and commits some index."""
    steps = []
    for term in range(1, 5):
        leader = draw.choice("abc")
        first = term + draw.randrange(3)
        steps.append((leader, "leads", term, ""))
        steps += [(leader, "stores", term, first + n) for n in range(draw.randrange(3))]
        steps += [(leader, "commits", term, term + draw.randrange(2))] * draw.randrange(2)
    return [*steps, ("d", "leads", 5, ""), ("d", "stores", 5, 9)]


@pytest.mark.sweep(quick=1, slow=14)
@pytest.mark.parametrize("seed", range(300))
def test_a_new_entry_at_a_committed_index_is_found_as_by_brute_force(seed, analyze):
    steps = draw_leaders_steps(random.Random(seed))
    is_lost = any(
        (did, then) == ("commits", "stores") and later > term and index <= committed
        for _, did, term, committed in steps
        for _, then, later, index in steps
    )
    rows = " / ".join(" ".join(map(str, step)) + f" c{step[2]}" * bool(step[3]) for step in steps)
    result = analyze(rows, *ROLES, COMMIT, ENTRY if seed % 2 else PROPOSE)
    assert (COMPLETENESS in violated(result)) == is_lost


@pytest.mark.slow
@pytest.mark.parametrize("first", [0, 1])
def test_the_first_entry_can_be_lost_whatever_its_index(first, analyze):
    rows = (
        f"a leads 1 / a stores 1 {first} x / a commits 1 {first} / b leads 2 / b stores 2 {first} y"
    )
    result = analyze(rows, *ROLES, COMMIT, ENTRY)
    assert result[COMPLETENESS].violations[0].facts["index"] == first


@pytest.mark.slow
def test_groups_do_not_share_their_commits(analyze):
    rows = "a leads 1 - - g / a stores 1 1 x g / a commits 1 1 - g / b leads 2 - - {0} / b stores 2 1 y {0}"
    lines = ("* => process={node} term={term} group={group}", ROLES[1], COMMIT, PROPOSE)
    header = "node event term index command group"
    assert analyze(rows.format("h"), *lines, header=header).exit_code == 0
    assert violated(analyze(rows.format("g"), *lines, header=header)) == {COMPLETENESS}


@pytest.mark.slow
@pytest.mark.parametrize(("order", "exit_code"), [("commit election", 1), ("election commit", 0)])
def test_a_commit_without_a_term_counts_only_before_the_next_election(order, exit_code, tmp_path):
    steps = {"commit": "a commits 1", "election": "b leads term 2\nb proposes y at 1"}
    text = ["a leads term 1", "a proposes x at 1", *(steps[name] for name in order.split()), ""]
    (tmp_path / "run.log").write_text("\n".join(text))
    lines = [
        "{process} leads term {term} => leader",
        "{process} commits {index} => commit",
        "{process} proposes {command} at {index} => propose",
    ]
    assert tracekit.analyze(tmp_path / "run.log", lines=lines).exit_code == exit_code


@pytest.mark.slow
def test_a_leader_that_loads_its_log_again_creates_no_entries(analyze):
    rows = (
        "a leads 1 / a stores 1 1 x / b stores 1 1 x / a commits 1 1 / b leads 2 / b stores 2 2 y"
        " / b stores 2 1 {} / b stores 2 2 y"
    )
    assert analyze(rows.format("x"), *ROLES, COMMIT, ENTRY).exit_code == 0
    assert "raft.leader-append-only" in violated(analyze(rows.format("z"), *ROLES, COMMIT, ENTRY))


@pytest.mark.slow
def test_a_follower_that_catches_up_stores_entries_of_older_terms(analyze):
    rows = (
        "a leads 1 / a stores 1 1 x / a stores 1 2 y / b stores 1 1 x / b leads 2 / b stores 2 2 z"
        " / c stores 2 1 x / c stores 2 2 {}"
    )
    assert analyze(rows.format("z"), *ROLES, ENTRY)["raft.log-matching"].verdict == "holds"
    assert violated(analyze(rows.format("w"), *ROLES, ENTRY)) == {"raft.log-matching"}


@pytest.mark.slow
def test_log_matching_does_not_hold_for_entries_of_unknown_terms(analyze):
    rows = "a leads 2 / a stores 2 3 z / b stores 2 1 x / c stores 2 1 y / b stores 2 2 w / b stores 2 3 z"
    result = analyze(rows, *ROLES, ENTRY, check="raft.log-matching")
    assert result.exit_code == 3
    assert "the term of 3 stored entries is not known" in result["raft.log-matching"].reasons[0]


@pytest.mark.slow
@pytest.mark.parametrize(("rows", "checks"), [
    ("a 1 follower 1 [1] / b 2 follower 1 [2]", {COMPLETENESS, MACHINES}),
    ("a 1 follower 3 [1] / b 2 follower 1 [2] / a 2 follower 3 [2,2,2]",
     {COMPLETENESS, MACHINES, "raft.commit-stability"}),
    ("a 1 follower 1 [1] / b 2 leader 0 []", {COMPLETENESS}),
    ("a 2 leader 0 [1] / a 2 leader 0 [2]", {"raft.leader-append-only"}),
    ("a 1 follower 0 [1] / b 2 leader 1 [2] / a 2 follower 1 [2]", set()),
])  # fmt: skip
def test_rows_with_whole_logs_decide_by_themselves(rows, checks, analyze):
    rows = " / ".join(f"state {row}" for row in rows.split(" / "))
    result = analyze(rows, ROLES[0], STATE, header="event node term role commit log")
    assert violated(result) == checks


@pytest.mark.slow
@pytest.mark.parametrize("entries", [
    "log_from=1 entry_terms={log}", "log_from=0 entry_terms={log}", "log_from=0 entry_terms={padded}",
    "log_from=1 entry_digests={log}", "log_from=1 entry_terms={log} apply_index=1 apply_digest=x",
])  # fmt: skip
@pytest.mark.parametrize("second", [1, 2])
def test_whole_logs_are_compared_in_any_form(entries, second, analyze):
    commit = 1 if entries == "log_from=0 entry_terms={log}" else 2
    rows = f"state a 2 {commit} [1,1] [0,1,1] / state b 2 {commit} [1,{second}] [0,1,{second}]"
    line = f"event=state => raft.state commit={{commit}} {entries}"
    result = analyze(rows, ROLES[0], line, header="event node term commit log padded")
    assert violated(result) == ({MACHINES} if second == 2 else set())


@pytest.mark.slow
@pytest.mark.parametrize(("verb", "exit_code"), [(PROPOSE, 1), (ENTRY + " entry_term={term}", 3)])
def test_a_lost_entry_does_not_pass_without_elections(verb, exit_code, analyze):
    rows = "a stores 1 1 x / a commits 1 1 / b stores 2 {} y"
    assert analyze(rows.format(1), ROLES[0], COMMIT, verb).exit_code == exit_code
    assert not violated(analyze(rows.format(2), ROLES[0], COMMIT, verb))
