"""Words the choice between the two readings of a guess. Neither is recommended, because only the
user knows which is true::

    --join if they are one run (VIOLATED); --separate if not (HOLDS)
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from tracekit.analysis.verdicts.doubts import SUSPECTED, Fork, fork_of
from tracekit.report.plain_words import reword_choice, substitute
from tracekit.results import CheckResult, Verdict

CONDITIONS = {
    "they do": "the lines are in order",
    "it does": "those times are right",
    "it is not": "that is wrong",
    "that is meant": "you mean that field",
}
"""Stored readings that are unclear without the sentence before them."""
ACTIONS = {
    r"give them a template": r"give them a template, as in --line 'TEXT => VERB'",
    r"describe them with => ignore": r"add --line 'TEXT => ignore'",
    r"put each server's log in a separate file": r"log each server to a separate file",
    r"describe how transactions end, with the verbs .*": (
        r"describe their ends, as in --line 'TEXT => txn-commit', and likewise txn-abort"
    ),
    r"(if it means nil, select such rows first), with (.*)": (
        r"\1, as in --line \2; if not, log the value"
    ),
    r"in the draft .*, map `\S+` in such lines, and then delete .*": (
        r"describe those lines and all others that matter, as in --line 'TEXT => VERB'"
    ),
}
"""By pattern, the stored steps that do not say what to type."""
OUTCOMES = re.compile(
    r"(?P<option>--line .*), if their outcome is unknown; to confirm the guess, use (?P<other>\w+)"
)
LENGTHEN = re.compile(r"write \{(?P<name>\S+)\.\.\.\}, followed by any fixed text that ends it")
RENAME = re.compile(r"rename `(?P<old>\w+)` to `(?P<new>\w+)`")
CALL_IT = re.compile(r"call it (?P<new>`\w+`)")
IN_FILE = re.compile(r"in (?:the draft \(.*?\)|\S+), ")
TO_THE_END = "it takes the rest of the message"


def offer_readings(fork: Fork, checks: Sequence[CheckResult], templates: Sequence[str]) -> str:
    """Returns one step that has both readings.

    checks: all that are shown together. A verdict is given only if it is known for them all.
    templates: the ``--line`` options that read the log.
    """
    fork = _in_plain_words(fork, templates)
    if fork.if_so == fork.if_not:
        return fork.if_so

    forks = [_only_fork(check) for check in checks]
    own = [
        one for one in forks if one and (one.chosen, one.evidence) == (fork.chosen, fork.evidence)
    ]
    verdict_if_so = verdict_if_not = ""
    if len(own) == len(checks):
        verdict_if_so = _worst([one.verdict_if_so for one in own])
        verdict_if_not = _worst([one.verdict_if_not for one in own])

    if fork.if_not.startswith("--") and not fork.if_so.startswith("--"):  # An option comes first.
        first = _offer(fork.if_not, f"if {reword_choice(fork.chosen)}", verdict_if_not)
        return f"{first}; {_offer(fork.if_so, 'if not', verdict_if_so)}"
    in_file = IN_FILE.match(fork.if_so)
    where = in_file[0] if in_file and fork.if_not.startswith(in_file[0]) else ""
    first = _offer(fork.if_so.removeprefix(where), f"if {fork.reading}", verdict_if_so)
    second = _offer(fork.if_not.removeprefix(where), "if not", verdict_if_not)
    return f"{where}{first}; {second}"


def _only_fork(check: CheckResult) -> Fork | None:
    """Returns a check's fork, if choosing a reading leaves no other doubt."""
    reasons = [reason for reason in check.reasons if not reason.startswith(SUSPECTED)]
    forks = list(filter(None, map(fork_of, reasons)))
    if len(forks) != 1:
        return None
    # If the guess itself leaves the check undecided, the other reasons only say why.
    return forks[0] if len(reasons) == 1 or not forks[0].verdict_if_not else None


def _worst(verdicts: Sequence[str]) -> str:
    if Verdict.VIOLATED in verdicts:
        return Verdict.VIOLATED.value
    return Verdict.HOLDS.value if all(verdicts) else ""


def _offer(action: str, condition: str, verdict: str) -> str:
    offer = f"{action} {condition}" if action.startswith("--") else f"{condition}, {action}"
    return f"{offer} ({verdict.upper()})" if verdict else offer


def _in_plain_words(fork: Fork, templates: Sequence[str]) -> Fork:
    if match := LENGTHEN.fullmatch(fork.if_so):
        return _about_cut_value(fork, match["name"], templates)
    if match := OUTCOMES.fullmatch(fork.if_so):
        option = match["option"]
        confirm = option.replace("info_if", match["other"], 1)
        return fork._replace(reading="their outcome is unknown", if_so=option, if_not=confirm)

    if_so = substitute(fork.if_so, ACTIONS)
    if_not = substitute(fork.if_not, ACTIONS)
    if match := CALL_IT.fullmatch(if_so):
        if_so = f"rename {fork.chosen.partition(' is not ')[0]} to {match['new']}"
    return fork._replace(
        reading=CONDITIONS.get(fork.reading, fork.reading),
        if_so=_as_replacement(if_so, templates),
        if_not=_as_replacement(if_not, templates),
    )


def _about_cut_value(fork: Fork, name: str, templates: Sequence[str]) -> Fork:
    """Says what to type for a placeholder that may have taken only the start of a value."""
    placeholder = f"{{{name}}}"
    lengthen = f"replace {placeholder} with {{{name}...}}"
    if fork.reading != TO_THE_END:
        lengthen += " and the text that follows the value"
    # A `...` after the placeholder would still take the other words.
    if any(f"{placeholder} ..." in line for line in templates):
        lengthen += ", and delete the ... after it"
    elif any(f"{{{name}...}} ..." in line for line in templates):
        lengthen = f"delete the ... after {{{name}...}}"

    _, has_example, example = fork.evidence.partition(", as in ")
    return fork._replace(
        reading=f"the {name} is {example}" if has_example else fork.reading,
        if_so=lengthen,
        if_not=f"write {placeholder}{{...}}",
    )


def _as_replacement(action: str, templates: Sequence[str]) -> str:
    """Turns the renaming of a field into what to type, if the field is a placeholder."""
    match = RENAME.fullmatch(action)
    if match and any(f"{{{match['old']}}}" in line for line in templates):
        return f"replace {{{match['old']}}} with {{{match['new']}}}"
    return action
