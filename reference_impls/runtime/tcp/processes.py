"""Starts, kills, stops and resumes nodes as operating-system processes, and leaves none behind.

A node never outlives its run. The parent kills it at the end, after an error and after an
interruption. If the parent itself is killed, the node notices (see `node`).
"""

import asyncio
import subprocess
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

from reference_impls.runtime.tcp.node import Job, clock, journal_of, log_of
from reference_impls.runtime.tcp.storage import roll_back
from tracekit.base.processes import Child
from tracekit.base.usercode import python_environment
from tracekit.errors import TracekitError
from tracekit.trace.recorder import Recorder

COMMAND: Sequence[str] = (sys.executable, "-P", "-m", "reference_impls.runtime.tcp.node")
"""The command of a node's process. -P keeps files in the user's folder from shadowing modules."""
POLL_S = 0.01
"""The interval at which a process is polled."""
STOP_TIMEOUT_S = 20.0
"""How long a node may take to close its log."""


class NodeProcess:
    """A node across all its incarnations. It has at most one process at a time.

    Parameters
    ----------
    job: builds the job of an incarnation from its number.
    domain: the prefix of its event names.

    Attributes
    ----------
    up: whether it is running or about to start.
    """

    def __init__(self, name: str, folder: Path, domain: str, job: Callable[[int], Job]) -> None:
        self.name = name
        self.folder = folder
        self.domain = domain
        self.up = False
        self._job = job
        self._incarnations = 0
        self._process: Child | None = None
        self._killed = False
        self._wiped = False
        self._closed = False
        self._resume: asyncio.TimerHandle | None = None
        self._lock = asyncio.Lock()

    def restart(self) -> None:
        """Marks it to be started by `supervise`."""
        self.up = True

    def crash(self, keep: bool) -> None:
        """Sends SIGKILL.

        Without `keep`, its stable state is lost too. `supervise` records the crash.
        """
        self.up = False
        self._wiped |= not keep
        if self._process is not None:
            self._killed = True
            self._process.kill()

    async def supervise(self) -> None:
        """Records the crash of a killed process, and starts a new one if it is due.

        Calls are serialized.
        """
        async with self._lock:
            if self._process is not None and self._killed:
                while self._process.poll() is None:
                    await asyncio.sleep(POLL_S)
                self._record_crash()
            if self.up and self._process is None and not self._closed:
                self._start()

    def pause(self, for_ns: int) -> None:
        """Sends SIGSTOP, and SIGCONT after `for_ns`."""
        until = asyncio.get_running_loop().time() + for_ns / 1e9
        if self._process is None or self._killed or (self._resume and self._resume.when() >= until):
            return
        if self._resume:
            self._resume.cancel()
        self._process.pause()
        self._resume = asyncio.get_running_loop().call_at(until, self.resume)

    def resume(self) -> None:
        """Sends SIGCONT if it is paused."""
        if self._resume:
            self._resume.cancel()
            self._resume = None
            if self._process is not None:
                self._process.resume()

    def check(self) -> None:
        """Checks that the node is alive. Only a crash or the end of the run may stop it.

        Raises
        ------
        TracekitError: TK409 if it has exited by itself.
        """
        if self._process is not None and not self._killed and self._process.poll() is not None:
            raise self._failure(f"the process of {self.name} exited unexpectedly")

    async def wait_stopped(self) -> None:
        """Waits until it has closed its log and exited after a `Stop`.

        Returns at once if it is down.

        Raises
        ------
        TracekitError: TK409 if it does not exit cleanly.
        """
        await self.supervise()
        if self._process is None:
            return
        for _ in range(int(STOP_TIMEOUT_S / POLL_S)):
            if self._process.poll() is not None:
                break
            await asyncio.sleep(POLL_S)
        if self._process.returncode != 0:
            raise self._failure(f"the process of {self.name} did not exit")

    def close(self) -> None:
        """Kills it for good, and waits until it has exited."""
        self._closed = True
        self._reap()

    def _reap(self) -> None:
        if self._resume:
            self._resume.cancel()
            self._resume = None
        if self._process is not None:
            self._process.stop()
            assert self._process.stdin is not None, "it is a pipe"
            self._process.stdin.close()
            self._process = None

    def _start(self) -> None:
        self._incarnations += 1
        with (self.folder / f"{self.name}.stderr").open("ab") as errors:
            self._process = Child(
                COMMAND,
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                stderr=errors,
                bufsize=0,
                env=python_environment(),
            )
        assert self._process.stdin is not None, "it is a pipe"
        with suppress(BrokenPipeError):  # it has already died, which `check` will report
            self._process.stdin.write(self._job(self._incarnations).to_json().encode() + b"\n")

    def _record_crash(self) -> None:
        """Rolls back what the process had not finished, and records the crash in its log."""
        self._reap()
        self._killed = False
        time_ns = clock(self._job(self._incarnations).epoch_ns)
        with Recorder(
            log_of(self.folder, self.name), self.name, time_ns=time_ns, restarts=False
        ) as log:
            roll_back(journal_of(self.folder, self.name), log.events)
            log.crash(f"{self.domain}.crash")
        if self._wiped:
            journal_of(self.folder, self.name).unlink(missing_ok=True)
            self._wiped = False

    def _failure(self, summary: str) -> TracekitError:
        assert self._process is not None, "it was there a moment ago"
        stderr = (
            (self.folder / f"{self.name}.stderr").read_text("utf-8", "replace").strip().splitlines()
        )
        code = self._process.returncode
        return TracekitError(
            "TK409",
            summary,
            at=f"{self.name}, process {self._process.pid}",
            found="\n".join(stderr[-3:])
            or ("it is still running" if code is None else f"exit code {code} and no output"),
            help="nothing was recorded; to run this in the simulator, use --transport sim",
        )
