"""Rewrites a condition as a disjunction of conjunctions of local conditions, if possible."""

from itertools import combinations
from math import comb

from tracekit.order.global_states.conditions import (
    Condition,
    Local,
    Number,
    Pair,
    Some,
    Sum,
    Truth,
)

Conjunction = dict[int, Truth]


def disjuncts(condition: Condition, limit: int) -> list[Conjunction] | None:
    """The condition's disjuncts, without those that some process never satisfies.

    Returns None if the condition compares two processes, has a total, or would have more than
    `limit` disjuncts.
    """
    if isinstance(condition, Local):
        return [{condition.process: condition.truth}] if condition.truth.any() else []
    if isinstance(condition, Number):
        return _expand_count(condition, limit)
    if isinstance(condition, Pair | Sum):
        return None
    lists = [disjuncts(part, limit) for part in condition.parts]
    if isinstance(condition, Some):
        union = [c for part in lists if part is not None for c in part]
        return union if len(union) <= limit and None not in lists else None
    product: list[Conjunction] = [{}]
    for part in lists:
        if part is None or len(product) * len(part) > limit:
            return None
        product = [both for a in product for b in part if (both := _and(a, b)) is not None]
    return product


def _and(a: Conjunction, b: Conjunction) -> Conjunction | None:
    out = dict(a)
    for p, truth in b.items():
        out[p] = out[p] & truth if p in out else truth
        if not out[p].any():
            return None
    return out


def _expand_count(condition: Number, limit: int) -> list[Conjunction] | None:
    """Expands ``count(...) >= k`` into "some k processes satisfy it".

    It expands the other comparisons likewise.
    """
    n = len(condition.parts)
    k = condition.number
    if condition.operator == "!=":
        more = _expand_count(Number(condition.parts, ">", k), limit)
        fewer = _expand_count(Number(condition.parts, "<", k), limit)
        return None if more is None or fewer is None else more + fewer

    ranges = {"==": (k, k), ">=": (k, n), ">": (k + 1, n), "<=": (0, k), "<": (0, k - 1)}
    least, most = ranges[condition.operator]

    least = max(least, 0)
    most = min(most, n)
    if least > most:
        return []
    truths = {part.process: part.truth for part in condition.parts}
    may = [p for p, truth in truths.items() if truth.any()]
    may_not = [p for p, truth in truths.items() if not truth.all()]
    if most == n:
        if comb(len(may), least) > limit:
            return None
        return [{p: truths[p] for p in chosen} for chosen in combinations(may, least)]
    if least == 0:
        if comb(len(may_not), n - most) > limit:
            return None
        return [{p: ~truths[p] for p in chosen} for chosen in combinations(may_not, n - most)]
    if comb(len(may), least) > limit:
        return None

    exact = (
        {p: truths[p] if p in chosen else ~truths[p] for p in truths}
        for chosen in combinations(may, least)
    )
    return [c for c in exact if all(truth.any() for truth in c.values())]
