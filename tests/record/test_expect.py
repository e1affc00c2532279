"""`record --expect` keeps its claim, catches a store that does not replicate, and spares others."""

from pathlib import Path

import pytest

from tests.record.support import tracekit
from tracekit.inputs.whole.one_file import read_trace

pytestmark = pytest.mark.usefixtures("scratch")
DURABILITY = "consistency.durability"
SHORT = ("--duration=300ms", "--timeout=60s", "--clients=2", "--keys=1", "--endpoints=a,b")
STORE = """
import collections
replicas = collections.defaultdict(dict)

class Store:
    def __init__(self, endpoint): self.endpoint = endpoint
    def read(self, key): return {read}
    def write(self, key, value): replicas[self.endpoint][key] = value
    def append(self, key, value): pass
    def read_list(self, key): return []
"""
ISOLATED = "replicas[self.endpoint].get(key)"
FIRST_REPLICA_WINS = "replicas['a'].get(key) or replicas['b'].get(key)"
OWN_WRITES_WIN = "replicas[self.endpoint].get(key) or " + FIRST_REPLICA_WINS


def record(read, *arguments):
    Path("store.py").write_text(STORE.format(read=read))
    return tracekit("record", "store.py", *SHORT, *arguments)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("read", "model", "code"),
    [
        (ISOLATED, "causal", 1),
        (ISOLATED, "eventual", 1),
        (ISOLATED, "read-your-writes", 1),
        (FIRST_REPLICA_WINS, "eventual", 0),
        (OWN_WRITES_WIN, "causal", 0),
        (OWN_WRITES_WIN, "eventual", 1),
    ],
)
def test_one_command_gives_the_verdict_and_a_later_analysis_repeats_it(read, model, code):
    assert record(read, f"--expect={model}", "--settle=1ms", "--then=analyze") == code
    assert tracekit("analyze", "history.parquet") == code


@pytest.mark.slow
def test_a_series_of_runs_stops_at_a_store_that_never_replicates(capsys):
    assert record(ISOLATED, "--expect=causal", "--settle=1ms", "--runs=3") == 1
    assert "1 violated" in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.parametrize("model", ["causal", "eventual"])
def test_without_a_settling_time_the_verdict_is_unknown_and_names_the_option(model, capsys):
    assert record(ISOLATED, f"--expect={model}") == 0
    assert "--settle" in capsys.readouterr().err
    assert not read_trace("history.parquet").run.bounds
    assert tracekit("analyze", "history.parquet") == 3
    assert "try: record with --settle" in capsys.readouterr().out


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("model", "must_converge"),
    [("causal", False), ("causal-memory", False), ("causal-convergence", True), ("eventual", True)],
)
def test_the_history_keeps_the_claim_and_the_settling_time(model, must_converge):
    assert record(ISOLATED, f"--expect={model}", "--settle=2ms") == 0
    run = read_trace("history.parquet").run
    assert run.bounds == {"settle_ns": 2_000_000}
    assert {f"consistency.{model}", DURABILITY} <= set(run.claims)
    assert ("consistency.eventual" in run.claims) is must_converge
    assert "consistency.linearizable" not in run.claims


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--expect=casual"], "unknown model casual"),
        (["--expect=causal", "--workload=append"], "use --workload register"),
    ],
)
def test_a_claim_that_could_not_be_checked_is_refused(arguments, message, capsys):
    assert record(ISOLATED, *arguments) == 2
    assert message in capsys.readouterr().err
