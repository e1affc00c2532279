"""Loads a user's own client and cluster.

The command is ``tracekit record file.py`` or ``tracekit record file.py:NAME``.
"""

import inspect
import traceback
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tracekit.base.usercode import LoadError, load_file, split_name
from tracekit.base.words import listed
from tracekit.errors import TracekitError
from tracekit.record.clients import Target, describe_error
from tracekit.record.cluster import Cluster
from tracekit.record.systems import System
from tracekit.record.transactions import WORKLOADS as TRANSACTIONS
from tracekit.record.workloads import WORKLOADS, Workload

ALL_WORKLOADS = WORKLOADS | TRANSACTIONS
_ADVICE = "tracekit explain TK505"


@dataclass(frozen=True)
class _Connect:
    """Creates clients. Another process gets its own by loading the file again."""

    text: str
    client: type

    def __call__(self, target: Target) -> Any:
        return self.client(target.endpoint)

    def __reduce__(self) -> tuple[Any, ...]:
        return _load_connect, (self.text,)


def _load_connect(text: str) -> Any:
    return load(text).connect


def load(text: str) -> System:
    """Builds a system whose clients are ``NAME(endpoint)``.

    It has the workloads that the class has methods for.

    The file is executed like any Python program. NAME may be left out if the file has only one
    client.

    Raises
    ------
    TracekitError: TK505 if the file cannot be run, or it is unclear which of its classes to use.
    """
    file, _ = split_name(text)
    try:
        defined = load_file(file)
    except OSError as error:
        raise _unusable(text, describe_error(error)) from None
    except LoadError as failure:
        raise _unusable(text, describe_error(failure.error)) from None
    client = _choose_client(text, defined)
    return System(
        Path(file).stem,
        "Run a workload with your own client.",
        _Connect(text, client),
        _choose_cluster(text, defined, client),
        workloads=_workloads_of(client),
    )


@contextmanager
def explaining_errors(cluster: Any) -> Iterator[None]:
    """Turns an exception in a user's cluster method into TracekitError TK505, with the line."""
    try:
        yield
    except TracekitError:
        raise
    except Exception as error:
        if not _is_cluster(cluster) or cluster.__module__.startswith("tracekit."):
            raise
        place = cluster.__name__
        for frame, line in traceback.walk_tb(error.__traceback__):
            if frame.f_globals.get("__name__") == cluster.__module__:
                place = f"{frame.f_code.co_filename}:{line}"
        found = describe_error(error)
        raise TracekitError(
            "TK505", "cannot run the cluster", at=place, found=found, help=_ADVICE
        ) from None


def _workloads_of(client: type) -> dict[str, Workload]:
    return {
        name: workload
        for name, workload in ALL_WORKLOADS.items()
        if all(hasattr(client, method) for method in workload.methods)
    }


def _own_classes(defined: Mapping[str, Any]) -> dict[str, type]:
    """Leaves out the classes that the file has imported."""
    classes = {name: value for name, value in defined.items() if isinstance(value, type)}
    return {
        name: value for name, value in classes.items() if value.__module__ == defined["__name__"]
    }


def _choose_client(text: str, defined: Mapping[str, Any]) -> type:
    file, name = split_name(text)
    classes = {label: one for label, one in _own_classes(defined).items() if not _is_cluster(one)}
    candidates = [label for label, one in classes.items() if _workloads_of(one)] or list(classes)
    if not name and len(candidates) == 1:
        name = candidates[0]

    client = defined.get(name)
    if not isinstance(client, type):
        if name:
            problem = f"the file has no class {name}"
        else:
            problem = f"the file has {len(candidates) or 'no'} client classes"
        raise _unusable(
            text, problem, listed([f"{file}:{one}" for one in candidates or ["NAME"]], "or")
        )
    if not _workloads_of(client):
        needs = [
            f"{listed(workload.methods)} for --workload {label}"
            for label, workload in ALL_WORKLOADS.items()
        ]
        raise _unusable(
            text, f"{name} does not have all the methods of any workload", "\n".join(needs)
        )
    return client


def _choose_cluster(text: str, defined: Mapping[str, Any], client: type) -> type[Cluster] | None:
    named = getattr(client, "cluster", None)
    clusters: list[Any] = [named]
    if not _is_cluster(named):
        clusters = list(filter(_is_cluster, _own_classes(defined).values()))
    complete: list[type[Cluster]] = [one for one in clusters if not inspect.isabstract(one)]
    if clusters and not complete:
        raise _unusable(text, f"{clusters[0].__name__} has no method command(self, node)")
    if len(complete) > 1:
        example = f"cluster = {complete[0].__name__} in the class {client.__name__}"
        raise _unusable(text, f"the file has {len(complete)} cluster classes", example)
    return complete[0] if complete else None


def _is_cluster(value: object) -> bool:
    return isinstance(value, type) and issubclass(value, Cluster)


def _unusable(text: str, found: str, want: str | None = None) -> TracekitError:
    return TracekitError(
        "TK505", "cannot use the client", at=text, found=found, want=want, help=_ADVICE
    )
