"""Decides a rule if a log has several tests that use the same ids, as under ``go test -count 2``.

If the tests share a system, ord-1 is one order, which was charged twice. If not, it is two orders.
So the rule is decided both ways, and a verdict stands if the two agree.
"""

from copy import copy

import numpy as np

from tracekit.analysis.ids.owners import Mentions
from tracekit.analysis.ids.stories import Stories
from tracekit.analysis.verdicts.doubts import ambiguity, withdraw
from tracekit.base.arrays import Bool, Int64, combine_codes, isin
from tracekit.inputs.parse.runners.output import RunnerOutput
from tracekit.results import CheckResult, Verdict
from tracekit.trace.provenance.guesses import ONE_AT_A_TIME, Guess, guess_shared_servers

OUTCOMES = {Verdict.HOLDS: "it holds.", Verdict.VIOLATED: "it is violated."}


class IdsByTest:
    """The ids of a run, if each test has its own.

    Attributes
    ----------
    stories: with an id for each test that uses it. The lines of mixed tests belong to none.
    begins_again: whether some id's first step is repeated in another test.
    """

    def __init__(self, shared: Stories, tests: Int64, is_mixed: Bool) -> None:
        mentions = shared.mentions
        kept = mentions[~is_mixed[mentions.rows]]
        _, firsts, ids = np.unique(
            combine_codes(kept.ids, tests[kept.rows]), return_index=True, return_inverse=True
        )
        owners = copy(shared.owners)
        owners.names = shared.names.take(kept.ids[firsts])
        owners.mentions = Mentions.of(ids, kept.rows)
        self.stories = Stories(owners, shared.trace)

        opening = mentions.firsts.rows[mentions.ids]
        is_later = tests[mentions.rows] != tests[opening]
        shapes = shared.shapes.codes
        self.begins_again = bool((is_later & (shapes[mentions.rows] == shapes[opening])).any())
        self.guess = _guess_shared(shared, mentions.rows[is_later], is_mixed)

    def weigh(self, shared: CheckResult, apart: CheckResult) -> CheckResult:
        """Returns a rule's result, given those for one system and for one in each test."""
        if shared.verdict is apart.verdict:
            return apart if apart.verdict is Verdict.VIOLATED else shared
        if shared.verdict is Verdict.HOLDS and not self.begins_again:
            return shared  # One test may finish what another has begun.
        outcome = OUTCOMES.get(apart.verdict, "it cannot be decided.")
        return withdraw(shared, ambiguity(shared, self.guess, self.guess.alternatives[0], outcome))


def find_ids_by_test(stories: Stories) -> IdsByTest | None:
    """Returns the other reading of the ids, unless each has all its lines in one test anyway."""
    output = RunnerOutput(stories.journal.messages)
    if not output.has_runner:
        return None
    mentions = stories.mentions
    owners = output.find_owners(mentions.rows)
    tests = np.zeros(len(stories.journal), np.int64)
    tests[mentions.rows] = combine_codes(owners.test, owners.case)
    is_mixed = isin(np.arange(len(tests)), mentions.rows[owners.is_mixed])
    is_in_one_test = tests[mentions.rows] == tests[mentions.firsts.rows[mentions.ids]]
    if is_in_one_test.all() and not is_mixed.any():
        return None
    return IdsByTest(stories, tests, is_mixed)


def _guess_shared(stories: Stories, later_rows: Int64, is_mixed: Bool) -> Guess:
    place = stories.journal.place
    if is_mixed.any():
        evidence = f"more than one may have printed {place(int(is_mixed.argmax()))}"
        return guess_shared_servers(evidence, ONE_AT_A_TIME)
    return guess_shared_servers(f"another test uses the same id at {place(int(later_rows.min()))}")
