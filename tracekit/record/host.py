"""What a cluster takes from this machine: a folder, ports, proxies and processes.

All of it is given back.
"""

import ipaddress
import os
import shutil
import socket
import stat
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

import psutil

from tracekit.base.processes import Child
from tracekit.base.proxy import LOOPBACK
from tracekit.errors import TracekitError
from tracekit.record.network import CLIENT, Network, Ports
from tracekit.record.signals import uninterrupted

NOBODY = 65534
"""The id of the user and group ``nobody``, which own no files."""

INHERITED = ("PATH", "HOME", "LD_LIBRARY_PATH", "PYTHONPATH", "LC_ALL", "LANG", "TZ")
"""The only environment variables that servers get. Others, like ETCD_WAL_DIR, could point at a real
installation."""


class Host:
    """Runs named processes, each in its own folder, until `close`.

    Attributes
    ----------
    processes: the running and paused ones, by name.
    clients: the processes of clients, if they do not run in this one.
    """

    def __init__(self, *, refuses_root: bool, kill_signal: str) -> None:
        self.processes: dict[str, Child] = {}
        self.clients: list[Child] = []
        self._kill_signal = kill_signal
        self._user = NOBODY if refuses_root and os.geteuid() == 0 else None
        self._ports: dict[tuple[str, ...], int] = {}
        self._resources = ExitStack()
        self.folder = self._make_root_folder()
        self.network = Network(self._list_callers)
        self._resources.callback(self.network.close)

    def close(self) -> None:
        """Kills all processes, and removes their files."""
        with uninterrupted(), self._resources:
            for name in self.processes:
                self._resources.callback(self.kill, name)

    # Ports

    def reserve_port(self, node: str, *purpose: str) -> int:
        """Returns a free port for reaching a node. The same arguments always give the same port."""
        name = (node, *purpose)
        if name not in self._ports:
            # On Linux a server can listen despite this socket, which keeps others off the port
            # while it is down.
            holder = self._resources.enter_context(socket.socket())
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            holder.bind((LOOPBACK, 0))
            self._ports[name] = holder.getsockname()[1]
            if sys.platform != "linux":
                holder.close()
        return self._ports[name]

    def nodes_by_port(self) -> dict[int, str]:
        """Returns the node to which each reserved port leads."""
        return {port: node for (node, *_), port in self._ports.items()}

    def require_loopback(self) -> None:
        """Raises TracekitError TK507 if other machines can connect to a process."""
        for name, process in self.processes.items():
            for one in process.sockets():
                if one.status == psutil.CONN_LISTEN and not _is_loopback(one.laddr.ip):
                    raise TracekitError(
                        "TK507",
                        "a server accepts connections from other machines, so it was stopped",
                        at=name,
                        found=f"it listens on {one.laddr.ip}, port {one.laddr.port}",
                        help=f"make its command bind only to {LOOPBACK}",
                    )

    def _list_callers(self) -> dict[Ports, str]:
        """Returns the process behind each open connection. One that is closed has none."""
        processes = [*self.processes.items(), *((CLIENT, client) for client in self.clients)]
        sockets = [(name, one) for name, process in processes for one in process.sockets()]
        sockets += [(CLIENT, one) for one in psutil.Process().net_connections("tcp")]
        return {(one.laddr.port, one.raddr.port): name for name, one in sockets if one.raddr}

    # Files

    def _make_root_folder(self) -> Path:
        parent = Path(tempfile.gettempdir()).resolve()
        if self._user and not all(
            folder.stat().st_mode & stat.S_IXOTH for folder in (parent, *parent.parents)
        ):
            parent = Path("/tmp")  # root's own temporary folder is closed to other users
        folder = Path(
            self._resources.enter_context(
                tempfile.TemporaryDirectory(prefix="tracekit-", dir=parent)
            )
        )
        if self._user:
            folder.chmod(0o711)
        return folder

    def make_folder(self, name: str) -> None:
        """Creates the folder of a process, if it has none yet."""
        (self.folder / name).mkdir(0o700, exist_ok=True)

    def log(self, name: str) -> Path:
        """Returns the file with everything that a process has printed, across restarts."""
        return self.folder / f"{name}.log"

    def last_lines(self, name: str) -> str:
        """Returns the end of `log`, for an error message."""
        lines = self.log(name).read_text(errors="replace").splitlines()[-8:]
        return "\n".join(line[:300] for line in lines) or "no output"

    # Processes

    def spawn(self, name: str, command: Sequence[object]) -> Child:
        """Starts a program in a named folder, which it hands over to the servers' user.

        The caller must stop it.
        """
        words = _resolve(name, command)
        if self._user:
            os.chown(self.folder / name, self._user, self._user)
        with self.log(name).open("ab") as log:
            return Child(
                words,
                env={
                    variable: os.environ[variable]
                    for variable in INHERITED
                    if variable in os.environ
                },
                kill_signal=self._kill_signal,
                user=self._user,
                group=self._user,
                extra_groups=[] if self._user else None,
                cwd=self.folder / name,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def kill(self, name: str) -> None:
        """Kills a process if it is running, and waits until it has exited."""
        if name in self.processes:
            self.processes[name].stop()
            del self.processes[name]

    def require_running(self) -> None:
        """Raises TracekitError TK502 if a process has exited by itself."""
        for name, process in self.processes.items():
            if process.poll() is not None:
                raise TracekitError(
                    "TK502",
                    f"a server exited unexpectedly with exit code {process.returncode}",
                    at=name,
                    found=self.last_lines(name),
                    help=(
                        "these are its last lines. If a fault came just before, it may be a bug in "
                        "the server. Otherwise, check that its command stays in the foreground and "
                        "names your files by absolute paths"
                    ),
                )


def _resolve(name: str, command: Sequence[object]) -> list[str]:
    """Returns the command with the full path of its program.

    The program may be given relative to the user's folder.
    """
    if not isinstance(command, list | tuple) or not command:
        example = '["my-server", "--port", self.port(node)]'
        raise TracekitError(
            "TK505", "a command must be a list", at=name, found=repr(command), want=example
        )
    program, *arguments = map(str, command)
    # Debian puts some servers there.
    path = shutil.which(program) or shutil.which(program, path="/usr/sbin")
    if path is None:
        advice = "install it, or give its path in the command"
        raise TracekitError(
            "TK501", f"{program} is not installed, or is not executable", at=name, help=advice
        )
    return [str(Path(path).absolute()), *arguments]


def _is_loopback(ip: str) -> bool:
    return ipaddress.ip_address(ip.removeprefix("::ffff:")).is_loopback
