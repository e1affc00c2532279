"""``--accept``, which makes a guessed mapping the user's own and saves it."""

import tomllib
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from tracekit.analysis.converting.saved_drafts import choose_text
from tracekit.analysis.withholding import accept
from tracekit.base import shell
from tracekit.base.words import clean, wrapped
from tracekit.cli.output import emit
from tracekit.cli.text import width
from tracekit.errors import TracekitError
from tracekit.inputs.config import Config
from tracekit.inputs.find.paths import Files
from tracekit.inputs.recognize.choice import INFER, corrections_of
from tracekit.report.finding import labelled_block
from tracekit.trace.files.output import unwritable
from tracekit.trace.provenance.accounts import proposals_of
from tracekit.trace.provenance.proposals import Proposal
from tracekit.trace.trace import Trace

STAYS_PROPOSED = (
    "{output} rests on this guess, so it gives no verdict. If these lines are right, add --accept."
)


def save_proposals(
    proposals: Iterable[tuple[Proposal, Files]], config: Config, say: Callable[[str], None]
) -> None:
    """Saves each proposal in the current folder, and says how to use it.

    Raises TracekitError TK109 if a file cannot be written.
    """
    saved = []
    seen = []
    for proposal, files in proposals:
        text = choose_text(proposal, files, config)
        if (content := tomllib.loads(text)) in seen:
            continue
        seen.append(content)
        if _save(text, Path(proposal.name)):
            saved.append(proposal.name)
        else:
            say(_describe_kept(proposal.name))
    if saved:
        say(_describe_saved(saved, config))


def _save(text: str, path: Path) -> bool:
    """Returns whether the file now has this mapping. One that is there is never changed."""
    try:
        with path.open("x", encoding="utf-8") as file:
            file.write(text)
    except FileExistsError:
        with suppress(OSError, ValueError):
            return tomllib.loads(path.read_text("utf-8-sig")) == tomllib.loads(text)
        return False
    except OSError as error:
        raise unwritable("the mapping", path, error) from None
    return True


def _describe_kept(name: str) -> str:
    option = shell.quoted("--from", shell.as_argument(name))
    text = (
        f"{name} is already there and differs from this guess, so it was neither used nor replaced. "
        f"To use it, pass {option}. To save the guess, move that file away."
    )
    return labelled_block("NOT SAVED", [text], width())


def _describe_saved(names: Sequence[str], config: Config) -> str:
    choices = config.given.get("from_", ())
    replaced = ["--accept"]
    if corrections_of(choices):
        replaced.append("--line")
    if INFER in choices and not corrections_of(choices):
        replaced.append("--from infer")
    options = shell.quoted(
        *(word for name in names for word in ("--from", shell.as_argument(name)))
    )
    text = f"{', '.join(names)}. To use it from now on, replace {' and '.join(replaced)} with:"
    return labelled_block("SAVED", [text, clean(options)], width(), to_paste={clean(options)})


def note(text: str) -> None:
    emit(text, err=True)


@contextmanager
def saving_unread(config: Config, *, is_accepted: bool) -> Iterator[None]:
    """With ``--accept``, saves the proposal of a log that the block fails to read."""
    try:
        yield
    except TracekitError as error:
        if is_accepted and error.proposal:
            save_proposals([(error.proposal, Files())], config, note)
        raise


def settle(trace: Trace, config: Config, output: str, *, is_accepted: bool) -> Trace:
    """Accepts and saves the guess that a run was read with, or else shows it.

    output: what the command makes of the run.
    """
    if not trace.run.marks.is_proposed:
        return trace
    proposals = proposals_of(trace.accounts)
    if is_accepted:
        files = Files({str(path): path for path in trace.files}, set(map(str, trace.files)))
        save_proposals(((proposal, files) for proposal in proposals), config, note)
        return accept(trace)
    for proposal in proposals:
        note("\n".join([*proposal.lay_out(width()), ""]))
    note("\n".join([*wrapped(clean(STAYS_PROPOSED.format(output=output)), width()), ""]))
    return trace
