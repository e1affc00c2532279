"""Runs one recording from start to finish, with its servers, clients and faults."""

import re
import socket
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import cache, partial
from typing import Any

from tracekit.base.redaction import redact_endpoint
from tracekit.base.threads import Task
from tracekit.base.words import count
from tracekit.errors import TracekitError
from tracekit.record.client_processes import start_clients
from tracekit.record.clients import Target, describe_error, require
from tracekit.record.cluster import Cluster, host_of
from tracekit.record.history import History, Session, name_endpoints
from tracekit.record.schedule import PAUSE_CLIENT
from tracekit.record.server_files import ServerFiles, require_traces
from tracekit.record.signals import uninterrupted
from tracekit.record.systems import System
from tracekit.record.transactions import name_accounts
from tracekit.record.trial import Load, Trial
from tracekit.record.user import explaining_errors

CLEAN_UP_S = 30.0
"""How long the servers get to delete the keys of a recording."""


@dataclass(frozen=True)
class Plan:
    """What to record: either running servers (`endpoints`), or a number of new ones (`start`)."""

    system: System
    load: Load
    endpoints: Sequence[str] = ()
    start: int | None = None
    options: Mapping[str, str] = field(default_factory=dict)


def record(
    plan: Plan, history: History, say: Callable[[str], None], files: ServerFiles | None = None
) -> None:
    """Carries out a plan.

    However it ends, `history` keeps what happened and no server or key is left behind.

    Raises
    ------
    TracekitError: as `Cluster` does; TK504 if no endpoint can be reached; TK505 if a user's cluster
        class fails.
    """
    require(plan.system.library)
    with ExitStack() as stack:
        stack.callback(socket.setdefaulttimeout, socket.getdefaulttimeout())
        socket.setdefaulttimeout(plan.load.timeout)  # for a user's client that sets none
        if plan.start and plan.system.cluster:
            say(f"starting {count(plan.start, f'{plan.system.name} server')}")
            stack.enter_context(explaining_errors(plan.system.cluster))
            cluster = stack.enter_context(plan.system.cluster(plan.start))
            if files:
                stack.callback(files.keep, cluster)
            history.name_server = name_nodes(cluster)
            targets = _make_targets(plan, [cluster.endpoint(node) for node in cluster.nodes])
            _run_trial(plan, targets, history, say, cluster)
            require_traces(cluster)
        else:
            targets = _make_targets(plan, plan.endpoints)
            if _can_clean_up(plan.system, targets):
                stack.callback(_clean_up, plan, targets, history, say)
                say(f"using the keys {history.prefix}*; they are deleted at the end")
            else:
                say(
                    f"the keys {history.prefix}* will remain on the servers, because the client "
                    "has no clean_up(keys)"
                )
            _run_trial(plan, targets, history, say, None)


def _make_targets(plan: Plan, endpoints: Sequence[str]) -> list[Target]:
    return [Target(endpoint, plan.load.timeout, plan.options, endpoints) for endpoint in endpoints]


def _run_trial(
    plan: Plan,
    targets: Sequence[Target],
    history: History,
    say: Callable[[str], None],
    cluster: Cluster | None,
) -> None:
    readers = sessions(plan.system, targets, history, len(targets), "r")
    with ExitStack() as stack:
        # A late read would see the cleanup, and take it for a lost write.
        stack.callback(history.close)
        processes = {}
        if PAUSE_CLIENT in plan.load.faults:
            assigned = _assign(targets, plan.load.clients, "c")
            remote = stack.enter_context(start_clients(plan.system.connect, assigned))
            clients = [
                Session(name, history, remote[name], target.endpoint)
                for name, target in assigned.items()
            ]
            processes = {name: client.process for name, client in remote.items()}
        else:
            clients = sessions(plan.system, targets, history, plan.load.clients)
        if cluster:
            host_of(cluster).clients += processes.values()
        Trial(
            load=plan.load,
            history=history,
            say=say,
            clients=clients,
            readers=readers,
            cluster=cluster,
            client_processes=processes,
        ).run()


def _assign(targets: Sequence[Target], number: int, letter: str) -> dict[str, Target]:
    return {f"{letter}{index + 1}": targets[index % len(targets)] for index in range(number)}


def sessions(
    system: System, targets: Sequence[Target], history: History, number: int, letter: str = "c"
) -> list[Session]:
    """Assigns c1, c2, ... to the targets round-robin.

    Each sticks to its server, to observe it under faults.
    """
    return [
        Session(name, history, partial(system.connect, target), target.endpoint)
        for name, target in _assign(targets, number, letter).items()
    ]


def name_nodes(cluster: Cluster) -> Callable[[str], str]:
    """Returns a function that names the process behind an address or an endpoint."""
    by_port = host_of(cluster).nodes_by_port()
    name_endpoint = name_endpoints()

    @cache
    def name(address: str) -> str:
        ports = map(int, re.findall(r"\b[0-9]{4,5}\b", address))
        names = {by_port[port] for port in ports if port in by_port}
        if len(names) != 1:
            names = {node for node in cluster.nodes if cluster.endpoint(node) == address} or {
                address
            }
        return name_endpoint(names.pop()) if len(names) == 1 else "the cluster"

    return name


@contextmanager
def _connected(system: System, target: Target) -> Iterator[Any]:
    client = system.connect(target)
    try:
        yield client
    finally:
        with suppress(Exception):
            client.close()


def _clean_up(
    plan: Plan, targets: Sequence[Target], history: History, say: Callable[[str], None]
) -> None:
    """Deletes the recording's keys through every endpoint, as servers need not share their data."""
    if plan.load.workload.model == "bank":
        keys = name_accounts(plan.load.keys)
    else:
        keys = sorted(history.keys)

    def delete(target: Target) -> str | None:
        try:
            with _connected(
                plan.system, replace(target, timeout=max(target.timeout, CLEAN_UP_S / 6))
            ) as client:
                client.clean_up([history.prefix + key for key in keys])
        except Exception as error:
            return describe_error(error, target.endpoint)
        return None

    with uninterrupted():
        deadline = time.monotonic() + CLEAN_UP_S
        for target, task in [(target, Task(partial(delete, target))) for target in targets]:
            if task.wait(max(deadline - time.monotonic(), 0)):
                problem = task.result()
            else:
                problem = "timed out"
            if problem:
                say(
                    f"the keys {history.prefix}* may remain on "
                    f"{redact_endpoint(target.endpoint)}: {problem}"
                )


def _can_clean_up(system: System, targets: Sequence[Target]) -> bool:
    """Whether the clients can delete keys. Raises TracekitError TK504 if none can connect."""
    errors = []
    for target in targets:
        try:
            with _connected(system, target) as client:
                return hasattr(client, "clean_up")
        except Exception as error:
            errors.append(
                f"{redact_endpoint(target.endpoint)}: {describe_error(error, target.endpoint)}"
            )
    raise TracekitError(
        "TK504",
        "no client could connect",
        at="--endpoints",
        found="\n".join(errors),
        help="check the addresses"
        + (", or let tracekit start servers: --start 3" if system.cluster else ""),
    )
