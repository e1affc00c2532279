"""Reads stray lines as clients' calls, to see whether they could remove a violation.

    ann put x 1
    bob del x           no template reads this line, but it may explain the next one
    ann get x nil
    ann put x 2
    ann get x 1         it cannot explain this one, which stays a stale read

Nobody knows just what such a call did. So the other reading does not add it, but forgets the results
that it may have influenced: they count as unknown. Of a lock, it forgets who held it when the line
was written. A violation that remains does not depend on any stray.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
lazy import pandas as pd

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Key, worded
from tracekit.english.lists import WORDS
from tracekit.english.outcomes import TROUBLE_WORDS
from tracekit.history.intervals import READS
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.naming import any_word, is_telling
from tracekit.trace.columns import from_arrow, matching
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

NEVER = 2**62
NIL = "null"
ANY_VALUE = "\0any"
"""What a call may have written if its line does not say."""
UNWRITTEN = "\0unwritten"
"""Stands for all values that are read, but that no recorded call has written."""
SEPARATORS = r"""[\s,;=:()\[\]{}<>"'|]+"""
WRITE_WORDS = " ".join(word for word in f"{WORDS['calls']['write']} writing".split() if word[1:])
OF_WAITERS = r"wait\w* try\w* tries retry\w* attempt\w* wants? request\w* ask\w* busy denied"
"""The words of a process that does not hold the lock yet."""


@immutable
class StrayCalls:
    """The strays of one log, each with a key or a lock that it names.

    column: `key` or `lock.name`.
    read_words: the words that only the templates of reads have.
    """

    source: str
    column: str
    numbers: Int64
    texts: pa.Array
    names: pa.Array
    read_words: Sequence[str]

    def only_updates(self) -> StrayCalls:
        """Leaves out reads, and attempts to take a lock. They change nothing for others."""
        if self.column == "key":
            updates = [words for f, words in WORDS["calls"].items() if f != "read"]
            reads = " ".join([WORDS["calls"]["read"], *map(re.escape, self.read_words)])
            keep = ~self.have(reads) | self.have(" ".join(updates))
        else:
            keep = ~self.have(OF_WAITERS) | self.have(WORDS["verbs"]["lock"]["release"])
        return replace(
            self,
            numbers=self.numbers[keep],
            texts=self.texts.filter(keep),
            names=self.names.filter(keep),
        )

    def have(self, words: str) -> Bool:
        """Returns which lines have one of some words. A single letter is more likely a name."""
        return matching(self.texts, any_word(" ".join(one for one in words.split() if one[1:])))


def shorten_name(name: str) -> str:
    """Returns the part of a key or lock by which a line may name it: ``x`` of ``red/x``.

    The rest may come from another field of the line, as with ``key={tenant}/{key}``.
    """
    last = re.split(r"[/:\s]", name)[-1]
    return last if last != name and is_telling(last, is_sure=True) else name


def doubt_stray_calls(run: Trace, strays: Sequence[StrayCalls]) -> Iterator[Guess]:
    """Yields the guess that the strays are not calls, if some of them could be updates."""
    updates = [some for some in map(StrayCalls.only_updates, strays) if len(some.numbers)]
    if not updates:
        return
    first = updates[0]
    thing = "key" if first.column == "key" else "lock"
    # The line itself is listed in the account, which knows what may be quoted.
    other = Alternative(
        "such lines are calls",
        f"{first.source}:{first.numbers[0]} may be about a {thing} of the run",
        worded("give them a template", "give them a template, as in --line 'TEXT => VERB'"),
        partial(_without_influenced, run, updates),
        reverses=(VIOLATION,),
        fields=tuple({"f" if some.column == "key" else some.column for some in updates}),
    )
    chosen = "lines that match no template change nothing"
    declare = worded("describe them with => ignore", "add --line 'TEXT => ignore'")
    yield Guess(
        Assumed.READER, chosen, "assumed", declare, [other], key=Key.STRAY_LINES, mapping=""
    )


def _without_influenced(run: Trace, strays: Sequence[StrayCalls]) -> Trace:
    """Returns the run without the results and holds that the strays may have influenced."""
    clock = run.get("time_ns") or run.get("index")
    times = (
        clock.array if clock is not None and clock.filled.all() else np.zeros(len(run), np.int64)
    )
    if of_keys := [some for some in strays if some.column == "key"]:
        is_unknown = _find_results(run, times, of_keys)
        run = replace(run, kind=np.where(is_unknown, Kind.INFO, run.kind).astype(run.kind.dtype))
    if of_locks := [some for some in strays if some.column != "key"]:
        run = _with_new_locks(run, times, of_locks)
    return run


def _find_results(run: Trace, times: Int64, strays: Sequence[StrayCalls]) -> Bool:
    """Returns the responses that may have seen the effect of a stray."""
    calls = _list_calls(run, times)
    known = calls.value.unique()
    calls = calls[calls.kind != Kind.INVOKE]
    longest = (calls.end - calls.start)[calls.start > -NEVER].to_numpy().max(initial=0)
    updates = pd.concat(
        [_list_updates(_locate(run, times, some), some, known, longest) for some in strays]
    )
    if "key" not in run:  # A transaction has its keys inside its value.
        updates["name"] = ""
    calls = calls.assign(key=calls.name, name=calls.name.map(shorten_name))
    if _repeat_writes(updates, calls[calls.f == "write"]):
        updates.loc[updates.may_repeat, "value"] = UNWRITTEN

    # A write that ended before a call began hides whatever had ended before that write.
    is_write = (calls.f == "write") & (calls.kind == Kind.OK)
    writes = calls[is_write].rename(columns={"end": "at", "start": "until"})
    results = calls[~is_write & (calls.kind != Kind.INFO)]
    since = _find_latest(writes, results.assign(at=results.start - 1), ["key"])

    # Only what a register returns shows which update it has seen.
    results = results.assign(at=results.end)
    is_plain = results.f.isin(READS) & calls.f.isin([*READS, "write", "delete", "cas"]).all()
    with_value = np.maximum(
        _find_latest(updates, results, ["name", "value"]),
        _find_latest(updates[updates.value == ANY_VALUE], results, ["name"]),
    )
    until = np.where(is_plain, with_value, _find_latest(updates, results, ["name"]))
    is_influenced = np.zeros(len(run), np.bool_)
    is_influenced[results.index] = (until > -NEVER) & (until >= since)
    return is_influenced


def _list_calls(run: Trace, times: Int64) -> pd.DataFrame:
    """Returns the invocations and responses, by row. Each starts at the previous one of its caller."""
    names = {"name": "key", "f": "f", "value": "value", "op": "op"}
    calls = pd.DataFrame({name: _texts(run, column) for name, column in names.items()})
    calls = calls.assign(process=run.process, kind=run.kind, end=times)
    calls = calls[run.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO)]
    caller = [calls.process, calls.op]
    calls["start"] = calls.end.groupby(caller).shift(fill_value=-NEVER)
    for name in ("f", "name"):  # A response may leave these to its invocation.
        calls[name] = calls[name].where(calls[name] != "").groupby(caller).ffill().fillna("")

    values = calls.value.replace("", NIL).str.strip('"')
    is_written = values.isin([NIL, *values[~calls.f.isin(READS)].unique()])
    return calls.assign(value=values.where(is_written, UNWRITTEN))


def _list_updates(
    updates: pd.DataFrame, strays: StrayCalls, known: Collection[str], longest: int
) -> pd.DataFrame:
    """Returns each value that a stray may have written, with the bounds of that call.

    updates: the bounds of the lines.
    known: the values of the run.
    longest: how long a call may have taken, unless its line speaks of trouble.
    """
    updates["at"] -= longest
    may_be_open = matching(strays.texts, f"(?i){TROUBLE_WORDS}")
    updates.loc[may_be_open, ["at", "until"]] = -NEVER, NEVER
    writes = strays.have(WRITE_WORDS)
    updates = updates.assign(
        source=strays.source, line=strays.numbers, may_repeat=writes & ~may_be_open
    )

    words = pc.split_pattern_regex(strays.texts, SEPARATORS)
    values = pd.Series(words.to_pylist())[writes].explode()
    values = values[values.isin(known)]
    stated = updates.loc[values.index].assign(value=values.to_numpy())
    # A write's line need not show its value in the words of the read.
    deletes = strays.have(WORDS["calls"]["delete"]) & ~writes
    is_stated = updates.index.isin(values.index)
    unstated = np.select([deletes, is_stated], [NIL, UNWRITTEN], ANY_VALUE)
    return pd.concat([stated, updates.assign(value=unstated)])


def _repeat_writes(updates: pd.DataFrame, writes: pd.DataFrame) -> bool:
    """Whether each recorded write has equally many lines among the strays, as in an access log."""
    lines = updates[updates.may_repeat].drop_duplicates(["source", "line", "name"])
    shares = (lines.name.value_counts() / writes.name.value_counts()).unique()
    return len(writes) > 1 and len(shares) == 1 and float(shares[0]).is_integer()


def _with_new_locks(run: Trace, times: Int64, strays: Sequence[StrayCalls]) -> Trace:
    """Starts a lock anew at each grant that follows a stray, and drops the releases in between."""
    events = pd.DataFrame({"name": _texts(run, "lock.name"), "at": times})
    events["is_grant"] = run.named("lock.grant")
    events["granted"] = events["at"].astype("Int64").where(events.is_grant)
    events = events.sort_values("at", kind="stable")
    previous = events.groupby("name").granted.shift().groupby(events.name).ffill()
    lines = pd.concat([_locate(run, times, some) for some in strays])
    since = previous.fillna(-NEVER + 1).to_numpy(np.int64)
    # A stray's bounds are the times of its neighbors, so they count only if they tie.
    is_tied = events["at"].duplicated(keep=False).to_numpy()
    queries = events.assign(at=events["at"] - ~is_tied, name=events.name.map(shorten_name))
    until = _find_latest(lines, queries, ["name"])
    events["follows"] = until >= since + (not is_tied.any())
    renewals = (events.follows & events.is_grant).groupby(events.name).cumsum()
    locks = (events.name + "#" + renewals.astype(str)).sort_index()
    is_dropped = events.follows.sort_index().to_numpy() & run.named("lock.release")
    columns = {
        "name": _strings(run, "name").only(~is_dropped).texts(),
        "lock.name": pa.array(locks.tolist(), pa.string()),
    }
    return replace(run, columns={**run.columns, **{k: from_arrow(v) for k, v in columns.items()}})


def _locate(run: Trace, times: Int64, strays: StrayCalls) -> pd.DataFrame:
    """Bounds the time of each stray by the events on the lines around it: `at` and `until`."""
    rows = np.flatnonzero(_strings(run, "source").among([strays.source]))
    line = run.get("line")
    lines = rows if line is None else line.array[rows]
    logged = pd.Series(times[rows]).groupby(lines).max()
    after = np.searchsorted(logged.index, strays.numbers)
    # Where the lines are out of order, these bounds widen.
    earliest = concat(-NEVER, logged[::-1].cummin()[::-1].to_numpy())
    latest = concat(logged.cummax().to_numpy(), NEVER)
    return pd.DataFrame(
        {"name": strays.names.to_pylist(), "at": earliest[after], "until": latest[after]}
    )


def _find_latest(table: pd.DataFrame, queries: pd.DataFrame, by: list[str]) -> Int64:
    """Returns for each query the latest `until` among the rows that agree in `by`, up to its `at`."""
    table = table[[*by, "at", "until"]].astype(dict.fromkeys(by, str)).sort_values("at")
    table["until"] = table.groupby(by).until.cummax().astype("Int64")
    ordered = queries[[*by, "at"]].astype(dict.fromkeys(by, str)).sort_values("at")
    latest = pd.merge_asof(ordered, table, on="at", by=by).until.set_axis(ordered.index)
    return np.asarray(latest.reindex(queries.index).fillna(-NEVER), np.int64)


def _strings(run: Trace, name: str) -> Values:
    return Values.of_column(run.get(name), len(run))


def _texts(run: Trace, name: str) -> np.ndarray:
    return np.asarray(_strings(run, name).texts().fill_null("").to_numpy(zero_copy_only=False))
