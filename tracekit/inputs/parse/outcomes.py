"""Turns a column of labeled outcomes, such as ``fail?:false``, into the kinds of responses."""

from tracekit.base.arrays import Bool
from tracekit.english.outcomes import MISSING_KEY, Meaning, is_refusal, split_label
from tracekit.history.intervals import READS
from tracekit.inputs.parse.values import Values

DELETES = ("delete", "del", "remove")


def fit_to_calls(labels: Values, f: Values, has_value: Bool) -> Values:
    """Settles what ``false`` and a missing key mean, which depends on the call.

    A read has found nil, even if a filler such as 0 is logged beside that. A delete of a missing
    key leaves it missing, like any other. An append may have created the key.
    """
    is_read = f.among(READS)
    labels = with_meaning(labels, finds_nil(labels) & ~is_read, Meaning.FAIL)
    is_negative = has_meaning(labels, Meaning.PRESUMED_FAIL)
    if not is_negative.any():
        return labels
    refusals = [label for label in labels.labels if is_refusal(split_label(label)[1])]
    is_unserved = is_negative & is_read & labels.among(refusals)
    labels = with_meaning(labels, is_unserved, Meaning.INFO)
    is_negative = is_negative & ~is_unserved
    missing = [label for label in labels.labels if MISSING_KEY.search(split_label(label)[1])]
    lacks_key = is_negative & labels.among(missing)
    labels = with_meaning(labels, is_negative & is_read, Meaning.PRESUMED_NIL)
    labels = with_meaning(labels, lacks_key & is_read & ~has_value, Meaning.NIL)
    labels = with_meaning(labels, lacks_key & f.among(("append",)), Meaning.INFO)
    return with_meaning(labels, lacks_key & f.among(DELETES), Meaning.OK)


def has_meaning(labels: Values, *meanings: Meaning) -> Bool:
    """Returns which rows have one of the meanings."""
    return labels.among([label for label in labels.labels if split_label(label)[0] in meanings])


def with_meaning(labels: Values, rows: Bool, meaning: Meaning) -> Values:
    """Gives the words of some rows another meaning."""
    changed = labels.only(rows).map(lambda label: meaning.label(split_label(label)[1]))
    return changed.or_else(labels).without_unused()


def finds_nil(labels: Values) -> Bool:
    """Returns which rows say that the key is missing."""
    return has_meaning(labels, Meaning.NIL, Meaning.PRESUMED_NIL)


def as_kinds(labels: Values) -> Values:
    """Returns ok, fail or info for each label."""
    meanings = labels.map(lambda label: split_label(label)[0].plain.value)
    return meanings.map(lambda meaning: "ok" if meaning == Meaning.NIL else meaning)
