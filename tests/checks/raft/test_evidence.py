"""What a recording shows in another way than usual counts, and what it leaves out is held against
nobody.
"""

from dataclasses import replace

import pytest

from tests.support.examples import recording
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import Verdict
from tracekit.trace.trace import SetAside, SetAsides

HOLDS = Verdict.HOLDS
VIOLATED = Verdict.VIOLATED
UNKNOWN = Verdict.UNKNOWN
NOT_APPLICABLE = Verdict.NOT_APPLICABLE

ELECTIONS = {
    "a vote whose sender the message's other end shows": ("leader-quorum", HOLDS, """
        b raft.init                        raft.term=0 raft.role=follower raft.vote=""
        c raft.init                        raft.term=0 raft.role=follower raft.vote=""
        a raft.become_candidate            raft.term=4 raft.role=candidate raft.vote=a
        a send raft.request_vote           message=1 raft.message_term=4
        c receive raft.request_vote        message=1 raft.message_term=4
        c send raft.request_vote_response  message=2 raft.message_term=4 raft.message_reject=false
        a receive raft.request_vote_response  message=2 raft.message_term=4 raft.message_reject=false
        a raft.become_leader               raft.role=leader
    """),
    "a vote of which nobody knows who sent it": ("leader-quorum", UNKNOWN, """
        b raft.init                        raft.term=0 raft.role=follower raft.vote=""  index=0
        c raft.init                        raft.term=0 raft.role=follower raft.vote=""  index=1
        a raft.become_candidate            raft.term=4 raft.role=candidate raft.vote=a  index=2
        a receive raft.request_vote_response  raft.message_term=4 raft.message_reject=false  index=3
        a raft.become_leader               raft.role=leader  index=4
    """),
    "a vote of a process that recorded nothing": ("leader-quorum", HOLDS, """
        a raft.become_candidate               raft.term=2 raft.role=candidate raft.vote=a  index=3
        a receive raft.request_vote_response  peer=b raft.message_term=2 raft.message_reject=false  index=4
        a raft.become_leader                  raft.role=leader  index=5
        c raft.state                          raft.term=0 raft.vote=""  index=8
    """),
    "numbers that every process counts for itself order nothing": ("leader-quorum", HOLDS, """
        a raft.become_candidate  raft.term=1 raft.role=candidate raft.vote=a  index=1
        a raft.become_leader     raft.role=leader  index=2
        b raft.init              raft.term=0 raft.vote=""  index=1
        b raft.state             raft.term=1 raft.vote=a  index=3
    """),
    "a voter whose first events are missing": ("leader-quorum", UNKNOWN, """
        a raft.init              raft.term=0 raft.role=follower raft.vote=""  index=0
        a raft.become_candidate  raft.term=1 raft.role=candidate raft.vote=a  index=1
        a raft.become_leader     raft.role=leader  index=2
        b raft.state             raft.term=3 raft.vote=""  index=3
    """),
    "who follows in a term does not lead it": ("election-safety", UNKNOWN, """
        a raft.become_leader  raft.term=5
        b raft.state          raft.term=5 raft.role=follower
        b raft.become_leader
    """),
    "who was elected after it heard of a later term": ("election-safety", UNKNOWN, """
        a raft.become_leader                  raft.term=5
        b raft.become_candidate               raft.term=5
        b receive raft.request_vote_response  peer=c raft.message_term=6 raft.message_reject=false
        b raft.become_leader
    """),
}  # fmt: skip

LOGS = {
    "a candidate that has entries and records no log": ("vote-up-to-date", UNKNOWN, """
        a raft.init              raft.term=1 raft.vote=""  index=0
        b raft.init              raft.term=1 raft.vote=""  index=1
        a raft.append_entries    raft.log_from=1 raft.entry_terms=[1,1]  index=2
        b raft.apply             raft.apply_index=2 raft.apply_term=1  index=3
        b raft.become_candidate  raft.term=2 raft.vote=b  index=4
        a raft.state             raft.term=2 raft.vote=b  index=5
    """),
    "the end of a log that is recorded with the vote": ("vote-up-to-date", VIOLATED, """
        b raft.init                  raft.term=3 raft.vote=""
        b receive raft.request_vote  peer=a raft.message_term=4 raft.message_log_term=2 raft.message_index=9 \
                                     raft.term=4 raft.vote=a raft.last_index=4 raft.last_term=3
    """),
    "a copy that only the last index shows": ("commit-quorum", HOLDS, """
        a raft.init           raft.term=0 raft.commit=0 raft.last_index=0  index=0
        b raft.init           raft.term=0 raft.commit=0 raft.last_index=0  index=1
        a raft.become_leader  raft.term=2  index=2
        a raft.propose        raft.log_from=1 raft.entry_terms=[2,2]  index=3
        b raft.state          raft.term=2 raft.last_index=2 raft.last_term=2  index=4
        a raft.commit         raft.commit=2  index=5
    """),
    "a last index that shows that there was no copy, though a log was recorded late": ("commit-quorum", VIOLATED, """
        a raft.init     raft.term=3 raft.role=leader raft.commit=2 raft.last_index=2  index=0
        b raft.init     raft.term=3 raft.role=follower raft.commit=2 raft.last_index=0  index=1
        b raft.state    raft.log_from=1 raft.entry_terms=[1,3]  index=2
        a raft.propose  raft.log_from=3 raft.entry_terms=[3]  index=3
        a raft.commit   raft.commit=3  index=4
        b raft.state    raft.last_index=2  index=5
    """),
    "a leader that knows an entry to be committed and records no log": ("leader-completeness", UNKNOWN, """
        a raft.init            raft.term=1 raft.commit=0
        b raft.init            raft.term=1 raft.commit=0
        b raft.append_entries  raft.log_from=1 raft.entry_terms=[1,1] raft.commit=2
        a raft.commit          raft.commit=2
        a raft.become_leader   raft.term=4
    """),
    "messages that arrive before they are sent": ("commit-quorum", UNKNOWN, """
        a receive ping                           message=2 peer=b
        a send ping                              message=1 peer=b
        b receive ping                           message=1 peer=a
        b send ping                              message=2 peer=a
        a raft.become_leader                     raft.term=1 raft.commit=0 raft.log_from=1 raft.entry_terms=[1]
        a send raft.append_entries               message=3 peer=b
        b receive raft.append_entries            message=3 peer=a raft.log_from=1 raft.entry_terms=[1]
        b send raft.append_entries_response      message=4 peer=a
        a receive raft.append_entries_response   message=4 peer=b
        a raft.commit                            raft.commit=1
    """),
    "entries that are dropped at a new term": ("truncate-on-conflict", VIOLATED, """
        b raft.init                    raft.term=1 raft.log_from=1 raft.entry_terms=[1,1]
        b receive raft.append_entries  peer=a raft.log_from=3 raft.entry_terms=[1]
        b raft.become_follower         raft.term=2 raft.log_from=2 raft.entry_terms=[]
    """),
    "entries that give way to others": ("truncate-on-conflict", HOLDS, """
        b raft.init                    raft.term=1 raft.log_from=1 raft.entry_terms=[1,1,1]
        b receive raft.append_entries  peer=a raft.term=2 raft.log_from=2 raft.entry_terms=[2]
    """),
    "entries that were received again, and not removed": ("truncate-on-conflict", UNKNOWN, """
        b raft.init                    raft.term=1 raft.log_from=1 raft.entry_terms=[1,1,1]
        b receive raft.append_entries  peer=a raft.log_from=2 raft.entry_terms=[1]
        b receive raft.append_entries  peer=a raft.log_from=4 raft.entry_terms=[1]
    """),
}  # fmt: skip

MEMBERS = {
    "what a leader applied was committed": (
        "configuration-change",
        HOLDS,
        """
        a raft.init                  raft.term=0 raft.role=follower raft.voters=["a"] raft.commit=0
        a raft.become_leader         raft.term=1 raft.log_from=1 raft.entry_terms=[1] raft.entry_configurations=[""]
        a raft.apply                 raft.apply_index=1
        a raft.change_configuration  raft.log_from=2 raft.entry_terms=[1] raft.entry_configurations=["a b"]
        a raft.apply                 raft.apply_index=2
        a raft.change_configuration  raft.log_from=3 raft.entry_terms=[1] raft.entry_configurations=["a b c"]
    """,
    ),
    "the log with which a recording begins changes nothing": (
        "configuration-change",
        NOT_APPLICABLE,
        """
        a raft.state  raft.term=3 raft.role=leader raft.voters=["a","b"] raft.commit=2 \
                      raft.log_from=1 raft.entry_terms=[3,3] raft.entry_configurations=["a","a b"]
    """,
    ),
    "a leader of which no commit is recorded": (
        "configuration-change",
        UNKNOWN,
        """
        a raft.init                  raft.term=0 raft.role=follower raft.voters=["a","b"] raft.commit=0
        a raft.become_leader         raft.term=1 raft.log_from=1 raft.entry_terms=[1] raft.entry_configurations=[""]
        a raft.change_configuration  raft.log_from=2 raft.entry_terms=[1] raft.entry_configurations=["a b c"]
    """,
    ),
}
CASES = ELECTIONS | LOGS | MEMBERS


@pytest.mark.sweep(quick=10)
@pytest.mark.parametrize("case", CASES)
def test_each_case_of_partial_evidence_gets_its_verdict(case: str) -> None:
    name, verdict, events = CASES[case]
    found = checks()[f"raft.{name}"].run(Execution(recording(events)), Options())
    assert found.verdict is verdict, (found.reasons, found.violations)


def test_two_recorded_leaders_are_a_violation_despite_skipped_rows() -> None:
    events = "a raft.become_leader raft.term=7\n b raft.become_leader raft.term=7"
    trace = replace(recording(events), set_aside=SetAsides.of([SetAside("log:2", "no kind")]))
    assert checks()["raft.election-safety"].run(Execution(trace), Options()).verdict is VIOLATED
