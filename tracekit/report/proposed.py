"""Words a result whose mapping is only proposed: the proposal, what it would give, and what next."""

import re
from dataclasses import replace

from tracekit.analysis.result import RunResult
from tracekit.base.statements import facts_of
from tracekit.base.words import Style, listed
from tracekit.report.finding import beside
from tracekit.results import Verdict
from tracekit.trace.provenance.accounts import ON_TEMPLATES, Account

TENTATIVE = {"VIOLATED": "SUSPECTED", "HOLDS": "WOULD HOLD"}
CONVERTED = (
    "This file was converted with a guessed mapping that nobody has accepted. "
    "If the guess was right, add {accept}. If not, convert the logs again with --from."
)


def describe_proposals(result: RunResult, width: int, *, in_full: bool = False) -> str:
    """Returns the screen of each guess that a run was read with."""
    screens = (one.lay_out(width, in_full=in_full) for one in result.proposals)
    return "\n\n".join(map("\n".join, screens))


def without_proposed(result: RunResult) -> RunResult:
    """Leaves out what the screen of a proposal already says."""
    if not result.proposals:
        return result
    accounts = tuple(map(_without_templates, result.trace.accounts))
    checks = tuple(
        replace(check, violations=tuple(replace(one, guess="") for one in check.violations))
        for check in result.checks
    )
    rests_on = tuple(one for one in result.rests_on if "drafted" not in facts_of(one))
    trace = replace(result.trace, accounts=accounts)
    return replace(result, trace=trace, checks=checks, rests_on=rests_on)


def _without_templates(account: Account) -> Account:
    if not account.proposal:
        return account
    notes = tuple(note for note in account.notes if ON_TEMPLATES not in facts_of(note))
    return replace(account, templates=(), notes=notes)


def without_verdict_colors(style: Style) -> Style:
    """Returns a style that leaves the labels of `TENTATIVE` plain, for `make_tentative`."""
    return lambda text, role: text if text in TENTATIVE else style(text, role)


def make_tentative(text: str, style: Style) -> str:
    """Relabels the verdicts in the terminal's text as what an accepted guess would give."""

    def relabel(match: re.Match[str]) -> str:
        return beside(TENTATIVE[match[1]], [], style, Verdict.UNKNOWN)

    return re.sub(r"(?m)^(VIOLATED|HOLDS) {2,}", relabel, text)


def ask_to_accept(result: RunResult, accept: str = "--accept") -> str:
    """Says how to get a verdict.

    result: what the run would give if its guess were accepted.
    accept: how the user's interface spells that option.
    """
    if not result.proposals:
        return CONVERTED.format(accept=accept)
    files = listed([proposal.name for proposal in result.proposals])
    would_decide = result.verdict is not Verdict.UNKNOWN
    if accept == "--accept" and would_decide:
        return f"If these lines are right, add --accept. If not, accept them and edit {files}."
    if accept == "--accept":
        return f"Add --accept to save these lines as {files}. Edit that, and pass it with --from."
    editing = "To edit them, save result.proposal.text, and pass that file as format=."
    if would_decide:
        return f"If these lines are right, pass {accept} or format=result.proposal. {editing}"
    return editing
