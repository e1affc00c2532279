"""View changes in PBFT (Castro & Liskov 1999, 4.4): what a new view must keep."""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.pbft import tallies
from tracekit.checks.pbft.messages import Entries, Messages, Pbft
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers
from tracekit.checks.rules.rule import Finding, every, never, rule, together
from tracekit.results import Violation
from tracekit.trace.schema import Kind

UNRECORDED_START = Statement(
    Why.FIELD_MISSING,
    "its initial requests are not recorded (pbft.stable, pbft.prepared_*, pbft.new_*)",
)


@rule(
    Pbft,
    "pbft.view-change",
    "new view",
    method="each new view against the requests prepared before it",
    reads=(),
)
def view_change(p: Pbft) -> Finding:
    """A new view keeps, for every number above the stable checkpoint, what was prepared in the
    highest view.
    """
    views = _new_views(p)
    dropped, filled, known = _mistakes(p, views.at)
    quorum_proof: Answers = np.where(
        p.present("pbft.signers")[views.at], p.quorum_proof(views.at), YES
    )

    def alone(i: int) -> Violation:
        at = int(views.at[i])
        return _describe_early_view(p, at, p.signers(at))

    has_quorum = every(
        views,
        np.where(known | (quorum_proof == NO), quorum_proof, MAYBE),
        alone,
        UNRECORDED_START,
        certain=np.full(len(views), True),
    )
    drops_nothing = never(
        dropped,
        lambda i: _describe_dropped(p, dropped[[i]]),
        certain=np.full(len(dropped), True),
        examined=0,
    )
    invents_nothing = never(
        filled,
        lambda i: _describe_filled(p, filled[[i]]),
        certain=np.full(len(filled), True),
        examined=0,
    )
    return together(
        p,
        "new view",
        *_count_view_changes(p),
        has_quorum,
        drops_nothing,
        invents_nothing,
        reasons=p.incomplete("pbft.new_view"),
        rests_on=p.rests_on,
    )


def _count_view_changes(p: Pbft) -> list[Finding]:
    """Judges the described new views that list no signers by the view changes before them."""
    if not p.logging.is_free_form or not p.receipts("pbft.view_change").any():
        return []
    views = tallies.first_steps(p, "pbft.new_view")
    views = views[~p.present("pbft.signers")[views.at] & (views.view >= 0)]
    tally = tallies.tally_votes(p, views, "pbft.view_change", np.full(len(views), YES))

    def describe(case: int) -> Violation:
        at = int(views.at[case])
        signers, _ = tally.witness(p, case)
        return _describe_early_view(p, at, list(dict.fromkeys([p.name(at), *signers])))

    return [replace(tallies.judge_tally(p, tally, describe), examined=0)]


def _describe_early_view(p: Pbft, at: int, signers: list[str]) -> Violation:
    return p.violation(
        "new-view-without-quorum",
        f"{_who_began(p, at)} view {p.view[at]} with view changes only from "
        f"{listed(signers)}. It must have them from {count(p.quorum, 'different replica')}.",
        [(at, p.text(at))],
        facts={"view": p.view[at], "signers": signers, "needed": p.quorum},
    )


def _new_views(p: Pbft) -> Messages:
    """The new views to judge.

    One from an honest primary counts once, at its send if that is recorded. One from a Byzantine
    primary counts at each honest replica that enters it.
    """
    views = p.messages("pbft.new_view")
    entered = p.messages("pbft.enter_view")
    own = p.honest[views.signer]
    views = replace(views, process=np.where(own, views.signer, views.process))
    views = p.in_file_order(
        views[own | (p.honest[views.process] & views.among(entered, "process", "view"))]
    )
    return views[order_by(p.kind(Kind.RECEIVE)[views.at])].first("process", "view").by("at")


def _mistakes(p: Pbft, at: Int64) -> tuple[Entries, Entries, Bool]:
    """The requests that new views drop or invent, and which new views record enough to tell."""
    stable = p.numbers("pbft.stable")
    prepared, reported = p.listed_in(at, "prepared")
    new, begun = p.listed_in(at, "new")
    known = reported & begun & (stable[at] >= 0)
    prepared, new = (
        e[isin(e.at, at[known]) & (e.sequence > stable[e.at])] for e in (prepared, new)
    )
    latest = prepared[order_by(prepared.at, prepared.sequence, -prepared.view)].first(
        "at", "sequence"
    )

    # Two requests are prepared for one number and view only if too many replicas are Byzantine.
    # Either will do then.
    latest_too = prepared[prepared.among(latest, "at", "sequence", "view")]
    kept = latest_too[latest_too.among(new, "at", "sequence", "digest")]
    invented = new[
        ~new.among(prepared, "at", "sequence") & new.among(p.messages("pbft.request"), "digest")
    ]
    return latest[~latest.among(kept, "at", "sequence")], invented, known


def _who_began(p: Pbft, at: int) -> str:
    """``n2 began``, or, where a Byzantine primary did, ``n3 entered``."""
    signer = p.signer[at]
    return f"{p.names[signer]} began" if p.honest[signer] else f"{p.name(at)} entered"


def _describe_dropped(p: Pbft, entry: Entries) -> Violation:
    at = int(entry.at[0])
    request = p.text_of(entry.digest[0])
    number = entry.sequence[0]
    new, _ = p.listed_in(entry.at, "new")
    given = new.digest[new.sequence == number]
    instead = f"assigns that number to {p.text_of(given[0])}" if len(given) else "leaves it out"
    changes = p.messages("pbft.view_change")
    changes = changes[(changes.view == p.view[at]) & (changes.process == p.signer[at])]
    reports, _ = p.listed_in(changes.at, "prepared")
    reported_at = reports.at[reports.among(entry, "view", "sequence", "digest")][:1]
    return p.violation(
        "prepared-request-dropped",
        f"{_who_began(p, at)} view {p.view[at]} without {request}, "
        f"which was prepared for sequence number {number} in view {entry.view[0]}. "
        f"The new view {instead}, but it must keep every prepared request.",
        [
            *((position, f"{p.text(position)}, {request} prepared") for position in reported_at),
            (at, f"{p.text(at)}, without {request}"),
        ],
        facts={"view": p.view[at], "sequence": number, "request": request},
    )


def _describe_filled(p: Pbft, entry: Entries) -> Violation:
    at = int(entry.at[0])
    request = p.text_of(entry.digest[0])
    number = entry.sequence[0]
    return p.violation(
        "gap-filled-with-request",
        f"{_who_began(p, at)} view {p.view[at]} with {request} at sequence number {number}, "
        "for which nothing was prepared. Such numbers must get the null request.",
        [(at, p.text(at))],
        facts={"view": p.view[at], "sequence": number, "request": request},
    )
