"""Tests a draft's choices against the whole run.

One that leaves a check nothing to compare carries no pass.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import combine_codes, concat, isin, unique
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import numbers_of
from tracekit.trace.provenance.guesses import PASS, Alternative, Guess
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

FIRST_ROWS = 10_000
"""Most stores read a written value this early, which spares a search of the rest."""


def doubt_choices(run: Trace) -> Trace:
    """Adds another reading to each drafted choice that the run speaks against."""

    def doubt(guess: Guess) -> Guess:
        test = TESTS.get(guess.facts.get("drafted", "")) if guess.facts.get("unconfirmed") else None
        other = test(run) if test else None
        if other is None:
            return guess
        advice = f"in {guess.facts['mapping']}, {other.declare}"
        return guess.with_alternatives(
            [*guess.alternatives, replace(other, declare=advice, reverses=(PASS,))]
        )

    return replace(
        run, inferred=tuple(doubt(one) if isinstance(one, Guess) else one for one in run.inferred)
    )


def _uncontested_locks(run: Trace) -> Alternative | None:
    name = run.get("lock.name")
    holder = run.get("lock.holder")
    if name is None or not (grants := run.named("lock.grant", "lock.keep") & name.filled).any():
        return None
    holders: np.ndarray = run.process
    if holder is not None:
        holders = np.where(holder.filled, holder.array, -1 - run.process)
    _, locks = np.unique(name.array[grants], return_inverse=True)
    _, holders = np.unique(holders[grants], return_inverse=True)
    if len(unique(combine_codes(locks, holders))) > len(unique(locks)):
        return None
    return Alternative(
        "that is not the name of the lock",
        "no lock ever has a second holder, so no grants were compared",
        'correct `lock.name`; for a single lock, write "lock.name" = { constant = "lock" }',
        fields=("lock.name",),
    )


def _unread_writes(run: Trace) -> Alternative | None:
    """Finds a store in which nothing ties the reads to the writes. Any lines can be read as one."""
    f = run.get("f")
    if f is None or not {"replica.value", "replica.digest", "txn"}.isdisjoint(run.columns):
        return None
    is_store = {"read", "write", "delete"}.issuperset(Values.of_column(f, len(run)).labels)
    if not is_store or find_read_of_write(run):
        return None
    return Alternative(
        "these are not the calls of a store, or not their values",
        "no read returns a value that was written",
        "correct `f` and the values",
        fields=("f",),
    )


def find_read_of_write(run: Trace) -> list[int]:
    """Returns the rows of one read that returns a written value, and of that write, if any."""
    return _search_values(run.select(slice(FIRST_ROWS))) or _search_values(run)


def _search_values(run: Trace) -> list[int]:
    values = Values.of_column(run.get("value"), len(run)).without_unused()
    # The checks decide whether 2.50 is 2.5. Here it is enough that it may be.
    plain = pc.replace_substring_regex(values.distinct.cast(pa.string()), r'(\.\d*?)0+\b|"', r"\1")
    spellings = numbers_of(pc.utf8_rtrim(plain, ".").dictionary_encode().indices.fill_null(-1))
    codes = concat(spellings, -1)[values.codes]

    is_write = Values.of_column(run.get("f"), len(run)).among(["write"]) & values.present
    is_read = run.is_kind(Kind.OK) & ~is_write & values.present
    reads = np.flatnonzero(is_read & isin(codes, codes[is_write]))
    if not len(reads):
        return []
    return [int(reads[0]), int((is_write & (codes == codes[reads[0]])).argmax())]


def _other_subject(run: Trace) -> Alternative | None:
    """Finds lines on another subject in a log where only clocks and messages were understood."""
    if any(name == "f" or "." in name for name in run.columns):
        return None
    shapes = (shape for account in run.accounts for shape in account.shapes)
    shape = next(
        (shape for shape in shapes if any(name == "f" or "." in name for name in shape.fields)),
        None,
    )
    if shape is None:
        return None
    return Alternative(
        "the log is about more than clocks and messages",
        f"{shape.place} was not understood: {shape.example}",
        "map such lines",
        fields=shape.fields[:1],
    )


TESTS: Mapping[str, Callable[[Trace], Alternative | None]] = {
    "lock.name": _uncontested_locks,
    "f": _unread_writes,
    "kind": _other_subject,
}
"""By the target that the draft chose a source for."""
