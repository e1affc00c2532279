"""Causes that say what to repair in a store: its merge, or the order in which it applies writes."""

import pytest

import tracekit
from tests.support.examples import recording
from tracekit.analysis.causes.around import find_surroundings
from tracekit.protocols import Simulation, protocols

pytestmark = pytest.mark.slow

CALLS = ["{process} put {key}={value} via {replica.server} => write",
         "{process} get {key}={value} via {replica.server} => read"]  # fmt: skip
APPLIES = "{process} applies {key}={value} => replica.deliver"
LOG = """\
ann put acl=101 via east
west applies acl=101
ann put acl=102 via east
east applies acl=102
ann put photo=103 via east
{before}
bob get photo=103 via west
bob get acl=101 via west
{after}
"""
DEPENDENT = "west applies photo=103"
DEPENDENCY = "west applies acl=102"
EARLY = (
    "west applied the write of 103 to photo before the write of 102 to acl, which it depends on."
)


def simulate(mutant, seed):
    run = protocols()["causal-kv"].simulate(Simulation(3, seed, "async", mutant=mutant), None)
    return tracekit.analyze(run)


def analyze_log(folder, text, lines=CALLS, check="consistency.causal"):
    rows = filter(None, text.splitlines())
    stamped = [f"2026-03-01 10:00:{second:02}.000 {row}\n" for second, row in enumerate(rows)]
    (folder / "store.log").write_text("".join(stamped))
    return tracekit.analyze(folder / "store.log", lines=lines, check=check).violations[0]


def merge(held, check="consistency.causal", new="55"):
    """The violation in which r1 holds a value after it merged the second write."""
    run = recording(f"""
        c1 invoke f=write key=x value=13 time_ns=1000000
        c1 ok f=write key=x value=13 time_ns=2000000
        c1 invoke f=write key=x value={new} time_ns=3000000 request=b
        r1 replica.deliver request=b replica.key=x {held} time_ns=4000000
        c1 ok f=write key=x value={new} time_ns=5000000 request=b
        c1 invoke f=read key=x time_ns=10000000
        c1 ok f=read key=x value=13 time_ns=12000000 replica.server=r1
    """)
    return tracekit.analyze(run, check=check).violations[0]


def test_a_skewed_clock_is_traced_to_the_merge():
    result = simulate("skewed-last-writer", 0)
    violation = result.violations[0]
    assert violation.cause.code == "dropped-write"
    assert violation.cause.summary == (
        "n1's merge dropped the write of 55 and kept the older 13, although the write of 55 is "
        "causally later. Check the rule that picks the winning write."
    )
    assert [step.text for step in violation.story] == [
        "writes 13 to k6",
        "reads 13 from k6",
        "writes 55 to k6",
        "drops the write of 55 and keeps 13",
        "serves the read",
        "reads 13 from k6",
    ]
    assert "stale" not in result["consistency.causal-convergence"].common_cause


@pytest.mark.parametrize("check", ["consistency.causal", "consistency.linearizable"])
@pytest.mark.parametrize("held", ["13", '"13"', "13.0"])
def test_a_delivery_that_keeps_the_older_value_is_a_dropped_write(held, check):
    cause = merge(f"replica.value={held}", check).cause
    assert cause.summary.startswith("r1's merge dropped the write of 55 and kept the older 13, ")


@pytest.mark.parametrize(
    "held",
    ["", *(f"replica.value={one}" for one in ("55", '"55"', "55.0", "68", "[13,55]", "a7f"))],
)
def test_no_write_is_called_dropped_unless_the_row_shows_it(held):
    violation = merge(held)
    assert violation.cause.code == "had-write"
    assert "applies the write of 55" in [step.text for step in violation.story]


def test_an_unchecked_dependency_is_traced_to_the_order_of_applying():
    result = simulate("dependencies-unchecked", 4)
    violation = result.violations[0]
    assert violation.cause.code == "early-write"
    assert violation.cause.summary == (
        "n3 applied the write of 367 to k3 before the write of 363 to k9, which it depends on. "
        "n3 served c3's read of 359."
    )
    assert [step.text for step in violation.story] == [
        "writes 359 to k9",
        "writes 363 to k9",
        "writes 367 to k3",
        "applies the write of 367 without the write of 363",
        "reads 367 from k3",
        "reads 359 from k9",
        "applies the write of 363",
    ]
    assert not result["consistency.causal-convergence"].common_cause
    assert not find_surroundings({"first": violation}, result.execution, result.execution)


def test_the_early_write_is_found_when_the_last_read_of_a_cycle_is_innocent():
    cause = simulate("dependencies-unchecked", 13).violations[0].cause
    assert (
        "applied the write of 788 to k11 before it merged the write of 784 to k1" in cause.summary
    )


@pytest.mark.parametrize("lines", [CALLS, [*CALLS, APPLIES]])
def test_a_log_shows_the_early_write_whether_or_not_its_applies_are_described(tmp_path, lines):
    violation = analyze_log(tmp_path, LOG.format(before=DEPENDENT, after=DEPENDENCY), lines)
    assert violation.cause.summary == f"{EARLY} west served bob's read of 101."
    assert violation.story[-1].logged.endswith(DEPENDENCY)


def test_a_dependency_that_never_arrives_is_named(tmp_path):
    violation = analyze_log(tmp_path, LOG.format(before=DEPENDENT, after=""), [*CALLS, APPLIES])
    assert violation.cause.summary.startswith(
        "west applied the write of 103 to photo, but has no record of applying the write of 102"
    )


def test_a_server_that_applies_in_order_is_not_blamed_for_the_order(tmp_path):
    text = LOG.format(before="", after=f"{DEPENDENCY}\n{DEPENDENT}")
    violation = analyze_log(tmp_path, text.replace("103 via west", "103 via east"))
    assert violation.cause.code == "late-write"


def test_writes_to_one_key_that_are_applied_in_reverse_break_monotonic_writes(tmp_path):
    text = """\
ann put acl=101 via east
ann put acl=102 via east
west applies acl=102
bob get acl=102 via west
west applies acl=101
bob get acl=101 via west
"""
    violation = analyze_log(tmp_path, text, check="session.monotonic-writes")
    assert violation.cause.summary.startswith(
        "west applied the write of 102 to acl before the write of 101 to acl, which it depends on."
    )


def test_a_partition_is_a_cause_only_where_stale_reads_are_illegal():
    run = recording("""
        c1 invoke f=write key=x value=1 time_ns=1000000
        c1 ok f=write key=x value=1 time_ns=3000000
        nemesis fault fault.partition fault.groups=["r2","p"] time_ns=5000000
        c1 invoke f=read key=x time_ns=10000000
        c1 ok f=read key=x time_ns=12000000 replica.server=r2
    """)
    (strict,) = tracekit.analyze(run, check="consistency.linearizable").violations
    (causal,) = tracekit.analyze(run, check="consistency.causal").violations
    assert "partitioned" in strict.cause.summary
    assert causal.cause.summary == "r2 served the read."
    assert causal.cause.events == causal.events


def test_a_table_shows_the_dropped_write(tmp_path):
    (tmp_path / "store.csv").write_text(
        "at,who,what,key,value,via,holds,req\n"
        "2026-01-01T00:00:00.020,ann,put,x,13,east,,a\n"
        "2026-01-01T00:00:00.030,east,applies,x,55,,13,b\n"
        "2026-01-01T00:00:00.040,ann,put,x,55,east,,b\n"
        "2026-01-01T00:00:00.060,ann,get,x,13,east,,c\n"
    )
    lines = [
        "* => process={who} key={key} value={value} time={at} replica.server={via} req={req}",
        "what=put => write",
        "what=get => read",
        "what=applies => replica.deliver replica.value={holds}",
    ]
    result = tracekit.analyze(tmp_path / "store.csv", lines=lines, check="consistency.causal")
    assert result.violations[0].cause.summary.startswith(
        "east's merge dropped the write of 55 and kept the older 13"
    )


def test_a_value_that_is_written_twice_is_not_followed(tmp_path):
    text = LOG.format(before=DEPENDENT, after=f"{DEPENDENCY}\ncat put acl=102 via west")
    assert analyze_log(tmp_path, text).cause.code == "server"
