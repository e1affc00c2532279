"""Turns a draft into the proposal that the user sees and saves."""

import re
import tomllib
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from tracekit.base.words import clean, count, listed, shorten
from tracekit.errors import TracekitError
from tracekit.inputs.read.drafts.infer import Draft
from tracekit.inputs.read.drafts.log_columns import inline
from tracekit.inputs.read.drafts.translation import spell_settings
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.inputs.read.mappings.rows.table import FILE, PATH
from tracekit.inputs.whole.row_kinds.grouping import (
    Entry,
    first_words,
    group_cells,
    group_other_lines,
    group_sentences,
    in_own_names,
    is_prose,
    share_settings,
    split_by_outcome,
)
from tracekit.inputs.whole.row_kinds.sample import Sample
from tracekit.trace.provenance.proposals import IGNORED, OPEN, Proposal, RowKind
from tracekit.trace.provenance.stored_sentences import without_edits
from tracekit.trace.schema import Kind

SUBJECTS = {
    "raft": "Raft",
    "smr": "a replicated log",
    "lock": "locks",
    "commit": "atomic commit",
    "snapshot": "snapshots",
    "broadcast": "broadcasts",
    "replica.value": "replicas",
    "replica.digest": "replicas",
    "f": "clients' calls",
    "vclock": "vector clocks",
    "lamport": "Lamport clocks",
}
"""What a log is about, by a field, or the first part of one, that its draft fills."""
KEPT = ("one_recorder", "unwrap")
REPLACED = ("absent", "corrections", "csv", "drafted", "event", "ignore", "label", "operation")
EXPRESSIBLE = {*KEPT, *REPLACED, "run", "templates", "text"}
"""The keys of a draft that [lines] can keep or replace."""
NIL = {"", "nil", "null", "NULL", "None", "undefined"}
QUESTION = r"(?m)^(?:unsure|unread)\..*"
QUOTE = r": `(.+)`$"
"""Matches the unread line with which some questions end."""
UNMAPPED = r"\n# Columns that are not mapped:\n(?:#   .*\n)*"
UNREAD = r'(?m)^# "(.* .*)" = ""$'
ANSWER = "# Open question: correct the entry below if needed, then delete the question's line."
HOW_TO_EDIT = (
    "# To correct a label or a column, edit its line. `tracekit explain lines` lists the verbs.\n"
    "# A verb with ? allows a log without such lines."
)
CAUTIOUS = "drafted = true    # a line that no entry describes can make the verdict UNKNOWN"


class Question(NamedTuple):
    """An open question of a draft.

    line: as a file has it. It is empty for a suspicion.
    entry: the rows that it concerns, if it is not about a whole column.
    """

    text: str
    line: str
    entry: Entry | None


def propose(proposal: Proposal, logs: Sequence[Path]) -> Proposal:
    """Fills a bare proposal from the start of some logs, as `logs_in` returns them."""
    draft = Draft(text=proposal.text, kind="", understood=0, total=0, checkable=True)
    return propose_draft(draft, logs, proposal.name)


def propose_draft(
    draft: Draft, logs: Sequence[Path], name: str, tested: Collection[str] = ()
) -> Proposal:
    """Returns the proposal for a draft, which stays bare if the logs cannot be read again.

    tested: the lines that are known to give the same events as a draft of prose.
    """
    try:
        sample = Sample(draft, logs) if logs else None
    except TracekitError, OSError:
        sample = None
    if sample is None or not sample.traces:
        return Proposal(name=name, text=draft.text)

    if is_prose(sample.mapping):
        entries = group_sentences(sample, mark_time=any("{time}" in line for line in tested))
        is_translated = all(f"{one.template} => {one.verb}" in tested for one in entries)
    else:
        entries = group_cells(sample)
        layout = sample.mapping.layout
        is_translated = layout.kind != "text" and layout.absent <= NIL
    shared, entries = share_settings(entries)
    entries += group_other_lines(sample, entries)

    text, questions = _find_questions(draft.text, sample, entries)
    kinds = {entry: list(split_by_outcome(sample, entry)) for entry in entries}
    for entry, own in kinds.items():
        asked = " ".join(question.text for question in questions if question.entry is entry)
        meaning = OPEN if asked and not entry.is_read else own[0].meaning
        own[0] = replace(own[0], meaning=meaning, question=asked)
    remarks = [f"Open question: {one.text}" for one in questions if one.entry is None]

    proposal = Proposal(
        name=name,
        text=_tidy(text),
        summary=_summarize(sample),
        shared=" ".join(spell_settings(shared)),
        kinds=tuple(sorted((kind for own in kinds.values() for kind in own), key=_rank)),
        remarks=(*remarks, *_list_remarks(sample, text)),
    )
    if is_translated and sample.is_whole and _is_expressible(sample.mapping):
        lines = _write_lines(proposal, kinds, questions, is_table=not is_prose(sample.mapping))
        return replace(proposal, as_lines=lines)
    return proposal


def _rank(kind: RowKind) -> tuple[bool, bool, bool, bool]:
    """Puts first what may be wrong, then what the checks read, and last what changes nothing."""
    is_plain = kind.meaning.partition(" ")[0] == "event"
    return not kind.question, kind.meaning == IGNORED, is_plain, kind.meaning != OPEN


def _summarize(sample: Sample) -> str:
    """Says what the rows are about, and who wrote them."""
    mapping = sample.mapping
    domains = {name for one in mapping.sources for name in (one.target, one.target.split(".")[0])}
    subjects = list(dict.fromkeys(SUBJECTS[domain] for domain in SUBJECTS if domain in domains))
    if _is_store(sample):
        subjects[subjects.index(SUBJECTS["f"])] = "a store"
    if is_prose(mapping):  # Sentences often have the words of a second subject by chance.
        del subjects[1:]
    if not subjects:
        subjects = ["messages" if Kind.SEND in sample.outcomes else "events"]

    processes = (name for trace in sample.traces.values() for name in trace.processes)
    names = [shorten(name, 30) for name in dict.fromkeys(processes)]
    if len(names) > 3:
        names[2:] = [f"{len(names) - 2:,} more"]
    column = _find_process(mapping)
    origin = f" from {in_own_names(mapping, f'{{{column}}}').strip('{}')}"
    if not column:
        origin = " from the names of the files"
    elif is_prose(mapping) and mapping.layout.kind == "text":
        origin = ""
    return f"{listed(subjects)}; processes{origin}: {listed(names)}"


def _is_store(sample: Sample) -> bool:
    columns = filter(None, (trace.get("f") for trace in sample.traces.values()))
    functions = {f for column in columns for f in column.to_arrow().unique().to_pylist()}
    return not functions.isdisjoint(("read", "write"))


def _find_process(mapping: MappingFile) -> str:
    sources = (source for source in mapping.sources if source.target == "process")
    paths = (path for source in sources for path in source.columns)
    return next((path for path in paths if path not in (FILE, PATH)), "")


def _list_remarks(sample: Sample, text: str) -> Iterator[str]:
    """Yields the roles that nothing fills, the columns without a role, and what was not counted."""
    targets = {source.target for source in sample.mapping.sources}
    if not _find_process(sample.mapping) and len(sample.traces) == 1:
        yield "Nothing names the process, so all rows count as those of one."
    if (
        "f" in targets
        and Kind.INVOKE not in sample.outcomes
        and not targets & {"start", "duration"}
    ):
        yield "Nothing says when a call began (start or took)."
    if "key" not in targets and _is_store(sample):
        yield "Nothing names a key, so all calls are on one register."
    for unit in dict.fromkeys(
        re.findall(r"(?m)^# The log does not give the unit .*, so (\w+)", text)
    ):
        yield f"The log does not give the unit of its times, so {unit} is a guess."

    used = {path for source in sample.mapping.sources for path in source.paths}
    unused = [name for name in re.findall(r"(?m)^#   (.+?): ", text) if name not in used]
    if unused and not is_prose(sample.mapping):
        yield f"Not used, although the values vary: {listed(unused)}."
    if not sample.is_whole:
        yield f"The counts cover only the first {count(len(sample.table), 'row')}."
        if later := list(dict.fromkeys(_list_unseen(sample))):
            yield f"Also guessed, from later rows: {'; '.join(later)}."


def _list_unseen(sample: Sample) -> Iterator[str]:
    """Yields the meanings that a draft gives to messages and labels which the sample lacks."""
    for column, templates in sample.mapping.layout.templates.items():
        messages = sample.table.column(column).texts()
        unseen = (one for one in templates if not one.expression.found_in(messages).any())
        yield from (f"{one.text} => {one.meaning}" for one in unseen if one.meaning)
    for source in sample.mapping.sources:
        if source.target == "f" and source.values and source.columns != (MEANING,):
            seen = sample.table.column(source.columns[0]).labels
            yield from (f"{word} => {f}" for word, f in source.values.items() if word not in seen)


def _find_questions(
    text: str, sample: Sample, entries: Sequence[Entry]
) -> tuple[str, list[Question]]:
    """Returns the questions that no second reading answers, and the draft without their quotes."""
    questions: dict[str, Question] = {}
    for line in dict.fromkeys(re.findall(QUESTION, text)):
        [targets] = tomllib.loads(line).values()
        [asked] = targets.values()
        saved = line
        for reading in asked if isinstance(asked, list) else [asked]:
            wording = without_edits(reading) if isinstance(reading, str) else reading["because"]
            entry = None
            if quote := re.search(QUOTE, wording):
                entry = _find_quoted(quote[1], sample, entries)
                start = entry.template if entry else first_words(quote[1])
                saved = saved.replace(inline(quote[1])[1:-1], inline(start)[1:-1])
                wording = wording[: quote.start()] + ("" if entry else f": `{start}`")
            entry = entry or _find_named(wording, entries)
            if isinstance(reading, dict):
                doubt = "" if reading["if"] == "that matters" else f", so perhaps {reading['if']}"
                wording = "" if "then" in reading else f"{wording}{doubt}."
            if wording:
                questions[line] = Question(wording, saved, entry)
        text = text.replace(line, saved)

    for suspicion in sample.mapping.suspicions:
        cells = {f"={label}" for label in suspicion.labels}
        own = (
            one for one in entries if any(cell in one.template.replace('"', "") for cell in cells)
        )
        questions[suspicion.because] = Question(f"{suspicion.because}.", "", next(own, None))
    return text, _without_repeats(list(questions.values()))


def _without_repeats(questions: Sequence[Question]) -> list[Question]:
    """Joins an `unsure` and an `unread` line that ask the same."""
    joined: dict[tuple[str, Entry | None], Question] = {}
    for question in questions:
        if earlier := joined.get((question.text, question.entry)):
            question = question._replace(line=f"{earlier.line}\n{question.line}")
        joined[question.text, question.entry] = question
    return list(joined.values())


def _find_quoted(quote: str, sample: Sample, entries: Sequence[Entry]) -> Entry | None:
    position = sample.data.find(quote.removesuffix("…").encode())
    line = sample.data.count(b"\n", 0, position) + 1
    return next((entry for entry in entries if position >= 0 and line in entry.lines), None)


def _find_named(question: str, entries: Sequence[Entry]) -> Entry | None:
    """Returns the first entry whose label or message a question names in backticks."""
    for name in re.findall(r"`([^`]+)`", question):
        words = re.escape(re.sub(r"\{[^{}]*\}", "{}", name))
        for entry in entries:
            template = re.sub(r"\{[^{}]*\}", "{}", entry.template.replace('"', ""))
            if re.search(f"[= ]{words}(?: |$)", f" {template}"):
                return entry
    return None


def _tidy(text: str) -> str:
    """Shortens the comments that quote unread lines, and says at each question what to do."""
    text = re.sub(UNREAD, lambda line: f'# {inline(first_words(line[1]))} = ""', text)
    text = re.sub(rf"\A# Guessed from .*\n\n|{UNMAPPED}|# Answer each .*\n", "", text)
    text = re.sub(rf"(?m)(?:{QUESTION.removeprefix('(?m)')}\n)+", rf"{ANSWER}\n\g<0>", text)
    return re.sub(r"(?m)^suspect = .*", r"\g<0>; delete an entry once you have checked it", text)


def _is_expressible(mapping: MappingFile) -> bool:
    """Whether [lines] can say all of a draft. A second reading names columns that lines lack."""
    has_readings = any(other.sources for other in mapping.other_readings)
    ignores_text = any(rule.expression for rule in mapping.layout.filters)
    return (
        not has_readings and not ignores_text and tomllib.loads(mapping.text).keys() <= EXPRESSIBLE
    )


def _write_lines(
    proposal: Proposal,
    kinds: dict[Entry, list[RowKind]],
    questions: Sequence[Question],
    *,
    is_table: bool,
) -> str:
    """Writes the draft as a [lines] table, with each question above the entry that it concerns."""
    top = re.findall(rf"(?m)^(?:{'|'.join(KEPT)}) = .*", proposal.text)
    lines = [clean(f"# Guessed by tracekit: {proposal.summary}"), HOW_TO_EDIT, ""]
    lines += [CAUTIOUS, *top, "", "[lines]"]

    def ask(entry: Entry | None) -> list[str]:
        asked = [question.line for question in questions if question.entry is entry]
        return [ANSWER, *asked] if asked else []

    lines += ask(None)
    if proposal.shared:
        lines.append(f'"*" = {inline(proposal.shared)}')
    read = [entry for entry in kinds if entry.is_read]
    # The user's own `ignore` lines may select rows that later entries would take.
    unread = [entry for entry in kinds if not entry.is_read]
    for entry in [*unread, *read] if "corrections = " in proposal.text else [*read, *unread]:
        key = inline(entry.template)
        if entry.is_read:
            lines += ["", *(clean(f"# {one.count:,} × {one.retold}") for one in kinds[entry])]
            optional = re.sub(r"^\S+", r"\g<0>?", entry.meaning)
            lines += [*ask(entry), f"{key} = {inline(optional)}"]
            continue
        if entry is unread[0]:
            lines += ["", "# These are not read. If one matters, give it a verb."]
        is_harmless = kinds[entry][0].meaning == IGNORED
        # First words could also begin a line that matters, so such lines are judged in each run.
        is_ignored = is_harmless and is_table and not entry.template.endswith("...")
        remark = count(len(entry.lines), "row" if is_table else "line") + (
            "" if is_harmless else ", which may matter"
        )
        lines += [*ask(entry), f"{key} = {inline(IGNORED if is_ignored else '')}    # {remark}"]
    if run := re.search(r"(?m)^\[run\](?:\n.+)*", proposal.text):
        lines += ["", run[0]]
    return "\n".join([*lines, ""])
