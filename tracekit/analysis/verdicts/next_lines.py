"""Names the lines to describe next if a described Raft run shows only the symptom of a bug."""

from dataclasses import replace

from tracekit.inputs.read.language.line import parse_line
from tracekit.results import CheckResult, Verdict
from tracekit.trace.trace import Trace
from tracekit.trace.values.raft_entries import first_terms

LINES = {
    "leader": "a server wins an election: '... {term} => leader'",
    "candidate": "a server starts an election: '... {term} => candidate'",
    "vote": "a server grants its vote: '... {candidate} ... {term} => vote'",
    "propose": "a leader appends a command: '... {index} => propose'",
    "entry": "a follower stores an entry: '... {index} ... {term} => entry'",
    "truncate": "a follower removes entries: '... {index} => truncate?'",
    "commit": "the commit index rises: '... {index} => commit'",
    "request-vote": "a candidate asks for votes: '... {last_index} ... {last_term} => request-vote'",
}
OF_LOST_ENTRIES = ("leader", "propose", "entry", "vote", "truncate", "commit", "request-vote")
DEEPER_VERBS = {
    "raft.election-safety": ("vote", "candidate"),
    "raft.leader-append-only": ("truncate",),
    "raft.log-matching": ("leader", "vote", "candidate"),
    "raft.leader-completeness": OF_LOST_ENTRIES,
    "raft.commit-stability": OF_LOST_ENTRIES,
    "raft.state-machine-safety": OF_LOST_ENTRIES,
    "smr.slot-agreement": OF_LOST_ENTRIES,
}
"""For each guarantee, the verbs of the rules that it rests on, the most telling first."""
MAX_NAMED = 3
VERB_OF_FIELD = {"raft.vote": "vote", "raft.commit": "commit"}


def advise_next_lines(result: CheckResult, trace: Trace) -> CheckResult:
    """Adds the missing sorts of line to a violated guarantee whose cause is not known."""
    if result.verdict is not Verdict.VIOLATED or result.consequence_of:
        return result
    if any("follower" in violation.facts for violation in result.violations[:1]):
        return result  # The commit of a stale entry is the cause itself.
    described = _described_verbs(trace)
    missing = [verb for verb in DEEPER_VERBS.get(result.check, ()) if verb not in described]
    return replace(result, next_lines=tuple(LINES[verb] for verb in missing[:MAX_NAMED]))


def _described_verbs(trace: Trace) -> set[str]:
    """Returns the verbs of the templates, and those whose events come from other verbs."""
    lines = {use.line for account in trace.accounts for use in account.templates}
    verbs = {clause.name for line in lines for clause in parse_line(line).clauses}
    verbs |= {name.removeprefix("raft.").removeprefix("become_") for name in trace.names}
    verbs |= {verb for field, verb in VERB_OF_FIELD.items() if field in trace}
    terms = trace.get("raft.term")
    if terms is not None and (terms.filled & trace.named("raft.store")).any():
        verbs.add("propose")  # A leader's entries are told from the others by that term.
    if ((first_terms(trace) >= 0) & trace.named("raft.state")).any():
        verbs.update(("leader", "propose", "entry", "truncate"))  # The lines have whole states.
    return {verb.replace("_", "-") for verb in verbs}
