"""A leader that commits in the very event in which it is first seen to lead."""

import pytest

from tests.support.examples import recording
from tracekit.analysis.whole import analyze

RUN = """
    n1 raft.init raft.role=follower raft.term=1 raft.commit=0 raft.log_from=1 raft.entry_terms=[1]
    n2 raft.init raft.role=follower raft.term=1 raft.commit=0 raft.log_from=1 raft.entry_terms=[1]
    n3 raft.init raft.role=follower raft.term=1 raft.commit=0 raft.log_from=1 raft.entry_terms=[1]
    n1 raft.become_leader raft.role=leader raft.term=2 raft.log_from=2 raft.entry_terms=[2] raft.commit={commit}
    n1 send raft.append_entries message=1 peer=n2 raft.message_entries=1
    n2 receive raft.append_entries message=1 peer=n1 raft.term=2 raft.log_from=2 raft.entry_terms=[2]
    n2 send raft.append_entries_response message=2 peer=n1
    n1 receive raft.append_entries_response message=2 peer=n2
"""


@pytest.mark.parametrize(("commit", "anomalies"), [(2, ["committed-without-quorum"]), (1, [])])
def test_only_an_entry_of_its_own_term_is_its_own_commit(commit, anomalies):
    result = analyze(
        recording(RUN.format(commit=commit)),
        check=["raft.commit-quorum", "raft.commit-current-term"],
    )
    assert [violation.anomaly for violation in result.violations] == anomalies
