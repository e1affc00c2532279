"""Decides what reads one log, from its content and from what the user has chosen."""

from pathlib import Path

from tracekit.inputs.recognize.binaries import refuse_known_binary
from tracekit.inputs.recognize.catalog import format_named
from tracekit.inputs.recognize.choice import NATIVE, ByDraft, ByFormat, Choice, WithMapping
from tracekit.inputs.recognize.detection import own_reader, recognise, unknown_format
from tracekit.inputs.recognize.drafting import draft_of
lazy from tracekit.inputs.read.language.mapping import MappingFile


def choose_reader(
    log: Path, head: bytes, choice: Choice | None, *, sample: Path | None = None
) -> Choice:
    """Decides what reads a log, whole or in pieces. Raises TracekitError TK2xx if nothing does.

    If the result is `ByDraft`, it has the log's draft.

    sample: the lines to draft a mapping from, if not the whole log.
    """
    if choice is None:
        if known := recognise(log, head):
            return ByFormat(known.name)
        raise unknown_format(log, head)
    if isinstance(choice, WithMapping):
        refuse_known_binary(log, head)
    if not isinstance(choice, ByDraft):
        return choice

    draft = choice.draft_for(log)
    if draft is None and (known := own_reader(log, head)):
        return ByFormat(known.name)
    if not head:
        raise unknown_format(log, head)
    refuse_known_binary(log, head)
    return ByDraft({log: draft or draft_of([sample or log], corrections=choice.corrections)})


def mapping_for(log: Path, choice: Choice | None) -> MappingFile | None:
    """Returns the user's mapping or the log's draft, if the choice has one."""
    if isinstance(choice, WithMapping):
        return choice.load()
    if isinstance(choice, ByDraft) and (draft := choice.draft_for(log)):
        return draft.mapping
    return None


def validate_choice(choice: Choice) -> None:
    """Raises TracekitError TK2xx unless a choice is a known format, a valid mapping or a draft."""
    if isinstance(choice, WithMapping):
        choice.load()
    elif choice != NATIVE and not isinstance(choice, ByDraft):
        format_named(choice.name)
