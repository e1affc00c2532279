"""Chooses the text that ``--accept`` saves and ``convert --infer`` prints."""

import tomllib
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from tracekit.analysis.analyst import Analyst
from tracekit.analysis.batch import Batch
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.config import Config
from tracekit.inputs.find.paths import Files
from tracekit.inputs.find.table_parts import as_file
from tracekit.inputs.read.drafts.infer import Draft
from tracekit.inputs.recognize.choice import ByDraft, ByMapping
from tracekit.inputs.recognize.drafting import logs_in
from tracekit.inputs.whole.guessed_lines import have_same_events, read_if_small
from tracekit.inputs.whole.many_files import Origins, draft_for
from tracekit.inputs.whole.row_kinds.proposing import propose_draft
from tracekit.inputs.whole.runs import read_runs
from tracekit.inputs.whole.unread import propose_unread
from tracekit.results import Verdict
from tracekit.trace.provenance.guesses import ANY_FIELD, guesses_among
from tracekit.trace.provenance.proposals import Proposal, name_mapping
from tracekit.trace.trace import Trace

HOW_TO_EDIT = "# To correct a label or a column, edit it below. See `tracekit explain mapping`."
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
    config = Config(given={"from_": (ByDraft(corrections=tuple(corrections)),)})
    return choose_text(_find_proposal(draft, files, config), files, config), REVIEW


def _find_proposal(draft: Draft, files: Files, config: Config) -> Proposal:
    """Returns the proposal that analyzing small files shows, or else one for their start."""
    paths = list(files.paths.values())
    with suppress(TracekitError, OSError):
        runs = read_runs(files, config).runs if read_if_small(paths) else ()
        proposals = {account.proposal for run in runs for account in run.accounts} - {None}
        if len(proposals) == 1 and (proposal := proposals.pop()):
            return proposal
    logs = list(draft.trials) or [log for path in paths for log in logs_in(as_file(path))]
    return propose_draft(draft, logs, name_mapping(*paths))


def _list_shapes(files: Files) -> str:
    proposal = propose_unread(list(files.paths.values()))
    return proposal.text if proposal else ""


def choose_text(proposal: Proposal, files: Files, config: Config) -> str:
    """Returns what to save for a proposal that `config` has led to.

    That is its [lines] table if a trial on the files shows the same events, doubts and verdicts.
    Otherwise it is the mapping itself, below the screen.
    """
    if proposal.as_lines and _read_alike(proposal, files, config):
        return proposal.as_lines
    if not proposal.kinds or "lines" in tomllib.loads(proposal.text):
        return proposal.text
    screen = "".join(f"# {line}\n" for line in proposal.lay_out(in_full=True))
    return f"{screen}{HOW_TO_EDIT}\n\n{proposal.text}"


def _read_alike(proposal: Proposal, files: Files, config: Config) -> bool:
    """Whether a proposal's lines keep the events, the doubts and the verdicts of each run."""
    choice = ByMapping(proposal.name, text=proposal.as_lines)
    with_lines = replace(config, given={**config.given, "from_": (choice,)})
    with suppress(TracekitError, OSError):
        guessed = read_runs(files, config)
        saved = read_runs(files, with_lines)
        if list(guessed.runs.values()) != list(saved.runs.values()) or not saved.runs:
            return False
        return all(
            have_same_events(one, other) and _keeps_doubts(one, other)
            for one, other in zip(guessed.runs, saved.runs, strict=True)
        ) and _verdicts(guessed.runs, config) == _verdicts(saved.runs, with_lines)
    return False


def _keeps_doubts(guessed: Trace, saved: Trace) -> bool:
    """Whether the open questions and the unread lines still block the same checks.

    This includes checks that nobody has asked for.
    """

    def list_doubts(run: Trace) -> set[object]:
        shapes = (shape for account in run.accounts for shape in account.shapes)
        others = (other for guess in guesses_among(run.inferred) for other in guess.alternatives)
        return {
            *(field for shape in shapes for field in shape.fields),
            *((other.reading, other.fields, other.reverses) for other in others),
        }

    lost = list_doubts(guessed) - list_doubts(saved)
    if ANY_FIELD in list_doubts(saved):
        lost = {doubt for doubt in lost if not isinstance(doubt, str)}
    asked = [(len(run.run.unsure), len(run.run.unread)) for run in (guessed, saved)]
    return not lost and asked[0] == asked[1]


def _verdicts(runs: Origins, config: Config) -> list[dict[str, Verdict]]:
    """Returns the verdicts of each run's required checks, and any violation of another check."""
    verdicts: list[dict[str, Verdict]] = []
    with Analyst() as analyst:
        for _, result in Batch(analyst, config).check(runs):
            if isinstance(result, TracekitError):
                raise result
            violated = (check for check in result.checks if check.verdict is Verdict.VIOLATED)
            checks = (*result.required, *violated)
            verdicts.append(
                {
                    one.check: one.verdict
                    for one in checks
                    if one.verdict is not Verdict.NOT_APPLICABLE
                }
            )
    return verdicts
