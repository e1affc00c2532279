"""Convergence from the states that replicas print."""

import json
import random

import pytest

import tracekit
from tests.analysis.parts.compare import in_parts
from tracekit.results import Verdict

EVENTUAL = "consistency.eventual"
WHOLE = {
    "{process} holds {value}": "state",
    "{process} adds {value}": "write? took=0",
    "{process} merged {update}": "replica.deliver?",
    "{process} restarts": "restart?",
    "{process} crashes": "crash?",
}
KEYED = {"{process} has {key} = {value}": "state", "{process} puts {key} {value}": "write? took=0"}


@pytest.fixture
def judge(tmp_path):
    def run(log, lines=WHOLE, check=EVENTUAL, **options):
        """The lines are separated by "|". One that starts with a number has that many seconds."""
        texts = []
        for line in log.split("|"):
            first, rest = line.strip().split(" ", 1)
            seconds = float(first) if first[0].isdigit() else None
            stamp = first if seconds is None else f"10:{int(seconds // 60):02}:{seconds % 60:06.3f}"
            texts.append(f"{stamp} {rest}\n")
        path = tmp_path / "gossip.log"
        path.write_text("".join(texts))
        return tracekit.analyze(path, lines=lines, check=check, **options)[check]

    return run


APART = "0 a holds {x} | 0 b holds {y} | 1 a holds {x, y} | 60 a holds {y, x} | 60 b holds {y}"
ON_CHANGE = "0 a holds {x} | 0 b holds {y} | 1 a holds {x, y}"


def test_the_finding_says_what_differs_and_for_how_long(judge):
    [violation] = judge(APART, settle="5s").violations
    assert violation.summary == (
        "The replicas did not converge: b lacks x. They have differed like this for at least 59 s."
    )
    assert [event.event for event in violation.events] == ["b:0", "a:2", "b:1"]
    assert violation.facts["laggards"] == ["b"]


def test_long_states_are_shown_by_what_sets_them_apart(judge):
    common = ", ".join(f"key{number}: 0" for number in range(20))
    log = f"a holds {{{common}, z: 1}} | b holds {{{common}, z: 2}}"
    [violation] = judge(log, settle="1s").violations
    assert sorted(event.text for event in violation.events) == [
        "holds {z: 1, …}",
        "holds {z: 2, …}",
    ]
    assert violation.moment["rows"]["state"]["b"]["text"] == "{z: 2, …}"


def test_without_a_settling_time_it_says_the_same_and_names_the_option(judge):
    result = judge(APART)
    assert result.verdict is Verdict.UNKNOWN
    assert "b lacks x. They have differed like this for at least 59 s." in result.reasons[0]
    assert result.tried[0].startswith("--settle")


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("log", "verdict"),
    [
        ("0 a holds {x, y} | 0 b holds {y, x}", "holds"),
        ("a holds map[x:1 y:2] | b holds {y=2, x=1}", "holds"),
        ("a holds map[x:1 y:2] | b holds map[x:1 y:3]", "violated"),
        ("a holds null | b holds 1", "violated"),
        ("9 a holds {x, y} | 9.2 b holds {y}", "violated"),
        ("0 a holds set() | 0 b holds set() | 9 a holds {x} | 9 b holds set()", "violated"),
        ("a holds {x} | b holds {y} | a holds {x, y} | b holds {y}", "violated"),
        ("a holds {0, 1, 1} | b holds {1, 1, 0}", "violated"),
        ("a holds {'x, y', 'z, w'} | b holds {'x, w', 'z, y'}", "violated"),
        ("a holds {x: {1, 2}, y: {3, 4}} | b holds {x: {1, 4}, y: {3, 2}}", "violated"),
        # A state that may be out of date proves nothing.
        (ON_CHANGE, "unknown"),
        ("10 b holds {y} | 60 a holds {x} | 70 b holds {y} | 120 a holds {x, y}", "unknown"),
        ("b holds {y} | a holds {x} | a holds {x, y}", "unknown"),
        ("8 a adds x | 9 a holds {x} | 9 b holds {}", "unknown"),
        ("1 a adds x | 9 a holds {x} | 9 b holds {}", "violated"),
        (f"{APART} | 61 b merged u", "unknown"),
        (f"{APART} | 61 b crashes", "unknown"),
        ("1 b crashes | 8 b restarts | 9 a holds {x} | 9 b holds {}", "unknown"),
        ("1 b crashes | 2 b restarts | 9 a holds {x} | 9 b holds {}", "violated"),
        # Nor does it earn a pass.
        ("0 a holds {} | 0 b holds {} | 1 a adds x", "unknown"),
        ("a holds {} | b holds {} | b merged u", "unknown"),
        ("a holds {x} | b holds {x} | b restarts", "unknown"),
        ("c merged u | a holds {x} | b holds {x}", "unknown"),
        ("0 a holds {x} | 9 a holds {x}", "unknown"),
    ],
)
def test_a_verdict_needs_final_states(judge, log, verdict):
    assert judge(log, settle="5s").verdict == verdict


@pytest.mark.slow
def test_a_log_of_every_change_needs_no_states_at_its_end(judge):
    assert judge(ON_CHANGE, settle="5s").tried[0].startswith("--complete")
    assert judge(ON_CHANGE, settle="5s", complete=True).verdict is Verdict.VIOLATED
    assert judge(ON_CHANGE, complete=True).verdict is Verdict.UNKNOWN


@pytest.mark.slow
def test_each_key_is_compared_by_itself(judge):
    agreed = "a puts x 1 | a has x = 1 | b has x = 1 | a puts y 2 | a has y = 2"
    assert judge(f"{agreed} | b has y = 2", KEYED).verdict is Verdict.HOLDS
    [violation] = judge(f"{agreed} | b has y = 3", KEYED, settle="1s").violations
    assert "y is 2 at a, but 3 at b" in violation.summary

    # The replicas may hold different keys.
    lacking = judge(agreed, KEYED, settle="1s")
    assert lacking.reasons == ("a records a value for y, but b does not",)
    assert judge(agreed, KEYED, settle="1s", complete=True).verdict is Verdict.VIOLATED


def test_a_written_key_that_no_replica_prints_blocks_a_pass(judge):
    result = judge("a puts x 1 | a puts y 2 | a has x = 1 | b has x = 1", KEYED, settle="1s")
    assert result.reasons == ("y was written, but no replica records a value for it",)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("last_read", "verdict"), [(1, "holds"), ("nil", "unknown")])
def test_equal_states_do_not_hide_reads_that_differ(judge, last_read, verdict):
    lines = {**KEYED, "{process} gets {key} {value}": "read took=0"}
    log = f"a puts x 1 | a has x = 1 | b has x = 1 | a gets x 1 | b gets x {last_read}"
    assert judge(log, lines).verdict == verdict


def test_a_stale_read_before_equal_states_does_not_block_a_pass(judge):
    lines = {**KEYED, "{process} gets {key} {value}": "read took=0"}
    log = "a puts x 1 | a gets x 1 | b gets x nil | a has x = 1 | b has x = 1"
    assert judge(log, lines).verdict is Verdict.HOLDS


def test_changes_of_other_keys_show_that_the_system_was_not_idle(judge):
    start = "0 a has x = 0 | 0 b has x = 0"
    end = "30 a has x = 1 | 30.1 b has x = 2"
    for time, verdict in ((10, Verdict.VIOLATED), (28, Verdict.UNKNOWN)):
        log = f"{start} | {time} a has y = 1 | {time} b has y = 1 | {end}"
        assert judge(log, KEYED, settle="5s").verdict is verdict


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("last", "verdict"), [(2, Verdict.VIOLATED), (1, Verdict.HOLDS)])
def test_a_run_in_parts_has_its_states_compared(last, verdict, tmp_path):
    path = tmp_path / "gossip.log"
    path.write_text(f"a puts x 1\na has x = 1\nb has x = {last}\n" * 20)
    trace = tracekit.read_trace(path, lines=KEYED).declaring(False, 1)
    assert in_parts(trace, rows=10, expect="eventual")[EVENTUAL].verdict is verdict


def test_lists_are_sets_only_if_the_description_says_so(judge):
    log = "a holds [x, y] | b holds [y, x]"
    assert "unordered=true" in judge(log, settle="1s").violations[0].summary
    as_sets = {"{process} holds {value}": "state unordered=true"}
    assert judge(log, as_sets, settle="1s").verdict is Verdict.HOLDS


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("placeholder", ["{value}", "{value...}"])
def test_a_state_that_is_cut_off_neither_passes_nor_accuses(judge, placeholder):
    log = "0 a holds {x} | 0 b holds {x} | 9 a holds {x} | 9 b holds {x, y"
    lines = {f"{{process}} holds {placeholder}": "state"}
    assert judge(log, lines, settle="5s").verdict is Verdict.UNKNOWN


@pytest.mark.slow
def test_the_same_updates_must_give_the_same_values(judge):
    log = "a merged u | b merged u | a has x = {1, 2} | a has y = 1 | b has x = {2, 1} | b has y ="
    lines = {**KEYED, "{process} merged {update}": "replica.deliver"}
    check = "consistency.strong-eventual"
    assert judge(f"{log} 1", lines, check).verdict is Verdict.HOLDS
    assert "y is 1 at a, but 2 at b" in judge(f"{log} 2", lines, check).violations[0].summary


@pytest.mark.slow
@pytest.mark.parametrize(
    "state",
    [
        lambda plum: {"state": {"fig": 1, "plum": plum}},
        lambda plum: {"size": 2, "state": {"cart": {"fig": 1, "plum": plum}}},
        lambda plum: {"fig": 1, "plum": plum},
        lambda plum: {"key": "plum", "value": plum},
    ],
)
@pytest.mark.parametrize(("plum", "code"), [(2, 0), (9, 1)])
def test_a_draft_compares_all_of_a_state(tmp_path, state, plum, code):
    rows = [{"node": node, "event": "deliver", "update": "u1"} for node in ("east", "west")]
    rows += [{"node": "east", "event": "state", **state(2)}]
    rows += [{"node": "west", "event": "state", **state(plum)}]
    path = tmp_path / "replicas.jsonl"
    path.write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    assert tracekit.analyze(path).exit_code == code


def simulate(rng, style, drops):
    """Returns the log of a replicated set, and whether its replicas really end up equal.

    Updates take up to 4 s to arrive, and the run ends 6 s after the last one is made.
    """
    states = {name: set() for name in "abc"}
    writes = sorted(rng.uniform(0, 20) for _ in range(rng.randint(1, 6)))
    end = writes[-1] + 6
    events = []
    for element, time in enumerate(writes):
        origin = rng.choice("abc")
        events.append((time, origin, "adds", element))
        others = [name for name in states if name != origin and rng.random() >= drops]
        events += [(time + rng.uniform(0, 4), name, "receives", element) for name in others]
    period = {"often": 0.9, "rarely": rng.uniform(6, 15)}.get(style)
    for name in states:
        if period:
            start = rng.uniform(0, period)
            times = [start + period * step for step in range(int((end - start) / period) + 1)]
        else:
            times = {"at the end": [end], "on change": [0]}[style]
        events += [(time, name, "prints", 0) for time in times]

    lines = []
    for time, name, action, element in sorted(events):
        if action != "prints":
            states[name].add(element)
        if action == "adds":
            lines.append(f"{time:.3f} {name} adds {element}")
        if action == "prints" or style == "on change":
            members = rng.sample(sorted(states[name]), len(states[name]))
            lines.append(f"{time:.3f} {name} holds {{{', '.join(map(str, members))}}}")
    return lines, states["a"] == states["b"] == states["c"]


@pytest.mark.sweep(quick=1, slow=21)
@pytest.mark.parametrize("style", ["often", "at the end", "on change"])
@pytest.mark.parametrize("seed", range(200))
def test_the_verdict_is_that_of_the_real_final_states(judge, seed, style):
    rng = random.Random(seed)
    lines, converges = simulate(rng, style, drops=rng.choice((0, 0.2)))
    if seed % 2:
        lines = [line for line in lines if "adds" not in line]
    result = judge("|".join(lines), settle="4s", complete=style == "on change")
    # Without the writes, a late change in the settling time looks like a new write.
    may_be_unknown = seed % 2 and style == "often" and not converges
    assert result.verdict == ("holds" if converges else "violated") or (
        may_be_unknown and result.verdict is Verdict.UNKNOWN
    )


@pytest.mark.sweep(quick=1, slow=21)
@pytest.mark.parametrize("style", ["often", "rarely", "at the end", "on change"])
@pytest.mark.parametrize("seed", range(200))
def test_a_correct_store_is_not_accused_when_lines_are_lost(judge, seed, style):
    rng = random.Random(seed)
    lines, _ = simulate(rng, style, drops=0)
    if style != "on change":
        lines = [line for line in lines if "adds" in line or rng.random() < 0.8]
    if seed % 2:
        lines = lines[: rng.randint(1, len(lines))]
    log = "|".join(["0 a holds {}", *lines])
    assert judge(log, settle="4s").verdict is not Verdict.VIOLATED
