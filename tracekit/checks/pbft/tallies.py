"""Counts the votes in a described log, whose lines may lack any field.

    r1 got commit from r2 for 7     Two lines are compared in the fields that both have, and a
    r1 got a commit for 7           line without a sender may be from anybody. So leaving a field
    r1 executes 7                   out only adds votes, and a shortfall is real.

If two lines share neither a sequence number nor a digest, each sender's k-th vote is taken to be
for the k-th request. That is a guess, so it can block a pass but proves nothing.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import product

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, mask_of, max_by_group, split_by_label, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count
from tracekit.checks.pbft.messages import MATCH, Messages, Pbft
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, answer
from tracekit.checks.rules.facts import NOT_KNOWN
from tracekit.checks.rules.rule import Finding, every
from tracekit.results import Violation
from tracekit.trace.schema import Kind

OWN_VOTE = Statement(Assumed.CONVENTION, "a replica need not log its own vote (assumed)")


@immutable
class Tally:
    """What replicas held when they took steps that need a quorum. Arrays have one item per step.

    Attributes
    ----------
    name: the name of the votes' events.
    votes, step: each vote that was counted, and the row of its step.
    answers: YES if the lines show a quorum, and NO if they prove that there was none.
    is_guessed: the count rests on the order of lines, or on votes without a sender.
    """

    name: str
    steps: Messages
    votes: Messages
    step: Int64
    answers: Answers
    is_guessed: Bool

    def witness(self, p: Pbft, case: int) -> tuple[list[str], Int64]:
        """Returns who had voted before a step, and where."""
        votes = self.votes[self.step == case].by("at")
        signers = [p.names[signer] for signer in unique(votes.signer[votes.signer >= 0])]
        if unnamed := int((votes.signer < 0).sum()):
            signers.append(count(unnamed, "unnamed replica"))
        is_shown = (votes.signer != votes.process) | isin(votes.at, votes.first("signer").at)
        return signers, votes.at[is_shown][:8]


def first_steps(p: Pbft, name: str) -> Messages:
    """Returns the first time that each honest replica itself takes a step for a request."""
    steps = p.lines(name)
    steps = steps[~p.kind(Kind.RECEIVE)[steps.at] & p.honest[steps.process]]
    is_named = (steps.sequence >= 0) | (steps.digest >= 0)
    unnamed = p.by_turn(steps[~is_named]).first("process", "sequence")
    named = steps[is_named].first("process", *MATCH)
    return named + steps[isin(steps.at, unnamed.at)]


def tally_prepares(p: Pbft, steps: Messages) -> Tally:
    """Counts the prepares of backups. The primary counts through its pre-prepare."""
    proposals = p.lines("pbft.pre_prepare") + p.proposals
    proposals = proposals[proposals.signer >= 0]
    has_views = all((some.view >= 0).all() for some in (steps, proposals, p.lines("pbft.prepare")))
    primary = np.full(len(steps), NOT_KNOWN)
    if has_views:
        views = proposals.per("view")
        primaries = views.where(~views.differ("signer")).facts.first("view")
        step, row = steps.join(primaries, "view")
        primary[step] = primaries.signer[row]
    elif len(unique(proposals.signer)) == 1 and not p.changes_views:
        primary[:] = proposals.signer[0]

    own_vote = _judge_own_votes(p, steps, "pbft.prepare")
    tally = tally_votes(p, steps, "pbft.prepare", own_vote, primary)
    if has_views:
        return tally
    # A view change that no line shows may have replaced the primary.
    lenient = tally_votes(p, steps, "pbft.prepare", own_vote, np.full(len(steps), NOT_KNOWN))
    return replace(tally, answers=np.maximum(tally.answers, np.minimum(lenient.answers, MAYBE)))


def judge_pre_prepares(p: Pbft, steps: Messages) -> Answers:
    """Whether each backup had a pre-prepare. It is YES wherever the lines would not show one."""
    proposals = p.lines("pbft.pre_prepare") + p.proposals
    step, row, is_guessed = _match(p, steps, proposals)
    had_one = mask_of(step[proposals.at[row] < steps.at[step]], len(steps))
    signed = proposals[proposals.signer >= 0]
    knows_primary = (steps.view >= 0) & steps.among(signed, "view")
    is_backup = p.shows(p.receipts("pbft.pre_prepare"))[steps.process]
    # A sender without a log may be this replica under another name.
    knows_primary &= is_backup | steps.among(signed[p.shows(p.first)[signed.signer]], "view")
    is_backup &= ~isin(steps.process, signed.signer) & (not p.changes_views)
    is_backup |= knows_primary & ~steps.among(signed, "view", process="signer")
    is_backup &= p.receipts("pbft.pre_prepare").any()

    # Later views may begin with requests that have no pre-prepare of their own.
    new_views = p.messages("pbft.new_view")
    _, lists_requests = p.listed_in(new_views.at, "new")
    saw_view_begin = steps.among(new_views[lists_requests], "process", "view")
    saw_view_begin |= isin(steps.view, p.all_views[:1])
    is_fine = had_one | ~is_backup | (~saw_view_begin & p.changes_views)
    is_proven = knows_primary & ~is_guessed & _logs_all(p, "pbft.pre_prepare")[steps.process]
    return answer(is_fine, known=is_fine | is_proven)


def tally_commits(p: Pbft) -> Tally:
    """Counts the commits before each execution."""
    # A request may be executed in a later view than the one in which it was committed.
    steps = first_steps(p, "pbft.execute")
    steps = replace(steps, view=np.full(len(steps), NOT_KNOWN))
    was_prepared = None
    if p.receipts("pbft.prepare").any():
        was_prepared = tally_prepares(p, steps).answers
    own_vote = _judge_own_votes(p, steps, "pbft.commit", was_prepared)
    return tally_votes(p, steps, "pbft.commit", own_vote)


def _judge_own_votes(
    p: Pbft, steps: Messages, name: str, was_entitled: Answers | None = None
) -> Answers:
    """Whether each replica had cast its own vote, which it may log late or not at all."""
    votes = p.lines(name)
    own = votes[votes.signer == votes.process]
    step, row, is_guessed = _match(p, steps, own)
    is_logged = mask_of(step, len(steps))
    logs_own = p.records_in_run(lambda run: run.named(name) & ~run.kind(Kind.RECEIVE))
    if logs_own.any():
        may_be_unlogged = (~logs_own | p.shows(p.kind(Kind.CRASH, Kind.RESTART)))[steps.process]
        answers = np.where(is_logged | is_guessed | may_be_unlogged, MAYBE, NO)
    else:
        # A replica from which nobody has such a vote may cast none, as the primary does.
        would_show = (votes.signer >= 0).all() and isin(votes.signer, votes.process).any()
        answers = np.where(would_show & ~isin(steps.process, votes.signer), MAYBE, YES)

    if was_entitled is not None:
        answers[(answers == MAYBE) & is_logged & ~is_guessed & (was_entitled == NO)] = NO
        answers = np.where(was_entitled == YES, YES, np.minimum(answers, MAYBE))
    elif name == "pbft.prepare":
        answers[is_logged] = YES
    answers[step[own.at[row] < steps.at[step]]] = YES
    return answers


def tally_votes(
    p: Pbft, steps: Messages, name: str, own_vote: Answers, primary: Int64 | None = None
) -> Tally:
    """Counts the votes with a name that came before each step.

    primary: for each step, the replica that counts without a vote, or -1 if it is not known which.
    """
    votes = p.lines(name)
    step, row, by_turn = _match(p, steps, votes)
    # A replica without any commit for a request may have fetched it from others.
    is_comparable = mask_of(step, len(steps))
    is_counted = votes.at[row] < steps.at[step]
    if primary is not None:
        is_comparable = isin(steps.process, steps.process[step])
        is_counted &= (votes.signer[row] != primary[step]) | (primary[step] < 0)
        own_vote = np.where(primary == steps.process, NO, own_vote)
    votes = votes[row[is_counted]]
    step = step[is_counted]

    of_others = votes.signer != votes.process
    signers = _count_signers(votes[of_others], step[of_others], len(steps))
    signers += primary is not None
    has_quorum = p.enough(signers + (own_vote == YES)) == YES
    is_proven = p.enough(signers + (own_vote != NO)) == NO
    is_proven &= is_comparable & ~by_turn & _logs_all(p, name)[steps.process]
    has_quorum &= p.receipts(name).any()
    answers = answer(has_quorum, known=has_quorum | is_proven)
    return Tally(
        name, steps, votes, step, answers, by_turn | mask_of(step[votes.signer < 0], len(steps))
    )


def _count_signers(votes: Messages, step: Int64, steps: int) -> Int64:
    """Returns, for each step, the most replicas that voted for the same thing."""
    stated = [field for field in MATCH if (votes.columns[field] >= 0).all()]
    signer = np.where(votes.signer >= 0, votes.signer, -1 - votes.at)
    distinct = replace(votes, at=step, signer=signer).first("at", "signer", *stated)
    groups = distinct.per("at", *stated)
    return max_by_group(groups.facts.at[groups.bounds[:-1]], np.diff(groups.bounds), steps, 0)


def _match(p: Pbft, steps: Messages, votes: Messages) -> tuple[Int64, Int64, Bool]:
    """Pairs steps with their replicas' votes, and says which steps were paired by turn."""
    step_rows = [np.empty(0, np.int64)]
    vote_rows = [np.empty(0, np.int64)]
    by_turn = np.full(len(steps), False)
    for (rows, fields), (others, other_fields) in product(_by_fields(steps), _by_fields(votes)):
        some_steps = steps[rows]
        some_votes = votes[others]
        shared = fields & other_fields
        # One line may print the request and the other its hash.
        if not isin(some_steps.digest, some_votes.digest).any():
            shared -= {"digest"}
        # A request that is made several times does not identify a step.
        if (
            "sequence" not in shared
            and some_steps.per("process", "digest").differ("sequence").any()
        ):
            shared -= {"digest"}
        if shared <= {"view"}:
            by_turn[rows] = True
            some_steps = p.by_turn(some_steps)
            some_votes = p.by_turn(some_votes)
            shared = {"sequence"}
        step, vote = some_steps.join(some_votes, "process", *sorted(shared))
        step_rows.append(rows[step])
        vote_rows.append(others[vote])
    return np.concatenate(step_rows), np.concatenate(vote_rows), by_turn


def _by_fields(messages: Messages) -> Iterator[tuple[Int64, set[str]]]:
    """Yields the rows of the messages that have the same fields, and those fields."""
    sort = 4 * (messages.view >= 0) + 2 * (messages.sequence >= 0) + (messages.digest >= 0)
    for rows in split_by_label(sort).values():
        yield rows, {field for field in MATCH if messages.columns[field][rows[0]] >= 0}


def _logs_all(p: Pbft, name: str) -> Bool:
    """Shape (names,): the processes that log every receipt of such a message."""
    return p.starts & p.records_in_run(lambda run: run.receipts(name))


def judge_tally(p: Pbft, tally: Tally, describe: Callable[[int], Violation]) -> Finding:
    """Every step needs a quorum. One that rests on a guess does not count as examined."""
    phase = tally.name.removeprefix("pbft.").replace("_", "-")
    why = Statement(Why.EVENTS_MISSING, f"no line shows that a replica receives a {phase}")
    undecided = np.flatnonzero(tally.answers == MAYBE)
    if len(undecided) and p.receipts(tally.name).any():
        case = int(undecided[0])
        doubt = "some messages may not be logged"
        if tally.is_guessed[case]:
            doubt = "the lines may not show every message with its {sequence} and {peer}"
        elif p.trace.run.f is None and p.quorum > p.n // 2 + 1:
            doubt += f", or f may be less than {p.f} (set assume.f in tracekit.toml)"
        sentence = f"{describe(case).summary} But {doubt}."
        why = Statement(Why.EVENTS_MISSING, sentence, excusable=False)
        if tally.is_guessed[case] and phase == "commit" and tally.steps.sequence[case] < 0:
            why = why.with_step(p.how_to_number)

    unproven = int((tally.is_guessed & (tally.answers == YES)).sum())
    remark = f"to confirm quorums of {phase}s, mark {{sequence}} and {{peer}}" if unproven else ""
    return every(
        tally.steps,
        tally.answers,
        describe,
        why,
        examined=None if len(undecided) else len(tally.steps) - unproven,
        remark=remark,
        rests_on=(*p.rests_on, OWN_VOTE),
    )
