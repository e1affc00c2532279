"""The formats of ``--format`` other than text, by name."""

import json
from collections.abc import Callable, Mapping

from tracekit.base.words import as_json
from tracekit.report.ci import github, gitlab, junit, sarif
from tracekit.report.ci.outcome import Outcome


def json_lines(outcome: Outcome) -> str:
    """A line for each run and each unreadable file: what ``json`` gives for it alone."""
    parts = [Outcome([run], {}) for run in outcome.runs]
    parts += [Outcome([], {path: error}) for path, error in outcome.errors.items()]
    return "\n".join(json.dumps(part.to_json()) for part in parts)


RENDERERS: Mapping[str, Callable[[Outcome], str]] = {
    "json": lambda outcome: as_json(outcome.to_json()),
    "jsonl": json_lines,
    "junit": junit.render,
    "sarif": sarif.render,
    "github": github.render,
    "gitlab": gitlab.render,
}
