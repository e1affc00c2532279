"""Identifies what is being followed.

A checkpoint is resumed only with the same logs and settings.
"""

import hashlib
import json
import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from tracekit.analysis.follow import checkpoint_1
from tracekit.inputs.config import Config
from tracekit.inputs.settings import Settings

SCHEMA = "tracekit.state/2"

Task = Mapping[str, Mapping[str, Any]]
"""For each format that can be read, what the first line of a checkpoint must say about the logs and
the settings."""


def describe_task(names: Sequence[str], config: Config, horizon: int) -> Task:
    """Returns what must be the same in order to resume."""
    logs = list(map(os.path.abspath, names))
    settings = [config.settings(*names), *map(config.settings, names)]
    files = _read_files(settings)
    hashes = {name: hashlib.sha256(contents).hexdigest() for name, contents in files.items()}

    def describe(some: Iterable[Settings]) -> dict[str, Any]:
        changed = list(map(_without_defaults, some))
        described = {"settings": changed, "horizon": horizon, "files": hashes}
        text = json.dumps(described, sort_keys=True, default=str)
        digest = hashlib.sha256(text.encode()).hexdigest()
        return {"schema": SCHEMA, "logs": logs, "settings": digest}

    return {
        SCHEMA: describe(settings),
        "when --skew 0 was the default": describe(
            replace(one, skew=one.skew or None) for one in settings
        ),
        checkpoint_1.SCHEMA: checkpoint_1.describe_task(logs, settings, horizon, files.values()),
    }


def _read_files(settings: Sequence[Settings]) -> dict[str, bytes]:
    """Returns the mappings, monitors and models that the settings name, sorted by name."""
    contents = {}
    for name in sorted({name for one in settings for name in one.files}):
        with suppress(OSError):  # It may be the name of a format.
            contents[name] = Path(name).read_bytes()
    return contents


def _without_defaults(settings: Settings) -> dict[str, Any]:
    """Returns the settings that the user has changed.

    A new option therefore does not change the digest.
    """
    defaults = Settings()
    values = settings.as_written()
    return {name: value for name, value in values.items() if value != getattr(defaults, name)}


def default_path(task: Task) -> Path:
    """Returns a file among the user's own state, with a name of its own for each task.

    A checkpoint that an earlier version has left under another name stays there.
    """
    home = os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state")  # noqa: PTH111 (it never raises)
    paths = {}
    for schema, head in task.items():
        digest = hashlib.sha256(json.dumps(head).encode()).hexdigest()
        paths[schema] = Path(home, "tracekit", f"follow-{digest[:16]}")
    return next(filter(os.path.exists, paths.values()), paths[SCHEMA])
