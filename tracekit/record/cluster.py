"""Describes a system's servers, so that tracekit can start them on loopback and inject faults."""

import shutil
import socket
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Self

from tracekit.base.proxy import LOOPBACK
from tracekit.errors import TracekitError
from tracekit.record.clients import describe_error
from tracekit.record.network import Link
from tracekit.record.signals import require_unix, uninterrupted

# Listing the systems for --help must not load psutil.
lazy from tracekit.record.host import Host

WAIT_LIMIT_S = 120.0
"""How long to wait for something that should happen promptly. It is generous enough for a busy
machine."""
INSPECTION_S = 0.5
"""How often a wait checks where the servers listen. One that never gets ready must not stay
exposed."""


def program(name: str, package: str) -> str:
    """The path of a program.

    If it is missing, raises TracekitError TK501, which names the Debian package.
    """
    path = shutil.which(name)
    if path is None:
        raise TracekitError(
            "TK501",
            f"{name} is not installed",
            at="PATH",
            help=f"on Debian or Ubuntu: apt-get install {package}",
        )
    return path


class Cluster(ABC):
    """The nodes n1, n2, ... of one system, for ``tracekit record FILE.py --start N``.

    A subclass defines `command`.

    It also works as a context manager: all nodes are ready when the block starts, and are removed
    when it ends.

    Attributes
    ----------
    nodes: the names of the nodes.
    traces: a glob for the traces that each node must write in its folder. They are kept, and
        analyzed with the history. By default, these are any ``*.jsonl`` files from a `Recorder`.
    kill_signal: the name of the signal that kills a node.
    refuses_root: whether to run the nodes as the user nobody if tracekit runs as root.

    Raises
    ------
    TracekitError: TK500 without Unix, TK501 if the server is not installed, TK502 if one stops by
        itself, TK503 if they do not become ready, TK507 if one listens beyond loopback.
    """

    traces: str | None = None
    kill_signal = "SIGKILL"
    refuses_root = False

    def __init__(self, size: int) -> None:
        require_unix()
        self.nodes = [f"n{number}" for number in range(1, size + 1)]
        self._paused: set[str] = set()

    # What a system defines

    @abstractmethod
    def command(self, node: str) -> Sequence[object]:
        """Returns the command that runs a node in the foreground, as a list.

        It runs in ``folder / node``.
        """

    def is_ready(self, node: str) -> bool:
        """Tells whether a node serves clients.

        An exception means no. By default, its `port` must be open.
        """
        socket.create_connection((LOOPBACK, self.port(node)), 2).close()
        return True

    def is_leader(self, node: str) -> bool:
        """Tells whether a node leads, so that faults can target it.

        An exception means no. By default, any may.
        """
        return True

    def prepare(self) -> None:
        """Runs before the nodes first start. Override it to create their files."""
        return

    def set_up(self) -> None:
        """Runs when the nodes are first ready.

        Override it to create a table, or to `start` more processes.
        """
        return

    def endpoint(self, node: str) -> str:
        """Returns the string that a node's clients are given. By default, it is the `address`."""
        return self.address(node)

    def fail_over(self, lost: str) -> str | None:
        """If the lost node was the leader, promotes another and returns it.

        This is for systems without elections.
        """
        return None

    def rejoin(self, node: str) -> None:
        """For systems without elections: makes a recovered node follow the leader."""
        return

    # Addresses and files

    def port(self, node: str, use: str = "client") -> int:
        """Returns a free port for a node to listen on.

        The same arguments always give the same port.
        """
        return self._host.reserve_port(node, use)

    def address(self, node: str, use: str = "client") -> str:
        """Returns the same as ``127.0.0.1:PORT``."""
        return f"{LOOPBACK}:{self.port(node, use)}"

    def proxy(
        self,
        target: str,
        use: str = "peer",
        *,
        source: str | None = None,
        rewrite: Callable[[bytes], bytes] = bytes,
    ) -> str:
        """Returns the address at which other nodes should reach ``port(target, use)``.

        Faults can cut off the nodes that use it.

        Parameters
        ----------
        source: the only node that will use this address. Give it unless all nodes need the same
            address. Without it, tracekit looks up which process has connected, and a fault also
            holds back the connections that close too soon for that.
        rewrite: changes each chunk on its way to the target, for protocols that would reveal a
            direct address.
        """
        port = self._host.reserve_port(target, use, source or "anyone")
        self._host.network.listen(Link(source, target, self.port(target, use), rewrite), port)
        return f"{LOOPBACK}:{port}"

    @property
    def folder(self) -> Path:
        """A temporary folder, with a folder for each node."""
        return self._host.folder

    def log(self, node: str) -> Path:
        """Returns the file with everything that a node has printed, across restarts."""
        return self._host.log(node)

    def others(self, *nodes: str) -> list[str]:
        """Returns all nodes except these."""
        return [node for node in self.nodes if node not in nodes]

    # Processes

    def __enter__(self) -> Self:
        with ExitStack() as on_error:
            with uninterrupted():
                self._host = Host(refuses_root=self.refuses_root, kill_signal=self.kill_signal)
                on_error.callback(self._host.close)
            for node in self.nodes:
                self._host.make_folder(node)
            self.prepare()
            for node in self.nodes:
                self.start(node)
            self.wait_until_ready()
            self.set_up()
            self.wait_until_ready()
            on_error.pop_all()
        return self

    def __exit__(self, *error: object) -> None:
        self._host.close()

    def run(self, node: str, command: Sequence[object]) -> None:
        """Runs a program such as initdb in a node's folder, and waits.

        Raises TracekitError TK502 if it fails.
        """
        with ExitStack() as stack:
            with uninterrupted():
                process = self._host.spawn(node, command)
                stack.callback(process.stop)
            process.wait()
        if process.returncode:
            summary = f"{command[0]} failed with exit code {process.returncode}"
            raise TracekitError("TK502", summary, at=node, found=self._host.last_lines(node))

    def start(self, node: str) -> None:
        """Starts a node with its existing data, unless it is running.

        Faults spare a name that is not in `nodes`.
        """
        if node in self._host.processes:
            return
        self._host.make_folder(node)
        command = self.command(node)
        with uninterrupted():  # Nothing would end a process that is not in `processes`.
            self._host.processes[node] = self._host.spawn(node, command)

    def kill(self, node: str) -> None:
        """Sends `kill_signal` if the node is running, and waits until it has exited."""
        self._host.kill(node)
        self._paused.discard(node)

    def pause(self, node: str) -> None:
        """Sends SIGSTOP to a node and its child processes."""
        self._paused.add(node)
        self._host.processes[node].pause()

    def resume(self, node: str) -> None:
        """Sends SIGCONT to a node and its child processes."""
        self._host.processes[node].resume()
        self._paused.discard(node)

    # Waiting

    def wait_for[T](
        self, what: str, condition: Callable[[], T | None], *, seconds: float = WAIT_LIMIT_S
    ) -> T:
        """Polls until `condition` gives a true value, and returns it.

        An exception counts as false.
        """
        deadline = time.monotonic() + seconds
        next_inspection = time.monotonic() + INSPECTION_S
        while True:
            self._host.require_running()
            if time.monotonic() > next_inspection:
                self._host.require_loopback()
                next_inspection = time.monotonic() + INSPECTION_S
            value, problem = _attempt(condition)
            if value:
                return value
            if time.monotonic() > deadline:
                states = map(self._describe_state, self._host.processes)
                raise TracekitError(
                    "TK503",
                    f"gave up waiting for {what} after {seconds:g} s",
                    found="\n".join([problem, *states]).strip(),
                    help=(
                        "check the servers' commands, and that the machine has free memory and "
                        "disk space"
                    ),
                )
            time.sleep(0.03)

    def wait_until_ready(self, *, seconds: float = WAIT_LIMIT_S) -> None:
        """Waits until all nodes and other started processes are ready."""
        names = dict.fromkeys([*self.nodes, *self._host.processes])
        self.wait_for(
            "all servers to be ready",
            lambda: not any(map(self._why_not_ready, names)),
            seconds=seconds,
        )
        self._host.require_loopback()

    def leader(self, *, prefer: str | None = None) -> str:
        """Waits for a node that reports being the leader, and returns it.

        The node `prefer` is asked first.
        """
        candidates = sorted(self.nodes, key=lambda node: node != prefer)
        return self.wait_for("a leader", lambda: next(filter(self._leads, candidates), None))

    def _is_running(self, node: str) -> bool:
        return node in self._host.processes and node not in self._paused

    def _leads(self, node: str) -> bool:
        leads, _ = _attempt(lambda: self._is_running(node) and self.is_leader(node))
        return bool(leads)

    def _describe_state(self, node: str) -> str:
        problem = self._why_not_ready(node)
        if not problem:
            return f"{node}: ready"
        *_, last_line = self._host.last_lines(node).splitlines()
        return f"{node}: {problem} (last line: {last_line})"

    def _why_not_ready(self, node: str) -> str:
        is_ready, problem = _attempt(lambda: self._is_running(node) and self.is_ready(node))
        if is_ready:
            return ""
        return problem or "not ready"


def host_of(cluster: Cluster) -> Host:
    """Gives the rest of this package a started cluster's non-public processes and network."""
    return cluster._host


def _attempt[T](ask: Callable[[], T]) -> tuple[T | None, str]:
    """Returns the result of a question to a server, or else a description of the error."""
    try:
        return ask(), ""
    except TracekitError, NameError, ImportError:  # Waiting cannot cure these.
        raise
    except Exception as error:
        return None, describe_error(error)
