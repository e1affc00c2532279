"""Proposes a mapping with every kind of row or line in some logs, and `VERB` for each meaning.

Verbs are never guessed here, and neither is `ignore`: once saved, a wrong one would be trusted.
A `VERB` that is left in the mapping is an error, since an overlooked kind of write could make a
correct read look wrong. So only the kinds on the screen get one, and the other entries are empty.
"""

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from tracekit.base.words import clean, count, listed
from tracekit.errors import ErrorTrait, TracekitError
from tracekit.inputs.lines.files import choose_logs
from tracekit.inputs.read.drafts.log_columns import inline
from tracekit.inputs.recognize.unread.tables import TableSample, sample_tables
from tracekit.inputs.recognize.unread.texts import Entry, TextSample
from tracekit.trace.provenance.proposals import OPEN, SHOWN_KINDS, Proposal, RowKind, name_mapping

HELP_WIDTH = 91
"""An error's labels take the rest of a line."""
SHOWN_FILES = 3
ASK_FOR_DRAFT = "to let tracekit guess, name each log explicitly, or add --from infer"
NO_EVENTS = (
    "No line says what a process did. If this is not the servers' own log, pass that instead.\n"
    "Otherwise log each step with its process, as in: n1 leads term 4 (tracekit explain lines)"
)
FILL_TEXT = """\
# Replace each VERB with what happened, and name the values that it needs, as in
#   "{process} leads term {term}" = "leader"
"""
FILL_TABLE = """\
# Replace each VERB with what happened, and add the fields that it needs, as in
#   "event=stored" = "write key={item} value={price}"
"""
FILL_REST = """\
# If an entry does not matter, delete it or write "ignore". An empty one is skipped.
# Then pass this file with --from. `tracekit explain lines` lists the verbs and their fields.
"""


def propose_unread(files: Sequence[Path]) -> Proposal | None:
    """Returns a mapping to be filled in, unless nothing in the files looks like an event."""
    if tables := sample_tables(files):
        return _propose_for_tables(tables, files)
    return propose_for_texts(TextSample(choose_logs(files)))


def propose_for_texts(texts: TextSample) -> Proposal | None:
    """Does what `propose_unread` does for text logs that have been sampled."""
    if not texts.entries:
        return None
    likely = [entry for entry in texts.entries if entry.example]
    to_fill = (likely or texts.entries)[:SHOWN_KINDS]

    def count_longer(entry: Entry) -> int:
        return sum(entry.template in other.template for other in likely)

    lines = []
    # A template also matches the lines of a longer one that contains it, so that goes first.
    for entry in sorted(likely, key=count_longer):
        lines += ["", f"# {entry.kind.count:,} × {clean(entry.example)}"]
        lines.append(_write_entry(entry.template, is_open=entry in to_fill))
    if rest := [entry for entry in texts.entries if not entry.example]:
        lines += ["", "# Only the first words of these are saved, since lines may hold secrets."]
    for entry in rest:
        written = _write_entry(entry.template, is_open=entry in to_fill)
        lines.append(f"{written}    # {entry.kind.count:,} ×")
    return Proposal(
        name=_name(texts.logs),
        text="\n".join([FILL_TEXT + FILL_REST, "[lines]", *lines, ""]),
        summary=f"{count(len(texts.entries), 'kind')} of line in {texts.size}",
        kinds=tuple(entry.kind for entry in texts.entries),
        remarks=(*texts.remarks, *_suggest_queue([entry.kind for entry in texts.entries])),
    )


def _propose_for_tables(tables: TableSample, files: Sequence[Path]) -> Proposal:
    kinds = tables.list_kinds()
    lines = [f"# {clean(remark)}" for remark in tables.remarks]
    if tables.shared:
        lines.append(f'"*" = {inline(tables.shared)}')
    for position, kind in enumerate(kinds):
        written = _write_entry(kind.rows, is_open=position < SHOWN_KINDS)
        lines.append(f"{written}    # {kind.count:,} ×")
    return Proposal(
        name=_name(files),
        text="\n".join([FILL_TABLE + FILL_REST, "[lines]", *lines, ""]),
        summary=f"{count(len(kinds), 'kind')} of row in {tables.size}",
        shared=tables.shared,
        kinds=kinds,
        remarks=(*tables.remarks, *_suggest_queue(kinds), *filter(None, [tables.suggest_per()])),
    )


def _suggest_queue(kinds: Sequence[RowKind]) -> list[str]:
    has_dequeue = any("dequeue" in kind.rows.lower() for kind in kinds)
    return ["If this is a queue, add --model queue to get a guess."] if has_dequeue else []


def _write_entry(template: str, *, is_open: bool) -> str:
    return f"{inline(template)} = {inline(OPEN if is_open else '')}"


def _name(files: Sequence[Path]) -> str:
    return name_mapping(files[0] if len(files) == 1 else files[0].parent)


def how_to_fill(proposal: Proposal) -> str:
    """Returns the sentence below the screen of a mapping that has to be filled in."""
    name = clean(proposal.name)
    return f"`analyze --accept` saves this as {name}. Replace each VERB, and pass it with --from."


def add_proposal(
    errors: Mapping[str, TracekitError], files: Mapping[str, Path], undrafted: Collection[str]
) -> None:
    """Gives one proposal to the first of some errors about unknown files. The others lose their help.

    undrafted: the files in folders, which are not drafted unasked.
    """
    for path in undrafted:
        errors[path].help = ASK_FOR_DRAFT
    paths = [path for path in errors if path in files]
    if tables := sample_tables([files[path] for path in paths]):
        proposal: Proposal | None = _propose_for_tables(tables, [files[path] for path in paths])
        errors[paths[0]].traits.add(ErrorTrait.SHOWS_TABLE)
        if tables.suggest_per():
            errors[paths[0]].traits.add(ErrorTrait.SUGGESTS_PER)
        for path, error in errors.items():
            if path not in undrafted or error.code == "TK103":  # A draft may yet read the others.
                error.summary = "the table needs a mapping"
    else:
        paths = [path for path in paths if errors[path].code != "TK103"]
        texts = TextSample(choose_logs(files[path] for path in paths))
        if not texts.shapes:
            return
        proposal = propose_for_texts(texts)

    first, *others = (errors[path] for path in paths)
    for error in others:
        error.help = None
    if len(paths) > SHOWN_FILES + 1:
        paths[SHOWN_FILES:] = [f"{len(paths) - SHOWN_FILES:,} more"]
    first.at = clean(listed(paths))
    first.found = first.want = None
    first.proposal = proposal
    lines = [*proposal.lay_out(HELP_WIDTH), how_to_fill(proposal)] if proposal else [NO_EVENTS]
    first.help = "\n".join([ASK_FOR_DRAFT, *lines] if undrafted else lines)
