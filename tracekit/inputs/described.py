"""What concerns all the files that ``--line`` or [lines] describes: their names, their runs, and unused templates."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from pathlib import Path

import pyarrow as pa

from tracekit.base.statements import Assumed
from tracekit.base.words import clean, count
from tracekit.errors import TracekitError
from tracekit.inputs.thread_order import in_vector_order
from tracekit.mappings.lines.account import closeness
from tracekit.mappings.lines.description import Description
from tracekit.mappings.lines.expressions import compile_line
from tracekit.mappings.lines.language import Line
from tracekit.mappings.lines.linking import link_run
from tracekit.mappings.lines.verbs import NEW_RUN
from tracekit.mappings.rows import without_extensions
from tracekit.trace.accounts import Account, TemplateUse
from tracekit.trace.guesses import Alternative, Guess
from tracekit.trace.run import UNLINKED
from tracekit.trace.trace import Trace

Origins = dict[Trace, tuple[str, ...]]


def name_files(files: Collection[Path], *, join: bool = False) -> dict[str, str]:
    """Returns, by path, the last part of it that tells the files apart.

    If no single part does, the last one that differs is the process, and the others name runs, unless `join` is set.
    """
    parts = {file: (without_extensions(file), *reversed(file.absolute().parent.parts)) for file in files}
    different = set(parts.values())  # The files of a rotated log share a name.
    levels = [{own[level] for own in different} for level in range(min(map(len, different), default=0))]
    varying = [level for level, names in enumerate(levels) if len(names) > 1]
    telling = [level for level in varying if len(levels[level]) == len(different)]
    chosen = telling[:1] or (varying if join else varying[:1]) or [0]
    return {str(file): "/".join(own[level] for level in reversed(chosen)) for file, own in parts.items()}


def finish_run(trace: Trace) -> Trace:
    """Links the joined logs of a run."""
    if UNLINKED not in trace.run.other:
        return trace
    number = trace.run.other[UNLINKED]["run"]
    linked = in_vector_order(link_run(trace))
    return replace(linked, path=f"{trace.path}#{number}") if number else linked


def require_matches(lines: Sequence[Line], accounts: Iterable[Account]) -> None:
    """Raises TracekitError TK212 if a template matches no line of any file."""
    uses = defaultdict(list)
    for account in accounts:
        for use in account.templates:
            uses[use.line].append(use)
    for line in lines:
        if not line.is_optional and not any(use.count for use in uses[str(line)]):
            raise _matches_nothing(line, uses[str(line)], Description(tuple(lines)))


def _matches_nothing(line: Line, uses: Sequence[TemplateUse], description: Description) -> TracekitError:
    nearest = max((use for use in uses if use.place), key=lambda use: closeness(line, use.example), default=None)
    advice = "copy a line from the log and mark its values; {name} takes one word, {name...} several, and ... any text"
    if nearest and compile_line(line, description).found.found_in(pa.array([nearest.example]))[0]:
        advice = "an earlier template takes such lines; put this one first, or give that one both verbs: => VERB; VERB"
    optional = re.sub(r"^[^\s;]+", r"\g<0>?", line.meaning)
    return TracekitError(
        "TK212",
        "the template matches no line",
        at=line.at,
        found=clean(f"the nearest is {nearest.place}  {nearest.example}") if nearest else None,
        help=f"{advice}\nif a run may lack such lines, add a question mark: => {clean(optional)}",
    )


def group_described(logs: Origins, group: Callable[[Origins], list[Origins]]) -> list[Origins]:
    """Returns the logs of each run. group: does that for logs with events that follow equally many `new-run` lines.

    A file without events in a run still belongs to it, since it is a process and may have lines that nearly match.
    """
    by_number: dict[int, Origins] = defaultdict(dict)
    for log, files in logs.items():
        if len(log):
            by_number[_run_number(log)][log] = files
    runs = []
    for number, alike in sorted(by_number.items()):
        silent = {files: log for log, files in logs.items() if files not in alike.values() and _is_unlinked(log)}
        groups = group(alike)
        for own in groups:
            beside = {files: log for files, log in silent.items() if _is_beside(files, own, groups)}
            model = next(filter(_is_unlinked, own), None)
            others = {_without_events(log, model or log): files for files, log in beside.items()}
            runs.append(_doubt_numbering(own | others) if number or len(by_number) > 1 else own | others)
    return runs or [logs]


def _is_unlinked(log: Trace) -> bool:
    return UNLINKED in log.run.other


def _run_number(log: Trace) -> int:
    return int(log.run.other[UNLINKED]["run"]) if _is_unlinked(log) else 0


def _is_beside(files: Sequence[str], run: Origins, runs: Sequence[Origins]) -> bool:
    """Whether no other run has a log that is nearer to a file in the tree of folders."""
    if not files:
        return True
    folders = set(Path(files[0]).absolute().parents)

    def nearness(logs: Origins) -> int:
        shared = (folders.intersection(Path(file).absolute().parents) for own in logs.values() for file in own)
        return max(map(len, shared), default=0)

    return nearness(run) == max(map(nearness, runs))


def _without_events(log: Trace, model: Trace) -> Trace:
    run = replace(log.run, claims=(), other=model.run.other)
    return replace(log.select(slice(0)), columns={}, run=run, inferred=(), kept=None)


def _doubt_numbering(logs: Origins) -> Origins:
    """If one file lacks a `new-run` line, its events are compared with those of the wrong run."""
    starts = {_count_starts(account): account.source for log in logs for account in log.accounts if account.used}
    if len(starts) < 2:
        return logs
    most = max(starts)
    fewest = min(starts)
    evidence = f"{starts[most]} has {count(most, 'new-run line')}, and {starts[fewest]} has {fewest}"
    advice = "describe a line that every file has once per run, or use --separate if the files are unrelated"
    other = Alternative("they start different runs", evidence, advice)
    guess = Guess(Assumed.READER, "the k-th new-run lines of all files start one run", "assumed", advice, [other])
    return {replace(log, inferred=(*log.inferred, guess)): files for log, files in logs.items()}


def _count_starts(account: Account) -> int:
    return sum(use.count for use in account.templates if NEW_RUN in use.line.rpartition("=>")[2].lower())
