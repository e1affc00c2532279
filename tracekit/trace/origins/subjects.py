"""What each log of a run is about.

What one log declares must not weaken the checks of another one's subject.
"""

from collections.abc import Sequence

from tracekit.base.statements import facts_of
from tracekit.trace.run import DEFAULTS, SUBJECTS, about_subjects
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

CALLS = "f"
CORE_SUBJECTS = (CALLS, "txn", "lamport", "vclock", "message", "peer")
"""The fields outside of any domain that bring checks of their own."""
LINEARIZABLE = "consistency.linearizable"
EXPECTS_STORE = "store"
"""Among the subjects that the user has asked about, this stands for ``--expect``."""
_OF_TERMS = ("raft.election-safety", "raft.term-monotonic")
NEEDLESS_FOR = {
    "raft.entry_terms": (*_OF_TERMS, "raft.one-vote-per-term", "raft.commit-index-monotonic"),
    "raft.commit": (*_OF_TERMS, "raft.one-vote-per-term", "raft.log-matching"),
    "raft.vote": (*_OF_TERMS, "raft.commit-index-monotonic", "raft.log-matching"),
    "commit.vote": ("atomic-commit.agreement", "atomic-commit.irrevocable"),
    "snapshot.messages": (),
    "replica.value": (LINEARIZABLE,),
    "lamport": ("clock.vector", "channel.delivery"),
    "vclock": ("clock.lamport", "channel.delivery"),
    "carried.lamport": ("clock.vector", "channel.delivery"),
    "carried.vclock": ("clock.lamport", "channel.delivery"),
}
"""By a field that a mapping says it has left unread, the related checks that do not need it."""


def subjects_of(log: Trace) -> set[str]:
    """Returns the domains of a log's fields and event names, such as ``raft``.

    It also returns the log's core fields that checks read.
    """
    subjects = {name.partition(".")[0] for name in (*log.columns, *log.names) if "." in name}
    subjects |= {name for name in CORE_SUBJECTS if name in log}
    if log.is_kind(Kind.SEND, Kind.RECEIVE).any():
        subjects.add("message")
    calls = log.get(CALLS)
    if calls is not None and calls.texts is not None and calls.code("txn") >= 0:
        subjects.add("txn")
    return subjects


def joint_claims(logs: Sequence[Trace]) -> tuple[str, ...] | None:
    """Merges the claims.

    A log that has none keeps the default checks of the subjects that only it is about.
    """
    claiming = [log for log in logs if log.run.claims is not None]
    if not claiming:
        return None
    claims = tuple(dict.fromkeys(claim for log in claiming for claim in log.run.claims or ()))
    others = [log for log in logs if log.run.claims is None]
    if not claims or not others or DEFAULTS in claims:
        return claims
    unclaimed = set().union(*map(subjects_of, others)).difference(*map(subjects_of, claiming))
    if unclaimed - {CALLS, "replica", "history"}:
        return (*claims, DEFAULTS)
    has_model = any(claim.startswith(("consistency", "session")) for claim in claims)
    return (*claims, LINEARIZABLE) if CALLS in unclaimed and not has_model else claims


def joint_questions(logs: Sequence[Trace]) -> tuple[str, ...]:
    """Merges the `unsure` questions. Each concerns only the subjects of the logs that ask it."""
    subjects: dict[str, set[str]] = {}
    for log in logs:
        for question in log.run.unsure:
            subjects.setdefault(question, set()).update(
                facts_of(question).get(SUBJECTS) or subjects_of(log)
            )
    return tuple(about_subjects(question, own) for question, own in subjects.items())
