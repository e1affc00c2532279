"""A single PostgreSQL server with a fresh data folder.

It is killed with SIGQUIT, because its backends are not tracekit's children and only the postmaster
may end them. Under root it runs as ``nobody``, because the user ``postgres`` could write to a real
installation.
"""

import secrets
import shutil
from pathlib import Path

from tracekit.base.proxy import LOOPBACK
from tracekit.record.cluster import Cluster, host_of, program

DEBIAN = Path("/usr/lib/postgresql")
SETTINGS = {
    "listen_addresses": LOOPBACK,
    "unix_socket_directories": "",
    # in the data folder, so that a crash leaves nothing in /dev/shm
    "dynamic_shared_memory_type": "mmap",
    # the workloads deadlock often, and the default would cost a second each time
    "deadlock_timeout": "20ms",
    "fsync": "off",  # it only guards against a machine crash, which no fault here causes
    "log_min_messages": "fatal",  # do not log every aborted transaction
}


def programs() -> Path:
    """The folder of the server on the PATH, or else of Debian's newest.

    Raises TracekitError TK501.
    """
    installed = sorted(DEBIAN.glob("[1-9][0-9]/bin/postgres"))
    if installed and not shutil.which("postgres"):
        return installed[-1].parent
    return Path(program("postgres", "postgresql")).resolve().parent


class PostgresCluster(Cluster):
    """The server n1, with enough connections for the given number of clients."""

    refuses_root = True
    # Immediate shutdown: no checkpoint, so a restart recovers as from a crash. SIGKILL would orphan
    # the backends.
    kill_signal = "SIGQUIT"

    def __init__(self, clients: int) -> None:
        super().__init__(1)
        # a client may reconnect before its old backend is gone
        self._connections = 2 * clients + 10
        # a superuser can run programs, and every local user reaches loopback
        self._password = secrets.token_hex(16)

    @property
    def url(self) -> str:
        """The URL that clients connect to."""
        return (
            f"postgresql://tracekit:{self._password}@{self.endpoint('n1')}/postgres?sslmode=disable"
        )

    def prepare(self) -> None:
        (self.folder / "n1/password").write_text(self._password)
        (self.folder / "n1/password").chmod(0o644)  # only the server's user can enter the folder
        options = [
            "--username=tracekit",
            "--pwfile=password",
            "--auth=scram-sha-256",
            "--no-locale",
            "--no-sync",
        ]
        self.run("n1", [programs() / "initdb", *options, "--encoding=UTF8", "data"])

    def command(self, node: str) -> list[str]:
        settings = {
            **SETTINGS,
            "port": self.port(node, "client"),
            "max_connections": self._connections,
        }
        return [
            str(programs() / "postgres"),
            "-D",
            "data",
            *(f"--{name}={value}" for name, value in settings.items()),
        ]

    def is_ready(self, node: str) -> bool:
        # As in pg_ctl: the file's first line is the server's process id, and its last line is the
        # state.
        lines = (self.folder / node / "data/postmaster.pid").read_text().split()
        return lines[0] == str(host_of(self).processes[node].pid) and lines[-1] == "ready"
