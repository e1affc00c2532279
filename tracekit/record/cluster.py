"""Runs servers as child processes on loopback. They are signaled by process id, and none is left behind."""

from __future__ import annotations

import os
import shutil
import signal
import socket
import stat
import subprocess
import sys
import tempfile
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Self, TypeVar

from tracekit.errors import TracekitError
from tracekit.record.network import LOOPBACK, Link, Network
from tracekit.record.signals import uninterrupted

T = TypeVar("T")

WAIT_LIMIT_S = 120.0
"""How long to wait for something that should happen promptly. It is generous enough for a busy machine."""

NOBODY = 65534
"""The id of the user and group ``nobody``, which own no files."""

INHERITED = ("PATH", "HOME", "LD_LIBRARY_PATH", "PYTHONPATH")
"""The only environment variables that servers get. Others, like ETCD_WAL_DIR, could point at a real installation."""


def program(name: str, package: str) -> str:
    """The path of a program. If it is missing, raises TracekitError TK501, which names the Debian package."""
    path = shutil.which(name)
    if path is None:
        raise TracekitError(
            "TK501", f"{name} is not installed", at="PATH", help=f"on Debian or Ubuntu: apt-get install {package}"
        )
    return path


def require_unix() -> None:
    """Raises TracekitError TK500 on a system without Unix signals and process groups."""
    if not (hasattr(signal, "SIGKILL") and hasattr(os, "killpg")):
        raise TracekitError(
            "TK500",
            "tracekit can start servers only on Unix, such as Linux or macOS",
            at="tracekit record",
            help="use WSL, or record servers that are already running, with --endpoints or --url",
        )


class Cluster(ABC):
    """The nodes n1, n2, ... of one system. All are serving when the `with` block starts, and removed when it ends.

    Raises
    ------
    TracekitError: TK500 without Unix, TK501 if the server is not installed, TK502 if one stops by itself, TK503 if they
        do not become ready.
    """

    kill_signal = "SIGKILL"
    """A name, because Windows must be able to import this module."""
    refuses_root = False
    """If set and tracekit runs as root, the servers run as the user nobody."""

    def __init__(self, size: int) -> None:
        require_unix()
        self.nodes = [f"n{number}" for number in range(1, size + 1)]
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self._user = NOBODY if self.refuses_root and os.geteuid() == 0 else None
        self._paused: set[str] = set()
        self._ports: dict[tuple[str, ...], int] = {}
        self._resources = ExitStack()

    # What each system defines

    @abstractmethod
    def prepare(self) -> None:
        """Sets up the proxies between the nodes (`route`) and the nodes' files, before the first start."""

    @abstractmethod
    def command(self, node: str) -> list[str]:
        """The command line of a node. It runs in the node's own folder."""

    @abstractmethod
    def role(self, node: str) -> str | None:
        """Asks a node whether it is ``leader`` or ``follower``. None or OSError means that it is not serving."""

    def fail_over(self, lost: str) -> str | None:
        """For systems without elections: if the lost node was the leader, promotes another and returns it."""
        return None

    def rejoin(self, node: str) -> None:
        """For systems without elections: makes a recovered node follow the leader."""
        return

    # Addresses and files

    def port(self, *name: str) -> int:
        """Reserves a free port. The same name always gives the same port: ``port("n1", "client")``."""
        if name not in self._ports:
            # On Linux a server can listen despite this socket, which keeps others off the port while the server is
            # down.
            holder = self._resources.enter_context(socket.socket())
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            holder.bind((LOOPBACK, 0))
            self._ports[name] = holder.getsockname()[1]
            if sys.platform != "linux":
                holder.close()
        return self._ports[name]

    def route(self, source: str, target: str, use: str, inspect: Callable[[Link, bytes], bytes] | None = None) -> None:
        """Makes ``port(source, target, use)`` a proxy for ``port(target, use)``."""
        self.network.listen(Link(source, target, self.port(target, use), inspect), self.port(source, target, use))

    def endpoint(self, node: str) -> str:
        """The address at which clients reach a node. Partitions and delays never affect it."""
        return f"{LOOPBACK}:{self.port(node, 'client')}"

    def log(self, node: str) -> Path:
        """The file with everything that a node has printed, across restarts."""
        return self.folder / f"{node}.log"

    def last_lines(self, node: str) -> str:
        """The end of `log`, for an error message."""
        lines = self.log(node).read_text(errors="replace").splitlines()[-8:]
        return "\n".join(line[:300] for line in lines) or "no output"

    def others(self, *nodes: str) -> list[str]:
        """All nodes except these."""
        return [node for node in self.nodes if node not in nodes]

    # Processes

    def __enter__(self) -> Self:
        with self._resources as resources:
            self._make_folders()
            self.network = Network()
            resources.callback(self.network.close)
            self.prepare()
            for node in self.nodes:
                resources.callback(self.kill, node)
                self.start(node)
            self.wait_until_ready()
            self._resources = resources.pop_all()
        return self

    def __exit__(self, *error: object) -> None:
        with uninterrupted():
            self._resources.close()

    def _make_folders(self) -> None:
        parent = Path(tempfile.gettempdir()).resolve()
        if self._user and not all(folder.stat().st_mode & stat.S_IXOTH for folder in (parent, *parent.parents)):
            parent = Path("/tmp")  # root's own temporary folder is closed to other users
        self.folder = Path(self._resources.enter_context(tempfile.TemporaryDirectory(prefix="tracekit-", dir=parent)))
        for node in self.nodes:
            (self.folder / node).mkdir(0o700)

    def start(self, node: str) -> None:
        """Starts a node with its existing data. Does not wait until it is ready."""
        with uninterrupted():  # Nothing would end a process that is not in `processes`.
            self.processes[node] = self.spawn(node, self.command(node))

    def spawn(self, node: str, command: list[str]) -> subprocess.Popen[bytes]:
        """Starts a program in a node's folder, and hands that folder over to the servers' user."""
        if self._user:
            self.folder.chmod(0o711)
            os.chown(self.folder / node, self._user, self._user)
        # With setpriv (util-linux), the kernel ends the server even if this process is killed with SIGKILL.
        guard = ["setpriv", "--pdeathsig", self.kill_signal] if shutil.which("setpriv") else []
        with self.log(node).open("ab") as log:
            return subprocess.Popen(
                [*guard, *command],
                user=self._user,
                group=self._user,
                extra_groups=[] if self._user else None,
                cwd=self.folder / node,
                env={name: os.environ[name] for name in INHERITED if name in os.environ},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                process_group=0,  # Only the recorder should get Ctrl-C.
            )

    def kill(self, node: str) -> None:
        """Sends `kill_signal` if the node is running, and waits until it has exited."""
        if process := self.processes.get(node):
            if process.poll() is None:
                os.killpg(process.pid, signal.Signals[self.kill_signal])  # Its children must not outlive it.
            with suppress(subprocess.TimeoutExpired):
                process.wait(WAIT_LIMIT_S / 4)
            process.kill()  # This does nothing if it has exited.
            self.processes.pop(node).wait()
            self._paused.discard(node)

    def pause(self, node: str) -> None:
        """Sends SIGSTOP. On Linux, waits until all of the node's threads have stopped."""
        self._paused.add(node)
        process = self.processes[node]
        process.send_signal(signal.SIGSTOP)
        if sys.platform == "linux" and process.returncode is None:
            os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def resume(self, node: str) -> None:
        """Sends SIGCONT."""
        self.processes[node].send_signal(signal.SIGCONT)
        self._paused.discard(node)

    def check(self) -> None:
        """Raises TracekitError TK502 if a node has stopped by itself."""
        for node, process in self.processes.items():
            if process.poll() is not None:
                raise TracekitError(
                    "TK502",
                    f"a server exited unexpectedly with exit code {process.returncode}",
                    at=node,
                    found=self.last_lines(node),
                    help="these are its last lines; if a fault came just before, it may be a bug in the server",
                )

    # Waiting

    def wait_for(self, what: str, condition: Callable[[], T | None]) -> T:
        """Polls until `condition` gives a true value. Raises TracekitError TK502, or TK503 after `WAIT_LIMIT_S`."""
        deadline = time.monotonic() + WAIT_LIMIT_S
        while not (value := condition()):
            self.check()
            if time.monotonic() > deadline:
                raise TracekitError(
                    "TK503",
                    f"gave up waiting for {what} after {WAIT_LIMIT_S:.0f} s",
                    found=", ".join(f"{node}: {self._role(node) or 'not serving'}" for node in self.nodes),
                    help="check that the machine has free memory and disk space, and try again",
                )
            time.sleep(0.03)
        return value

    def wait_until_ready(self) -> None:
        """Waits until all nodes are serving."""
        self.wait_for("all servers to be ready", lambda: all(map(self._role, self.nodes)))

    def leader(self) -> str:
        """Waits for a node that reports being the leader, and returns it."""
        return self.wait_for("a leader", lambda: next((n for n in self.nodes if self._role(n) == "leader"), None))

    def _role(self, node: str) -> str | None:
        try:
            return self.role(node) if node in self.processes and node not in self._paused else None
        except OSError:
            return None
