"""Your own rules and specifications.

Use them with ``tracekit analyze --monitor file.py``, or with ``analyze(run, monitors=[...])``.

A `rule` looks at events and yields what is `Broken`. A `Specification` says what a protocol may do,
and tracekit searches for a behavior that explains the run. docs/guides/monitors.md shows both.
"""

from tracekit.history.models import UNKNOWN
from tracekit.monitors.events import Event
from tracekit.monitors.rules import Broken, Rule, rule
from tracekit.monitors.specification import Specification, action, hidden, require

__all__ = [
    "UNKNOWN",
    "Broken",
    "Event",
    "Rule",
    "Specification",
    "action",
    "hidden",
    "require",
    "rule",
]
