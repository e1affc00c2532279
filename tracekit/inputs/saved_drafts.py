"""Chooses the mapping that ``convert --infer`` prints."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.logs import draft_for
from tracekit.inputs.unknown_logs import Survey

REVIEW = "this mapping is a guess. Review it before you rely on a verdict."
COMPLETE = (
    "tracekit cannot tell what these lines mean. Give a verb to those that matter, and pass the file with --from."
)


def write_mapping(files: Mapping[str, Path]) -> tuple[str, str]:
    """Returns a mapping, and what to do with it. Text without a useful draft gets a list of its shapes."""
    try:
        draft = draft_for(files)
    except TracekitError as error:
        if error.kind is ErrorKind.UNKNOWN_FORMAT and (table := _list_shapes(files)):
            return table, COMPLETE
        raise
    if not draft.checkable and draft.mapping.layout.kind == "text" and (table := _list_shapes(files)):
        return table, COMPLETE
    return draft.text, REVIEW


def _list_shapes(files: Mapping[str, Path]) -> str:
    survey = Survey(list(files.values()))
    return survey.as_table() if survey.shapes else ""
