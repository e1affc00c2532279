"""Times in front of Jepsen's lines order different files, and each file keeps the order of its
lines.
"""

import random

import pytest

import tracekit
from tests.inputs.support import run, save

pytestmark = pytest.mark.usefixtures("in_own_folder")

MAP = "{{:process {p}, :type :{kind}, :f :{f}, :value {v}}}"
LINE = "{p}\t:{kind}\t:{f}\t{v}"
SECONDS = "0.0{t:02} " + MAP
UPTIMES = [
    SECONDS,
    "[ {t}.5] " + LINE,
    '{t}.25 {{"process": {p}, "type": "{kind}", "f": "{f}", "value": {v}}}',
]
FORMS = [
    *UPTIMES,
    "17727000000{t:02} " + MAP,
    "08:40:{t:02} " + MAP,
    "Mar 05 08:40:{t:02} " + MAP,
    "2026-03-05T08:40:{t:02}Z " + MAP,
    "2026-03-05 08:40:{t:02},000 INFO client: " + MAP,
    "2026-03-05T08:40:{t:02}.000000000Z stdout F " + LINE,
    "2026-03-05 08:40:{t:02},000{{GMT}}\tINFO\t[worker] jepsen.util: " + LINE,
    "INFO [2026-03-05 08:40:{t:02},000] worker - jepsen.util " + LINE,
]
WRITES = [(0, "write", 4, 1, 5), (0, "write", 8, 10, 15)]


def history(calls, form=SECONDS):
    """calls: each with its process, function, value, start and end."""
    return "".join(
        form.format(p=process, kind=kind, f=f, v=value, t=time) + "\n"
        for process, f, value, start, end in calls
        for kind, time in (("invoke", start), ("ok", end))
    )


def joined(first, second, form=SECONDS, options=""):
    save({"a.txt": history(first, form), "b.txt": history(second, form)})
    return run(f"analyze b.txt a.txt --join {options}")[0]


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("form", FORMS)
def test_times_order_different_files(form):
    options = "--skew 0" if form in UPTIMES or form.startswith("177") else ""
    assert joined(WRITES, [(1, "read", 4, 20, 25)], form, options) == 1
    assert joined(WRITES, [(1, "read", 4, 6, 9)], form, options) == 0


def test_equal_times_do_not_order_different_files():
    assert joined(WRITES, [(1, "read", 4, 15, 25)], options="--skew 0") == 0


def test_skew_applies_between_files():
    assert joined(WRITES, [(1, "read", 4, 20, 25)], options="--skew 1s") == 0


def test_line_numbers_are_not_times():
    assert joined(WRITES, [(1, "read", 4, 20, 25)], "{t} " + MAP) == 3
    assert joined(WRITES, [(1, "read", 4, 20, 22)], "{t:02}:1" + LINE) == 3


@pytest.mark.slow
def test_times_go_on_past_midnight():
    writes = [(0, "write", 4, "23:59:57", "23:59:58"), (0, "write", 8, "00:00:03", "00:00:04")]
    assert joined(writes, [(1, "read", 4, "00:00:01", "00:00:02")], "{t} " + MAP) == 0
    assert joined(writes, [(1, "read", 4, "00:00:05", "00:00:06")], "{t} " + MAP) == 1


@pytest.mark.slow
@pytest.mark.parametrize(("times", "options"), [((15, 15), ""), ((6, 7), "--order lines")])
@pytest.mark.parametrize(("value", "code"), [(4, 1), (8, 0)])
def test_a_file_keeps_the_order_of_its_lines(times, options, value, code):
    first = [*WRITES, (2, "read", value, *times)]
    assert joined(first, [(1, "read", 8, 20, 25)], options=f"{options} --skew 0") == code
    assert run(f"analyze a.txt {options}")[0] == code
    # A new client whose times go back may be another log that was pasted below.
    assert run("analyze a.txt")[0] == (3 if options else code)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_coarse_times_cause_no_false_alarm(seed):
    rng = random.Random(seed)
    files = [[], []]
    value = 0
    for step in range(24):
        process = rng.randrange(4)
        f = rng.choice(["read", "write"]) if step else "write"
        value += f == "write"
        files[process % 2].append((process, f, value, 2 * step // 9, (2 * step + 1) // 9))
    assert joined(*files) in (0, 3)


def test_an_operations_own_time_stays():
    save({"a.txt": history(WRITES, SECONDS.replace(":f", ":time {t}, :f"))})
    assert tracekit.read_trace("a.txt").get("time_ns").array.tolist() == [1, 5, 10, 15]


def test_a_log_that_sets_up_its_own_test_continues_no_other():
    setup = "INFO [2026-03-05 08:40:00,000] jepsen test runner - jepsen.core Running test:\n"
    for name, start in (("a.log", 1), ("b.log", 20)):
        save(
            {
                name: setup
                + history(
                    [(0, "read", 0, start, start + 1), (0, "write", 4, start + 2, start + 3)],
                    FORMS[-1],
                )
            }
        )
    assert "2 runs: 2 hold" in run("analyze a.log b.log")[1]
