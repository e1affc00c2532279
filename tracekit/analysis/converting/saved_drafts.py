"""Chooses the mapping that ``convert --infer`` prints."""

import re
import tempfile
import tomllib
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from tracekit.analysis.analyst import Analyst
from tracekit.analysis.batch import Batch
from tracekit.analysis.verdicts.draft_advice import templates_for_other_lines
from tracekit.base.words import clean
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.config import Config
from tracekit.inputs.find.paths import Files
from tracekit.inputs.read.drafts.infer import Draft
from tracekit.inputs.read.drafts.log_columns import inline
from tracekit.inputs.read.language.line import parse_line
from tracekit.inputs.recognize.choice import INFER, ByMapping, Choice
from tracekit.inputs.whole.guessed_lines import have_same_events, read_if_small
from tracekit.inputs.whole.many_files import draft_for
from tracekit.inputs.whole.runs import read_runs
from tracekit.inputs.whole.unread import propose_unread
from tracekit.results import Verdict
from tracekit.trace.provenance.accounts import joint_uses
from tracekit.trace.provenance.guesses import ANY_FIELD
from tracekit.trace.trace import Trace

EXPRESSIBLE = {
    "absent",
    "drafted",
    "event",
    "one_recorder",
    "operation",
    "run",
    "templates",
    "text",
    "unwrap",
}
"""The keys of a draft that [lines] can keep or replace."""
REVIEW = "this mapping is a guess. Review it before you rely on a verdict."
COMPLETE = (
    "tracekit cannot tell what these lines mean. Give a verb to those that matter, "
    "and pass the file with --from."
)


def write_mapping(files: Files, corrections: Sequence[str] = ()) -> tuple[str, str]:
    """Returns a mapping, and what to do with it.

    Text without a useful draft gets a list of its shapes.
    """
    try:
        draft = draft_for(files.paths, corrections)
    except TracekitError as error:
        if error.kind is ErrorKind.UNKNOWN_FORMAT and (table := _list_shapes(files)):
            return table, COMPLETE
        raise
    if (
        not draft.checkable
        and draft.mapping.layout.kind == "text"
        and (table := _list_shapes(files))
    ):
        return table, COMPLETE
    return _say_in_lines(draft, files) or draft.text, REVIEW


def _list_shapes(files: Files) -> str:
    proposal = propose_unread(list(files.paths.values()))
    return proposal.text if proposal else ""


def _say_in_lines(draft: Draft, files: Files) -> str | None:
    """Returns a draft as a [lines] table, if that keeps its events, its doubts and its verdicts."""
    if not draft.is_of_prose or not tomllib.loads(draft.text).keys() <= EXPRESSIBLE:
        return None
    # They name columns that lines do not have.
    if any(other.sources for other in draft.mapping.other_readings):
        return None
    with (
        suppress(TracekitError, OSError),
        tempfile.TemporaryDirectory(prefix="tracekit-") as folder,
    ):
        unsaved = _read(files, INFER) if read_if_small(list(files.paths.values())) else None
        if unsaved is None or not joint_uses(unsaved.accounts):
            return None
        text = _write_table(draft, unsaved)
        path = Path(folder, "draft.toml")
        path.write_text(text, encoding="utf-8")
        saved = _read(files, ByMapping(str(path)))
        if (
            saved is None
            or not have_same_events(unsaved, saved)
            or not _keeps_suspects(unsaved, saved)
        ):
            return None
        return text if _verdicts(unsaved) == _verdicts(saved) else None
    return None


def _write_table(draft: Draft, trace: Trace) -> str:
    """Replaces the draft's pattern, templates and events.

    Its top, its questions and its [run] stay as they are.
    """
    top = draft.text.partition("\n[")[0]
    lines = [re.sub(r"(?m)^absent = .*\n", "", top).rstrip(), ""]
    lines += [
        "# A verb with ? allows a log without such lines. tracekit explain lines lists the verbs.",
        "[lines]",
    ]
    for use in joint_uses(trace.accounts):
        line = parse_line(use.line)
        optional = re.sub(r"^\S+", r"\g<0>?", line.meaning)
        lines += [
            f"# {use.count:,} × {clean(use.example)}",
            f"{inline(line.template)} = {inline(optional)}",
        ]

    if others := dict.fromkeys(templates_for_other_lines(trace).values()):
        lines += [
            "",
            (
                "# These lines were not understood. If one matters, name its values and give it a "
                "verb."
            ),
        ]
        lines += [f'{inline(template)} = ""' for template in others]
    if questions := re.findall(r"(?m)^(?:unsure\.|unread\.|# Answer each).*", draft.text):
        lines += ["", *dict.fromkeys(questions)]
    if run := re.search(r"(?m)^\[run\](?:\n.+)*", draft.text):
        lines += ["", run[0]]
    return "\n".join([*lines, ""])


def _read(files: Files, choice: Choice) -> Trace | None:
    """Returns the run in some files, if there is exactly one."""
    inputs = read_runs(files, Config(given={"from_": (choice,)}))
    return next(iter(inputs.runs)) if len(inputs.runs) == 1 and not inputs.errors else None


def _keeps_suspects(unsaved: Trace, saved: Trace) -> bool:
    """Whether the lines that were not understood still block the same checks.

    This includes checks that nobody has asked for.
    """

    def suspected(run: Trace) -> set[str]:
        return {
            field for account in run.accounts for shape in account.shapes for field in shape.fields
        }

    return ANY_FIELD in suspected(saved) or suspected(unsaved) <= suspected(saved)


def _verdicts(run: Trace) -> dict[str, Verdict]:
    with Analyst() as analyst:
        [(_, result)] = Batch(analyst, Config()).check({run: ()})
    if isinstance(result, TracekitError):
        raise result
    return {
        check.check: check.verdict
        for check in result.required
        if check.verdict is not Verdict.NOT_APPLICABLE
    }
