"""theory.system-model on recordings that say who failed, and on runs of the simulator."""

import pytest

from tests.support.examples import recording
from tracekit.execution import Execution, Options
from tracekit.protocols import Simulation, protocols
from tracekit.registry import checks
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace


def remark(trace: Trace) -> str:
    return checks()["theory.system-model"].run(Execution(trace), Options()).remark


@pytest.mark.parametrize(
    ("events", "said"),
    [
        ("nemesis fault fault.slow fault.process=n2", "no process failed"),
        ("n1 crash\nn2 internal", "1 of 2 processes crashed"),
        ("nemesis fault fault.loss\nn1 crash", "network that lost messages; 1 of 1 process crashed"),
        (("run n=4 f=1 network=sync\nnemesis fault fault.byzantine fault.process=n1\nnemesis fault fault.byzantine "
         "fault.process=n2"), "synchronous network; 2 of 4 processes were Byzantine; the protocol tolerates 1"),
        (("run n=3\nnemesis fault fault.send-omission fault.process=n1 index=0\nn1 crash index=1\nn2 crash index=2\n"
         "n1 restart index=3"), "2 of 3 processes crashed (at most 2 at a time) and 1 omitted messages"),
        (("n1 send ping message=1 peer=n2 true_time_ns=1\nn2 receive ping message=1 peer=n1 true_time_ns=2\n"
         "n2 crash true_time_ns=3"), "synchronous (by its delays) network; 1 of 2 processes crashed"),
    ],
)  # fmt: skip
def test_the_remark_describes_the_system_model_of_a_recording(events: str, said: str) -> None:
    assert remark(recording(events)) == said


@pytest.mark.slow
def test_crashes_of_a_simulated_run_are_counted_as_its_events_do() -> None:
    trace = protocols()["raft"].simulate(Simulation(5, 2, faults=("crash",), operations=400), None)
    facts = checks()["theory.system-model"].run(Execution(trace), Options()).facts
    crashed = {trace.processes[code] for code in trace.process[trace.is_kind(Kind.CRASH)]}
    assert (
        set(facts["failed"]["crashed"]) == crashed
        and 1 <= facts["most_down"] <= facts["tolerated"] == 2
    )
