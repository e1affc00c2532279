"""Loads a user's own client: ``tracekit record file.py:NAME``."""

from __future__ import annotations

from pathlib import Path

from tracekit.base.usercode import LoadError, load_file, split_name
from tracekit.base.words import listed
from tracekit.errors import TracekitError
from tracekit.record.clients import describe_error
from tracekit.record.systems import System
from tracekit.record.workloads import WORKLOADS


def load(text: str) -> System:
    """Builds a system whose clients are ``NAME(endpoint)``, with the workloads that the class has methods for.

    The file is executed like any Python program.

    Raises
    ------
    TracekitError: TK505 if the file cannot be run, has no such class, or the class fits no workload.
    """
    file, name = split_name(text)
    try:
        defined = load_file(file)
    except OSError as error:
        raise _unusable(text, describe_error(error)) from None
    except LoadError as failure:
        raise _unusable(text, describe_error(failure.error)) from None
    client = defined.get(name)
    if not isinstance(client, type):
        classes = [n for n, c in defined.items() if isinstance(c, type) and c.__module__ == defined["__name__"]]
        problem = f"the file has no class {name}" if name else "no class name was given"
        raise _unusable(text, problem, listed([f"{file}:{one}" for one in classes or ["NAME"]], "or"))
    workloads = {n: w for n, w in WORKLOADS.items() if all(hasattr(client, method) for method in w.methods)}
    if not workloads:
        needs = "\n".join(f"{listed(w.methods)} for --workload {n}" for n, w in WORKLOADS.items())
        raise _unusable(text, f"{name} does not have all the methods of any workload", needs)
    summary = "Run a workload with your own client."
    return System(Path(file).stem, summary, lambda target: client(target.endpoint), workloads=workloads)


def _unusable(text: str, found: str, want: str | None = None) -> TracekitError:
    return TracekitError(
        "TK505", "cannot use the client", at=text, found=found, want=want, help="tracekit explain TK505"
    )
