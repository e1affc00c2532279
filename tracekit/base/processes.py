"""Runs child processes that can be paused and killed together with their descendants.

It needs Unix.
"""

import os
import secrets
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cache
from typing import Any

import psutil

MARKER = "TRACEKIT_CHILD"
"""An environment variable whose random value identifies a child's descendants after their parent
has exited."""
EXIT_LIMIT_S = 30.0
"""How long a process may take to exit after its signal."""


class Child(subprocess.Popen[bytes]):
    """A process in its own process group, so that Ctrl-C reaches only its parent.

    On Linux with a recent ``setpriv``, the kernel sends it `kill_signal` when the thread that
    started it ends, even by SIGKILL.
    """

    def __init__(
        self,
        command: Sequence[str],
        *,
        env: Mapping[str, str],
        kill_signal: str = "SIGKILL",
        **options: Any,
    ) -> None:
        self._kill_signal = signal.Signals[kill_signal]
        self._marker = secrets.token_hex(16)
        self._strangers = set(psutil.process_iter())
        setpriv = _find_setpriv()
        guard = [setpriv, "--pdeathsig", kill_signal] if setpriv else []
        super().__init__(
            [*guard, *command], env={**env, MARKER: self._marker}, process_group=0, **options
        )

    def family(self) -> list[psutil.Process]:
        """Returns the process and its descendants, parents first.

        Some may have left its process group.
        """
        if self.returncode is not None:  # Its id may belong to another process by now.
            return []
        try:
            process = psutil.Process(self.pid)
            return [process, *process.children(recursive=True)]
        except psutil.Error:
            return []

    def sockets(self) -> list[Any]:
        """Returns the family's TCP sockets in psutil's form, as far as the system reveals them."""
        sockets = []
        for process in self.family():
            with suppress(psutil.Error):
                sockets += process.net_connections("tcp")
        return sockets

    def pause(self) -> None:
        """Sends SIGSTOP to the family.

        On Linux, waits until all threads of the process itself have stopped.
        """
        self.send_signal(signal.SIGSTOP)
        if sys.platform == "linux" and self.returncode is None:
            os.waitid(os.P_PID, self.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        _signal_each(self.family(), signal.SIGSTOP)

    def resume(self) -> None:
        """Sends SIGCONT to the family."""
        _signal_each(self.family(), signal.SIGCONT)

    def stop(self) -> None:
        """Sends `kill_signal` if the process is running, and waits for its exit.

        It then kills whatever the process left behind.
        """
        family = self.family()
        if self.poll() is None:
            os.killpg(self.pid, self._kill_signal)
            _signal_each(family, signal.SIGCONT)  # A paused process cannot handle a signal.
        with suppress(subprocess.TimeoutExpired):
            self.wait(EXIT_LIMIT_S)
        self.kill()
        self.wait()

        # A restart needs their ports and files.
        survivors = [*family, *self._find_orphans()]
        _signal_each(survivors, signal.SIGKILL)
        deadline = time.monotonic() + EXIT_LIMIT_S
        while any(map(_is_alive, survivors)) and time.monotonic() < deadline:
            time.sleep(0.005)

    def _find_orphans(self) -> list[psutil.Process]:
        """Looks among the processes that are younger than this one."""
        orphans = []
        for process in set(psutil.process_iter()) - self._strangers:
            with suppress(psutil.Error, OSError):
                if process.environ().get(MARKER) == self._marker:
                    orphans.append(process)
        return orphans


@cache
def _find_setpriv() -> str | None:
    """Returns the path of ``setpriv`` if it can set a parent-death signal. Not all versions can."""
    setpriv = shutil.which("setpriv")
    if setpriv is None:
        return None
    probe = [setpriv, "--pdeathsig", "SIGKILL", sys.executable, "--version"]
    try:
        subprocess.run(probe, stdin=subprocess.DEVNULL, capture_output=True, check=True)
    except OSError, subprocess.CalledProcessError:
        return None
    return setpriv


def _is_alive(process: psutil.Process) -> bool:
    with suppress(psutil.Error):
        return process.is_running() and process.status() != psutil.STATUS_ZOMBIE
    return False


def _signal_each(processes: Sequence[psutil.Process], number: int) -> None:
    for process in processes:
        with suppress(psutil.Error):  # psutil refuses if the id has passed to another process.
            process.send_signal(number)
