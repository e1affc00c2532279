"""The names by which a saved checkpoint refers to classes and splitters.

They never change, wherever the code moves.

tests/released/test_state_format.py fails if a class that can be stored is missing here, or if its
fields change.
"""

from collections.abc import Mapping
from typing import Any

from tracekit.analysis.follow import checkpoint_1
from tracekit.analysis.follow.backlog import Past
from tracekit.analysis.follow.checker import CheckerState
from tracekit.analysis.follow.checkpoint_log import StoredLog
from tracekit.analysis.follow.groups import Collected
from tracekit.analysis.follow.keyed_windows import WindowsByKey
from tracekit.analysis.parts.merging import Merged
from tracekit.analysis.parts.scratch import StoredChunk
from tracekit.analysis.parts.splitter import Splitter
from tracekit.analysis.parts.splitters import all_splitters
from tracekit.analysis.parts.stats import ChunkStats, ChunkSummary
from tracekit.analysis.parts.traffic import SentIds
from tracekit.analysis.parts.windows import Windows
from tracekit.base.statements import Assumed, Key, Link, Why
from tracekit.history.models.choice import Chosen
from tracekit.results import Cause, CheckResult, Edge, Verdict, Violation, WitnessEvent
from tracekit.trace.provenance.accounts import Account, Shape, TemplateUse
from tracekit.trace.provenance.guesses import Alternative
from tracekit.trace.provenance.proposals import Proposal, RowKind
from tracekit.trace.run import Run
from tracekit.trace.trace import SetAside, SetAsides

CLASSES: Mapping[str, type[Any]] = {
    "account": Account,
    "alternative": Alternative,
    "assumed": Assumed,
    "key": Key,
    "block": StoredChunk,
    "cause": Cause,
    "census": ChunkStats,
    "check-result": CheckResult,
    "chosen": Chosen,
    "collected": Collected,
    "edge": Edge,
    "link": Link,
    "log": StoredLog,
    "merged": Merged,
    "past": Past,
    "piece": ChunkSummary,
    "progress": CheckerState,
    "proposal": Proposal,
    "row-kind": RowKind,
    "run": Run,
    "sent-ids": SentIds,
    "set-aside": SetAside,
    "set-asides": SetAsides,
    "shape": Shape,
    "template-use": TemplateUse,
    "verdict": Verdict,
    "violation": Violation,
    "why": Why,
    "windows": Windows,
    "windows-by-key": WindowsByKey,
    "witness-event": WitnessEvent,
}
FIELD_NAMES: Mapping[type[Any], Mapping[str, str]] = {
    ChunkSummary: {"stats": "census"},
    Collected: {"splitter": "cut", "chunks": "pieces"},
    Past: {"stats": "census"},
    StoredLog: {"chunks": "pieces"},
    Windows: {"splitter": "cut"},
    WindowsByKey: {"splitter": "cut", "idle": "shelf"},
}
"""The stored names of the fields that have another name in the code."""
UNLISTED = "unlisted"
"""The name of any other class, such as a plugin's. Following goes on, but the checkpoint cannot be
loaded."""

_NAMES = {kind: name for name, kind in CLASSES.items()}


def name_of_class(kind: type[Any]) -> str:
    """Returns the name under which a dataclass or an enumeration is stored."""
    return _NAMES.get(kind, UNLISTED)


def class_named(name: str) -> type[Any]:
    """Returns the class with this name in either format. Raises KeyError if there is none."""
    return CLASSES[checkpoint_1.CLASS_NAMES.get(name, name)]


def name_of_splitter(splitter: Splitter) -> str:
    """Returns the name under which a splitter is stored.

    It has the words that JSON results use for the splitter.
    """
    return f"{splitter.name}: {', '.join(splitter.checks)}"


def splitter_named(name: str) -> Splitter:
    """Returns the splitter with this name. Raises KeyError if there is none."""
    return {name_of_splitter(splitter): splitter for splitter in all_splitters()}[name]
