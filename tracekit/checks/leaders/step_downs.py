"""Why each leader stepped down, as far as the recording shows, and who campaigned first."""

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, ends_run, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.leaders.elections import highest_term_at, terms_at
from tracekit.checks.leaders.reigns import CRASHED, STEPPED_DOWN, Reigns
from tracekit.checks.leaders.roles import Roles
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.rules.facts import Facts
from tracekit.trace.schema import Kind
from tracekit.vocabulary import server

CUT_OFF = "while a partition cut it off from the majority"
CAUSES = (
    ("shutdown", "it was shut down"),
    ("transfer", "it transferred leadership to {candidate}"),
    ("partition", f"it learned of {{term}}, which began {CUT_OFF}"),
    ("higher-term", "it learned of {term}"),
    ("partition", f"it stepped down {CUT_OFF}"),
    ("no-quorum", "it lost contact with the majority"),
    ("removed", "a membership change removed it"),
)
"""The code and the words of each cause. Codes appear in the JSON result and never change."""
HIGHER_TERM = 3
PARTITIONS = ("fault.partition", "fault.one-way-partition")
LOG_LOST_QUORUM = ("etcd", "hashicorp/raft")
"""If a leader of these systems stops serving and resigns at once, it has logged a lost quorum."""


@immutable
class StepDowns(Facts):
    """The end of each reign. Unknown values are -1.

    Attributes
    ----------
    cause: an index into `CAUSES`.
    term, candidate: the leader's new term, and the only candidate for the term after its own.
    challenger: that candidate, if another server took over and nothing else ended the reign.
    is_deposed: whether the leader stepped down for a term in which only that candidate ran.
    """

    cause: Int64
    term: Int64
    candidate: Int64
    challenger: Int64
    is_deposed: Bool


def explain_step_downs(roles: Roles, reigns: Reigns, time: Int64) -> StepDowns:
    """Returns one fact for each reign."""
    view = roles.view
    until = reigns.until
    is_shut_down = view.named(server.STOPPING)[until]
    # A leader that is next seen campaigning or leading has not logged why it stopped.
    has_resigned = (reigns.ending == STEPPED_DOWN) & ~(roles.stands | roles.leads)[until]
    new_term = highest_term_at(view, until)
    is_outbid = has_resigned & (reigns.term >= 0) & (new_term > reigns.term)
    gave_up = has_resigned & (new_term <= reigns.term)

    first, candidate = _find_candidacies(roles, time, until, reigns.term + 1)
    new_term_began, new_candidate = _find_candidacies(roles, time, until, new_term)
    is_called = view.named("raft.timeout_now") & view.kind(Kind.RECEIVE)
    is_called |= view.before(is_called) == 1
    is_transfer = has_resigned & (candidate >= 0) & is_called[first]

    moment = np.select([is_outbid, gave_up], [new_term_began, until], -1)
    is_cut_off, is_removed = _check_voters(roles, reigns, time, concat(time, -1)[moment])
    lacks_quorum = view.named(server.NOT_SERVING)[until - 1]
    lacks_quorum &= view.trace.run.system in LOG_LOST_QUORUM
    conditions = [is_shut_down, is_transfer, is_outbid & is_cut_off, is_outbid]
    conditions += [gave_up & is_cut_off, gave_up & lacks_quorum, gave_up & is_removed]
    cause = np.select(conditions, range(len(CAUSES)), -1)

    is_excused = (reigns.ending == CRASHED) | ((cause >= 0) & (cause != HIGHER_TERM))
    is_excused |= has_resigned & (new_term == reigns.term)
    has_lost = ~ends_run(view.sections.of(reigns.at)) & (np.roll(reigns.leader, -1) != candidate)
    has_lost &= (np.roll(reigns.term, -1) > reigns.term + 1) & (candidate != reigns.leader)
    challenger = np.where(has_lost & ~is_excused & (reigns.term >= 0), candidate, -1)
    is_deposed = is_outbid & (new_candidate == candidate) & (new_term < np.roll(reigns.term, -1))
    return StepDowns(until, cause, new_term, candidate, challenger, is_deposed)


def _find_candidacies(roles: Roles, time: Int64, at: Int64, term: Int64) -> tuple[Int64, Int64]:
    """Returns the first candidacy for each of some Raft terms, and its candidate if it had no rival."""
    view = roles.view
    is_candidacy = roles.stands & ~roles.tentative
    if not is_candidacy.any():  # hashicorp/raft does not say which ones are pre-votes.
        is_candidacy = roles.stands & ~view.named("raft.become_pre_candidate")
    stands = np.flatnonzero(is_candidacy & (roles.term >= 0) & isinstance(view, ServerStates))
    stands = stands[order_by(time[stands])]
    campaigns = terms_at(view, stands, roles.term[stands])
    which, match = terms_at(view, at, term).join(campaigns, "section", "term")

    first = np.full(len(at), -1)
    found, earliest = np.unique(which, return_index=True)
    first[found] = stands[match[earliest]]
    candidate = np.where(first >= 0, view.process[first], -1)
    has_rival = view.process[stands[match]] != candidate[which]
    candidate[which[has_rival]] = -1
    return first, candidate


def _check_voters(roles: Roles, reigns: Reigns, time: Int64, moment: Int64) -> tuple[Bool, Bool]:
    """Returns which leaders were cut off from a majority at some times, and which ended as no voter."""
    view = roles.view
    is_cut_off = np.zeros(len(reigns), np.bool_)
    is_removed = np.zeros(len(reigns), np.bool_)
    if not isinstance(view, ServerStates):
        return is_cut_off, is_removed
    changes = np.flatnonzero(view.named(*PARTITIONS, "fault.flapping-partition", "fault.heal"))
    changes = changes[order_by(time[changes])]
    network = concat(changes, -1)[np.searchsorted(time[changes], moment) - 1]
    is_split = (network >= 0) & view.named(*PARTITIONS)[network] & (time[changes] >= 0).all()
    configured = view.carry_forward(np.arange(len(time)), view.present("raft.voters"))[reigns.until]
    ever_voters = set(view.distinct("raft.voters"))

    for k in np.flatnonzero((reigns.ending == STEPPED_DOWN) & (is_split | (configured >= 0))):
        leader = view.names[reigns.leader[k]]
        voters = {view.names[code] for code in view.members}
        if configured[k] >= 0:
            voters = set(_read_list(view, "raft.voters", configured[k]))
            outgoing = _read_list(view, "raft.voters_outgoing", configured[k])
            is_removed[k] = leader in ever_voters - voters and not outgoing
        groups = _read_list(view, "fault.groups", network[k]) if is_split[k] else []
        sides = [set(group.split()) for group in groups]
        near = set().union(*(side for side in sides if leader in side))
        far = set().union(*sides) - near
        is_cut_off[k] = bool(near and voters) and 2 * len(far & voters) >= len(voters)
    return is_cut_off, is_removed


def _read_list(view: ServerStates, column: str, at: int) -> list[str]:
    lists = view.trace.lists(column)
    return (lists and lists.at(int(view.rows[at]))) or []
