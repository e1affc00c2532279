"""Says which of a draft's guesses a violation rests on."""

import re
from collections.abc import Callable

from tracekit.analysis.verdicts.draft_suspicions import (
    drafts_of,
    guesses_from_table,
    list_labels,
    list_rows,
)
from tracekit.inputs.lines.files import LogFiles
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.drafts.line_shapes import is_sentence, template_of
from tracekit.inputs.read.language.corrections import in_own_columns, spell_source
from tracekit.inputs.read.language.mapping import UNSAVED, MappingFile
from tracekit.inputs.read.language.message_templates import MEANING, apply_templates
from tracekit.results import Violation
from tracekit.trace.provenance.accounts import DRAFTED, Shape, proposals_of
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


def templates_for_other_lines(trace: Trace) -> dict[str, str]:
    """Returns, by place, a template for each shape of sentences that a draft did not understand."""
    shapes = _shapes(trace)
    # An example may lack the start of its line, which names the process.
    lines = LogFiles(trace).quote(shape.place for shape in shapes)
    templates = {}
    for shape in shapes:
        line = lines.get(shape.place, shape.example)
        if is_sentence(line) and (template := template_of(_mask_processes(line, trace))):
            templates[shape.place] = template
    return templates


def _shapes(trace: Trace) -> list[Shape]:
    return [
        shape for account in trace.accounts if account.reader == DRAFTED for shape in account.shapes
    ]


def _mask_processes(line: str, trace: Trace) -> str:
    """Makes each process one value, as in the guessed lines.

    ``S{}`` would give S1 a second name.
    """
    for name in trace.processes:
        written = f"[{name}]" if " " in name else name
        if written in line and not name.isdecimal():
            line = re.sub(rf"(?<!\w){re.escape(written)}(?!\w)", "0", line)
    return line
