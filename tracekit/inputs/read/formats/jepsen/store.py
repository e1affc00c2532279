"""What a test of Jepsen or Maelstrom recorded about itself.

That is its workload, and the consistency models that it asked for.

Jepsen prints the command line and the test's map at the start of ``jepsen.log``. A store's folders
are named ``store/TEST/TIME/``, and Maelstrom names a test after its workload.
"""

import re
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from tracekit.base.statements import Assumed, Statement
from tracekit.errors import TracekitError
from tracekit.history.level_names import own_name
from tracekit.history.models.choice import parse_model
from tracekit.history.models.jepsen import workload_named
from tracekit.history.operations import operations_of
from tracekit.history.restating import restate_workload
from tracekit.inputs.open.text import head_of
from tracekit.inputs.read.formats.jepsen.beginning import (
    Start,
    step_names,
    with_beginning,
    with_fresh_keys,
)
from tracekit.trace.provenance.marks import AVAILABILITY
from tracekit.trace.trace import Trace

LOG = "jepsen.log"
MODELS = {
    "txn-list-append": "list-append", "list-append": "list-append", "append": "list-append",
    "txn-rw-register": "rw-register", "rw-register": "rw-register", "wr": "rw-register",
    "g-set": "set-full", "set": "set-full", "queue": "total-queue", "g-counter": "counter", "pn-counter": "counter",
}  # fmt: skip
"""The models of the workloads whose names differ from ours. The calls of the other workloads show
their models."""
CONVERGING = ("broadcast", "g-counter", "pn-counter")
"""Maelstrom judges only the final reads of these workloads."""
AT_LEAST = {
    "read-committed": (
        "cursor-stability monotonic-atomic-view monotonic-view monotonic-snapshot-read "
        "consistent-view forward-consistent-view update-serializable strong-read-committed"
    ),
    "read-atomic": "update-atomic prefix parallel-snapshot-isolation",
    "read-uncommitted": "strong-session-read-uncommitted strong-read-uncommitted",
}
"""Elle's models that no check decides, by a level that they imply. They can be violated, but never
hold."""
_TIME = re.compile(r"\d{8}T\d{6}")


def with_test(
    trace: Trace, path: Path, log: bytes | None = None, start: Start = Start.UNKNOWN
) -> Trace:
    """Declares the model and the claims that the test recorded.

    log: the start of the test's log, if the history itself was read from it. start: see `Start`.
    """
    name = path.name
    folder = path.absolute().parent
    stored = name.startswith("history.")
    if beside := log_beside(path):
        name = LOG
        log = head_of(beside)
    test = (log or b"").decode("utf-8", "replace")
    workloads = _option(test, "workload", "-w") or _option(test, "name")
    if not workloads and stored and _TIME.match(folder.name):
        name = "the name of the store's folder"
        workloads = [folder.parent.name]
    trace = _with_availability(trace, test)
    if trace.run.claims is not None or "f" not in trace:
        return trace

    workload = workloads[0] if workloads else ""
    model = _model(trace, workload)
    claims = None
    levels = []
    if "txn" in trace and not workload_named(model or ""):
        levels = _option(test, "consistency-models") or _option(test, "expected-consistency-model")
        claims = _claims(levels)
        model = _with_options(trace, model, test, levels)
    elif workload in CONVERGING:
        claims = ("consistency.durability",)
    if not workloads or start is Start.CITED:
        trace = with_beginning(trace, start)
    elif not model and not claims and start is not Start.EARLIER:
        trace = with_fresh_keys(trace, workload)
    if not model and not claims:
        return trace

    recorded = ", ".join(filter(None, [workload, *levels, model if "=" in (model or "") else ""]))
    note = Statement(Assumed.MODEL, f"Jepsen test: {recorded} (from {name})")
    return replace(
        trace,
        run=replace(trace.run.inferring(model), claims=claims),
        inferred=(*trace.inferred, note),
    )


def _with_availability(trace: Trace, test: str) -> Trace:
    """Keeps Maelstrom's target, which is ``total`` or the share of calls that must succeed."""
    target = "".join(_option(test, "availability")).replace("total", "1")
    if not re.fullmatch(r"[01]|[01]?\.\d+", target):
        return trace
    return replace(trace, run=trace.run.with_mark(AVAILABILITY, float(target)))


def log_beside(history: Path) -> Path | None:
    """Returns the log of the test whose store holds a history."""
    if not history.name.startswith("history."):
        return None
    folder = history.absolute().parent
    return next((log for log in (folder / LOG, folder / f"{LOG}.gz") if log.is_file()), None)


def _option(test: str, name: str, short: str = "") -> list[str]:
    """Returns the names that the test's map gives for an option.

    If it gives none, it returns those on the test's command line.
    """
    if not test:
        return []
    in_map = rf"^ ?[ {{]:{re.escape(name)}\s+(?:#?[\[({{]([^\])}}]*)|(\S+))"
    flags = "|".join(filter(None, (f"--{re.escape(name)}", short)))
    for pattern in (in_map, rf"^lein run .*? (?:{flags})[ =](\S+)"):
        for match in re.finditer(pattern, test, re.MULTILINE):
            value = match[match.lastindex or 0]
            # the results have a key :workload too
            if ":valid?" not in value and not value.startswith("nil"):
                return re.findall(r"[\w.+-]+", value)
    return []


def _model(trace: Trace, workload: str) -> str | None:
    """Returns the model of a workload if the calls fit it.

    Test suites use the same names for different workloads.
    """
    model = MODELS.get(workload, workload if workload_named(workload) else None)
    if model is None:
        return None
    known = workload_named(model) or parse_model(model).model
    calls = operations_of(trace).functions
    if not known.functions:
        return model if "txn" in trace and _appends(trace) == (model == "list-append") else None
    if model == "total-queue" and "drain" not in calls:
        return None
    with suppress(TracekitError):
        restate_workload(trace, model)
        return model if ("txn" in trace and model == "long-fork") or known.knows(calls) else None
    return None


def _appends(trace: Trace) -> bool:
    return "append" in step_names(trace)


def _with_options(trace: Trace, model: str | None, test: str, levels: list[str]) -> str | None:
    """Adds what Elle was told about single keys, and its own meaning of the weak levels."""
    assumed = [
        keys
        for keys in ("linearizable", "sequential")
        if _option(test, f"{keys}-keys?") == ["true"]
    ]
    options = [f"keys={keys}" for keys in assumed[:1] if model != "list-append"]
    if {"isolation.read-committed", "isolation.read-atomic"} & set(_claims(levels) or ()):
        options.append(
            "levels=elle-session" if "strong-session-read-committed" in levels else "levels=elle"
        )
    if options:
        return (
            f"{model or ('list-append' if _appends(trace) else 'rw-register')}:{','.join(options)}"
        )
    return model


def _claims(levels: list[str]) -> tuple[str, ...] | None:
    implied = [weaker for weaker, models in AT_LEAST.items() if set(levels) & set(models.split())]
    return (
        tuple(dict.fromkeys(f"isolation.{own_name(level)}" for level in (*levels, *implied)))
        or None
    )
