"""Joins the files of servers that print their state lines separately.

One file does not show which of its votes are real (`half_steps`), since that depends on who was a
candidate and who won. So each file keeps its lines, and all are translated again together.
"""

from collections.abc import Sequence
from dataclasses import replace

from tracekit.base.statements import Assumed, Key, Statement
from tracekit.base.words import listed
from tracekit.inputs.read.formats.raft_states.doubts import find_misplaced_command
from tracekit.inputs.read.formats.raft_states.events import Translator, build_trace, name_of
from tracekit.inputs.read.formats.raft_states.lives import Cluster, merge_clusters
from tracekit.trace.trace import Fragment, Trace, relocated


def as_fragment(trace: Trace, cluster: Cluster) -> Trace:
    """Prepares the trace of some of a cluster's servers for joining."""
    fragment = Fragment(frozenset(trace.processes), frozenset(), (trace.path, cluster), _combine)
    # A join drops what is said about coverage.
    return replace(trace, fragment=fragment, inferred=_name_absent(cluster, Key.ABSENT_EVENTS))


def _name_absent(cluster: Cluster, key: str = "") -> tuple[Statement, ...]:
    absent = [name_of(server) for server in sorted(cluster.servers - cluster.running.keys())]
    if not absent:
        return ()
    sentence = f"there are no state lines from {listed(absent)}"
    return (Statement(Assumed.READER, sentence, key=key),)


def _combine(files: Sequence[Trace], others: Sequence[Trace]) -> list[Trace]:
    contents = {file: file.fragment.contents for file in files if file.fragment}
    clusters: dict[Trace, Cluster] = {file: cluster for file, (_, cluster) in contents.items()}
    oldest_first = sorted(files, key=lambda file: clusters[file].lives[0].lines[0].time_ns)
    whole = merge_clusters([clusters[file] for file in oldest_first])
    translator = Translator(whole)
    misplaced = find_misplaced_command(whole)

    rebuilt = {}
    for file in oldest_first:
        path, cluster = contents[file]
        unread = file.run.unread or ((misplaced,) if misplaced else ())
        run = replace(file.run, n=len(whole.servers), unread=unread)
        events = relocated(build_trace(path, cluster, translator, run), [file])
        rebuilt[file] = replace(
            file,
            process=events.process,
            seq=events.seq,
            kind=events.kind,
            columns=events.columns,
            run=run,
            inferred=(*file.inferred, *_name_absent(whole)),
            fragment=None,
        )
    return [*(rebuilt[file] for file in files), *others]
