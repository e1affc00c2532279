"""An expected model settles the untested guarantees if it holds, and comes first if it does not."""

import pytest

import tracekit
from tests.analysis.blame.support import order
from tracekit.protocols import Simulation, protocols

LINES = ["{process} sets {value} => write took=0", "{process} sees {value} => read? took=0"]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("model", ["sequential", "causal-convergence", "causal-memory"])
@pytest.mark.parametrize(("reads", "exit_code"), [("12", 0), ("21", 1), ("", 3)])
def test_one_writer_and_one_reader(model, reads, exit_code, tmp_path):
    path = tmp_path / "run.log"
    path.write_text("a sets 1\na sets 2\n" + "".join(f"b sees {value}\n" for value in reads))
    assert tracekit.analyze(path, lines=LINES, expect=model).exit_code == exit_code


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "model", ["sequential", "consistency.causal-convergence", "Causal Memory", "linearizable"]
)
def test_the_expected_model_comes_before_the_weaker_ones(model, tmp_path):
    path = tmp_path / "run.log"
    path.write_text("a sets 1\na sets 2\nb sees 2\nb sees 1\n")
    result = tracekit.analyze(path, lines=LINES, expect=model)
    expected = "consistency." + model.removeprefix("consistency.").lower().replace(" ", "-")
    assert order(result)[0] == (expected, None)
    assert result.violations[0].check == expected
    assert result["consistency.causal"].consequence_of is None
    assert result["consistency.causal"].later_than is None
    assert str(result).count("<- rule broken here") == 1


@pytest.mark.slow
def test_a_protocols_rule_comes_before_the_expected_model():
    simulation = Simulation(5, 1, protocols()["raft"].networks[0], mutant="vote-without-log-check")
    result = tracekit.analyze(protocols()["raft"].simulate(simulation, None), expect="sequential")
    checks = [check for check, _ in order(result)]
    assert checks[0] == "raft.vote-up-to-date"
    models = [check for check in checks if check.startswith("consistency.")]
    assert models[0] == "consistency.sequential"
    assert len(models) > 1
