"""A model that is expected and holds settles the guarantees that the run never tested."""

import pytest

import tracekit

LINES = ["{process} sets {value} => write took=0", "{process} sees {value} => read? took=0"]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("model", ["sequential", "causal-convergence", "causal-memory"])
@pytest.mark.parametrize(("reads", "exit_code"), [("12", 0), ("21", 1), ("", 3)])
def test_one_writer_and_one_reader(model, reads, exit_code, tmp_path):
    path = tmp_path / "run.log"
    path.write_text("a sets 1\na sets 2\n" + "".join(f"b sees {value}\n" for value in reads))
    assert tracekit.analyze(path, lines=LINES, expect=model).exit_code == exit_code
