"""Chooses the assumptions to list. Without ``-v``, only those that could reveal a misreading."""

from collections import defaultdict
from collections.abc import Sequence

from tracekit.analysis.result import RunResult
from tracekit.analysis.verdicts.doubts import fork_of
from tracekit.base.statements import Key, facts_of, has_key, key_of, plain_of, without_key
from tracekit.base.words import listed
from tracekit.results import Verdict
from tracekit.trace.provenance.accounts import DRAFTED
from tracekit.trace.provenance.guesses import IN_LINE_ORDER, guesses_among


def list_all(result: RunResult) -> list[str]:
    """Returns the assumptions as they are stored, with the choices of a draft in one phrase."""
    choices = [guess.chosen for guess in guesses_among(filter(_is_drafted, result.rests_on))]
    others = [one for one in result.rests_on if not _is_drafted(one)]
    return [f"in the guessed mapping, {', '.join(choices)}", *others] if choices else others


def list_telling(result: RunResult) -> list[str]:
    """Returns the assumptions that the usual output shows, in plain words and each idea once."""
    shown = _select_telling(result)
    columns = _describe_columns(shown)
    if has_key(shown, Key.LINE_ORDER):
        shown = without_key(without_key(shown, Key.BY_INDEX), Key.BY_ROWS)

    joins_end = has_key(shown, Key.COMPLETE) and has_key(shown, Key.END_UNMARKED)
    sentences = [columns] if columns else []
    for one in shown:
        if key_of(one) == Key.COMPLETE and joins_end:
            sentences.append(f"{plain_of(one)}, even at the end (confirm with --complete)")
        elif key_of(one) == Key.BY_INDEX and not _has_own_index(result):
            sentences.append(IN_LINE_ORDER)
        elif not _is_drafted(one) and not (key_of(one) == Key.END_UNMARKED and joins_end):
            sentences.append(plain_of(one))
    return list(dict.fromkeys(sentences))


def reword_alone(assumption: str) -> str:
    """Returns one assumption in plain words, for a list that has them all."""
    return plain_of(assumption) + (" (guessed)" if _is_drafted(assumption) else "")


def _is_drafted(assumption: str) -> bool:
    return "drafted" in facts_of(assumption)


def _describe_columns(assumptions: Sequence[str]) -> str:
    """Says which columns a draft has chosen, unless their names say it."""
    meanings = defaultdict(list)
    for column, meaning in filter(None, (facts_of(one).get("role") for one in assumptions)):
        meanings[column].append(meaning)

    phrases: list[str] = []
    for column, own in meanings.items():
        verb = "" if phrases else " is"
        phrases.append(f"{column}{verb} {listed(list(dict.fromkeys(own)))}")
    return f"guessed columns: {', '.join(phrases)}" if phrases else ""


def _has_own_index(result: RunResult) -> bool:
    """Whether the user knows `index` as a field of the input. If not, a reader has made it up."""
    is_by_lines = has_key(result.rests_on, Key.LINE_ORDER) or has_key(result.rests_on, Key.BY_ROWS)
    chosen = {facts_of(one).get("drafted") for one in result.rests_on}
    is_guessed = any(account.reader == DRAFTED for account in result.trace.accounts)
    is_described = any(account.is_described for account in result.trace.accounts)
    return "index" in chosen or not (is_by_lines or is_guessed or is_described)


def _select_telling(result: RunResult) -> tuple[str, ...]:
    """Leaves out the assumptions that go without saying, or that only measurements make."""
    left_out: set[str] = set()
    if result.required:
        left_out.update(one for check in result.checks for one in check.rests_on)
    for check in result.checks:
        if check.required or check.verdict is Verdict.VIOLATED:
            left_out.difference_update(check.rests_on)

    left_out.update(one for one in result.rests_on if facts_of(one).get("obvious"))
    if result.verdict is not Verdict.VIOLATED:
        left_out.update(one for one in result.rests_on if facts_of(one).get("routine"))
    shown = tuple(one for one in result.rests_on if one not in left_out)
    if result.verdict is not Verdict.UNKNOWN:
        return shown

    # The reasons have named some guesses, and say where the end of the file matters.
    reasons = (reason for check in result.required for reason in check.reasons)
    named = {fork.chosen for fork in map(fork_of, reasons) if fork}
    spelled_out = [guess for guess in guesses_among(shown) if guess.chosen in named]
    return tuple(one for one in without_key(shown, Key.END_UNMARKED) if one not in spelled_out)
