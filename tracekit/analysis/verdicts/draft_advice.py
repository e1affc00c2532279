"""Says which of a draft's guesses a violation rests on."""

from collections.abc import Callable

from tracekit.analysis.verdicts.draft_suspicions import (
    drafts_of,
    guesses_from_table,
    list_labels,
    list_rows,
)
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.language.corrections import in_own_columns, spell_source
from tracekit.inputs.read.language.mapping import UNSAVED, MappingFile
from tracekit.inputs.read.language.message_templates import MEANING, apply_templates
from tracekit.results import Violation
from tracekit.trace.provenance.accounts import proposals_of
from tracekit.trace.trace import Trace

AS_RECORDED = {"argument": "value", "answer": "value", "outcome": "f"}
AS_RECORDED |= dict.fromkeys(("start", "end", "duration"), "time_ns")
"""By a key of [operation], a field that its events have."""
HOW_TO_CORRECT = "To correct it, edit the mapping that --accept saves, and pass it with --from."
OF_TEMPLATES = f"This rests on a guess of what these lines mean. {HOW_TO_CORRECT}"


def describe_guess(violation: Violation, trace: Trace, is_read: Callable[[str], bool]) -> str:
    """Says which guessed columns and labels a violation rests on, and how to correct them."""
    if not proposals_of(trace.accounts):
        return ""
    drafts = [draft for draft in drafts_of(trace) if draft.path == UNSAVED]
    if not any(map(guesses_from_table, drafts)):
        return OF_TEMPLATES if drafts else ""
    recorded = {field for row in list_rows(violation, trace) for field in trace.fields(row)}
    fields = {"process", *filter(is_read, recorded)}
    settings = []
    meanings = []
    for draft in filter(guesses_from_table, drafts):
        sources = in_own_columns(draft)
        settings += [
            spell_source(one)
            for one in sources
            if AS_RECORDED.get(one.target, one.target) in fields
        ]
        meanings += [_describe_label(label, draft) for label in list_labels(violation, trace)]
    columns = " ".join(filter(None, dict.fromkeys(settings)))
    guesses = filter(None, dict.fromkeys([columns, *meanings]))
    return f"This rests on a guess: {'; '.join(guesses)}. {HOW_TO_CORRECT}"


def _describe_label(label: str, draft: MappingFile) -> str | None:
    """Says what a draft takes a label to mean, if it has given it a meaning."""
    translations = (one.values or {} for one in draft.sources if draft.label in one.columns)
    meanings = [values[label] for values in translations if label in values]
    if templates := draft.layout.templates.get(draft.label):
        meanings = apply_templates(templates, Values.constant(label, 1))[MEANING].labels
    meant = " ".join(map(str, meanings))
    return f"`{label}` means {meant}" if meant else None
