"""The command line in this process, and servers that may not be installed."""

import os
import shutil
from pathlib import Path
from typing import Any

import pytest

from tracekit.cli.main import main
from tracekit.errors import TracekitError
from tracekit.record.cluster import program
from tracekit.record.databases.postgres import programs
from tracekit.record.demos import pysyncobj
from tracekit.record.systems.zookeeper import classpath
from tracekit.trace.parquet import to_table
from tracekit.trace.trace import Trace

ROOT = Path(__file__).parents[2]
INSTALLED = {
    "mariadb": lambda: (
        daemon("mariadbd", "mariadb-server"),
        program("mariadb-install-db", "mariadb-server"),
    ),
    "mysql": lambda: (
        os.environ.get("TRACEKIT_MYSQLD") or pytest.skip("set TRACEKIT_MYSQLD to MySQL's mysqld")
    ),
    "pgbouncer": lambda: daemon("pgbouncer", "pgbouncer"),
    "etcd": lambda: program("etcd", "etcd-server"),
    "postgres": programs,
    "redis": lambda: program("redis-server", "redis-server"),
    "zookeeper": lambda: (program("java", "zookeeper"), classpath()),
    "pysyncobj": lambda: [
        pysyncobj.release(version, print) for version in (pysyncobj.BROKEN, pysyncobj.FIXED)
    ],
}


def daemon(name: str, package: str) -> str:
    """Debian puts some servers where only root's PATH finds them."""
    return shutil.which(name, path="/usr/sbin") or program(name, package)


def require(system: str) -> None:
    try:
        INSTALLED[system]()
    except TracekitError as error:
        pytest.skip(f"{error.summary}; {error.help}")


def tracekit(*arguments: object) -> Any:
    with pytest.raises(SystemExit) as end:
        main([str(argument) for argument in arguments])
    return end.value.code


def events(trace: Trace) -> list[dict[str, Any]]:
    return to_table(trace).to_pylist()


def processes_in(folder: Path) -> list[Path]:
    """The entries of /proc whose working directory is in the folder."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            found += [process] * (process / "cwd").readlink().is_relative_to(folder)
        except OSError:
            continue
    return found
