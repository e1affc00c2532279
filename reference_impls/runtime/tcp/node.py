"""The program that a node runs: ``python -m reference_impls.runtime.tcp.node``.

It reads its job from stdin.

Stdin also ties the node to its parent: when it closes, the parent is gone and the node exits at
once. A stopped process (SIGSTOP) cannot notice that. On Linux the kernel kills it, and elsewhere
its orphaned process group is resumed.
"""

import asyncio
import ctypes
import importlib
import json
import os
import signal
import sys
import time
import traceback
from collections.abc import Callable
from dataclasses import KW_ONLY, asdict, dataclass
from pathlib import Path
from random import Random
from typing import Any

from reference_impls.runtime.plan import Design, Plan
from reference_impls.runtime.schedule import Schedule
from reference_impls.runtime.tcp.host import Host
from reference_impls.runtime.tcp.link import Link
from reference_impls.runtime.tcp.storage import Storage
from tracekit.protocols import Simulation
from tracekit.trace.recorder import Recorder

PR_SET_PDEATHSIG = 1
EXIT_FAILED = 70


@dataclass(frozen=True)
class Job:
    """Everything that a node's process needs to know.

    Attributes
    ----------
    index: which node it is, counted from 0.
    incarnation: how many times it has been started, including this time.
    folder: the folder of its log and its journal.
    port, secret: how to connect to the proxy.
    epoch_ns: the clock reading at monotonic time 0.
    parent: the id of the process that started it.
    """

    _: KW_ONLY
    simulation: Simulation
    protocol: str
    index: int
    incarnation: int
    folder: str
    port: int
    secret: str
    epoch_ns: int
    parent: int

    def to_json(self) -> str:
        """Serializes the job as one line."""
        return json.dumps(asdict(self))

    @classmethod
    def from_json(cls, text: str) -> Job:
        """Parses a line from `to_json`."""
        job = json.loads(text)
        return cls(**{**job, "simulation": Simulation(**job["simulation"])})


def design_of(protocol: str) -> Design:
    """Imports one protocol's design. The catalog would load all protocols and the simulator."""
    module = importlib.import_module(
        f"reference_impls.protocols.{protocol.replace('-', '_')}.protocol"
    )
    design: Design = module.DESIGN
    return design


def clock(epoch_ns: int) -> Callable[[], int]:
    """A clock that all processes on a machine share.

    It starts at the time of day and never steps.
    """
    return lambda: epoch_ns + time.monotonic_ns()


def log_of(folder: Path, name: str) -> Path:
    """The path of a process's log."""
    return folder / f"{name}.jsonl"


def journal_of(folder: Path, name: str) -> Path:
    """The path of a process's stable storage."""
    return folder / f"{name}.journal"


async def run(job: Job) -> bool:
    """Runs one incarnation of a node.

    Returns True if the run ended, and False if the parent disappeared.
    """
    asyncio.get_running_loop().set_exception_handler(_fail)
    watchdog = asyncio.create_task(_exit_with_parent())
    design = design_of(job.protocol)
    mutant = job.simulation.mutant
    plan = Plan(design, job.simulation, design.bugs[mutant] if mutant else None, Schedule())
    name = plan.nodes[job.index]
    folder = Path(job.folder)
    time_ns = clock(job.epoch_ns)
    recorder = Recorder(log_of(folder, name), name, time_ns=time_ns, restarts=False)
    storage = Storage(journal_of(folder, name), lambda: recorder.events)
    process = plan.make_node(job.index, Random(f"{job.simulation.seed}/{name}/{job.incarnation}"))
    link = await Link.open(job.port, name, job.secret)
    host = Host(process, recorder, storage, link.send, time_ns, again=recorder.events > 0)
    stopped = await link.serve(host)
    host.stop()
    storage.close()
    recorder.close(complete=stopped)
    watchdog.cancel()
    return stopped


async def _exit_with_parent() -> None:
    """Exits when stdin closes."""
    reader = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(
        lambda: asyncio.StreamReaderProtocol(reader), sys.stdin
    )
    while await reader.read(1):
        pass
    os._exit(EXIT_FAILED)


def _fail(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
    """Exits after an error in a timer's step, since a process must not go on from half a step."""
    error = context.get("exception")
    if isinstance(error, BaseException):
        traceback.print_exception(error)
    else:
        sys.stderr.write(f"{context.get('message')}\n")
    sys.stderr.flush()
    os._exit(EXIT_FAILED)


def _die_with(parent: int) -> None:
    """On Linux, has the kernel kill this process when its parent dies, even while it is stopped."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    if os.getppid() != parent:
        os._exit(EXIT_FAILED)  # the parent had already died


def main() -> None:
    """Reads the job and runs it."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the parent decides what an interruption means
    job = Job.from_json(sys.stdin.readline())
    _die_with(job.parent)
    sys.exit(0 if asyncio.run(run(job)) else EXIT_FAILED)


if __name__ == "__main__":
    main()
