"""Finds the word with which each described line says how its call ended, and labels it."""

import re
from collections.abc import Mapping, Sequence
from fnmatch import fnmatchcase
from functools import partial
from http import HTTPStatus

import numpy as np
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, concat
from tracekit.base.spelling import split_words
from tracekit.english.absence import FILLER, PRINTED_NIL
from tracekit.english.labels import RESULT_NAMES
from tracekit.english.outcomes import (
    FALSE,
    MISSING_KEY,
    NOT_SERVED,
    Meaning,
    find_meaning,
    is_refusal,
    is_success_of_call,
    sounds_like_failure,
    split_label,
)
from tracekit.history.intervals import READS
from tracekit.inputs.parse.outcomes import has_meaning, with_meaning
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.fields import Batch
from tracekit.inputs.read.language.description import Description
from tracekit.trace.columns import matching, numbers_of

ONLY_ACKNOWLEDGED = ("write", "put", "set")
"""The calls whose result is nothing but their outcome."""
AS_ERROR = {
    "false": Meaning.OK,
    "0": Meaning.OK,
    "-": Meaning.OK,
    "no": Meaning.OK,
    "true": Meaning.INFO,
}
MAX_CODES = 20
MAX_WORD = 40
_NUMBERED = r"(?i)^(?:\W?\pL?|\S*[=:]|[\da-f-]*)\d[\da-f.-]*\W?$"
"""Matches a number, a version such as ``v17``, or a hash."""
_SAYS_NOT_FOUND = r"(?i)not.?(?:found|exist)|no.?such"


def label_outcomes(batch: Batch, description: Description, batches: Sequence[Batch]) -> Values:
    """Returns the label of each line's outcome, if it has one. See `Meaning.label`.

    batches: all of the log's, which show what its values are.
    """
    stated = {**description.stated_outcomes, **batch.clause.outcomes}
    states_nil = re.match(PRINTED_NIL, batch.clause.settings.get("value", "")) is not None
    labels = Values.absent(len(batch.rows))
    for name in description.outcome_names(batch.line, batch.clause):
        words = batch.fields[name]
        if name != "outcome":  # Some loggers call their level `status`.
            words = words.only(~words.among(("INFO", "info")))
        if set(split_words(name)) <= RESULT_NAMES:
            data = _find_data(words, batch, batches)
            words = words.only(~data | _are_stated(words, stated))
        else:  # Many programs log an outcome only if something went wrong.
            words = words.or_else(Values.constant("", len(words)).only(~batch.fields[name].present))
        is_error = description.is_error(batch.clause, name)
        own = words.map(partial(_label, stated, is_error=is_error, states_nil=states_nil))
        if name in ("outcome", *description.status_names(batch.line, batch.clause)):
            own = _keep_values_of_misses(own, batch, name, batches)
        # Of `status=200 error=timeout`, the word that is not a success counts.
        labels = labels.only(~has_meaning(labels, Meaning.OK)).or_else(own).or_else(labels)
    return labels.without_unused()


def _label(stated: Mapping[str, Meaning], word: str, *, is_error: bool, states_nil: bool) -> str:
    """Returns the label of one word.

    is_error: whether it is marked as an error, so that ``false`` is a success and any text is not.
    states_nil: whether the template says ``value=nil``, so that an error may be the missing key.
    """
    meaning = find_meaning(word)
    if is_error:
        meaning = Meaning.INFO if meaning is Meaning.PRESUMED_OK else meaning
        meaning = AS_ERROR.get(word.lower(), meaning)
    if states_nil and meaning is Meaning.INFO and not NOT_SERVED.search(word):
        meaning = Meaning.PRESUMED_FAIL
    if meaning is Meaning.INFO and is_refusal(word):
        meaning = Meaning.PRESUMED_FAIL
    return (_find_stated(stated, word) or meaning).label(_as_pattern(word))


def _keep_values_of_misses(
    labels: Values, batch: Batch, field: str, batches: Sequence[Batch]
) -> Values:
    """Takes a read for a success if it has a real value beside a word such as ``cache=MISS``.

    A field that also holds a success is an outcome, so what follows its ``404`` is an error's text.
    """
    misses = [label for label in labels.labels if MISSING_KEY.search(split_label(label)[1])]
    values = batch.fields.get("result") or batch.fields.get("value")
    if not misses or values is None:
        return labels
    statuses = (other.fields[field] for other in batches if field in other.fields)
    has_success = any(is_success_of_call(word) for words in statuses for word in words.labels)
    # The log of one client may have no success, although the run has.
    is_error_text = concat(matching(values.distinct, _SAYS_NOT_FOUND), False)[values.codes]
    of_cache = labels.among([label for label in misses if split_label(label)[1].lower() == "miss"])
    keeps_value = of_cache if has_success else of_cache | ~is_error_text

    # A response that names no function, but has a value, is that of a read.
    default = Values.constant(batch.clause.verb.constants.get("f", "read"), len(labels))
    is_read = batch.fields.get("f", default).map(str.lower).among(READS)
    is_miss = labels.among(misses) & has_meaning(labels, Meaning.PRESUMED_FAIL)
    has_value = concat(~matching(values.distinct, FILLER), False)[values.codes]
    return with_meaning(labels, is_read & is_miss & has_value & keeps_value, Meaning.PRESUMED_OK)


def matches_stated(word: str, pattern: str) -> bool:
    """Whether a word is one that a setting such as ``fail_if=err*`` lists."""
    return fnmatchcase(word.lower(), pattern.replace("[", "[[]"))


def _find_stated(stated: Mapping[str, Meaning], word: str) -> Meaning | None:
    for pattern, meaning in stated.items():
        if matches_stated(word, pattern):
            return meaning
    return None


def _are_stated(words: Values, stated: Mapping[str, Meaning]) -> Bool:
    candidates = words.labels if stated else ()
    return words.among([word for word in candidates if _find_stated(stated, word)])


def _as_pattern(word: str) -> str:
    """Returns a word as a description can state it, so that ``moved to n2`` is ``moved to n*``."""
    if not re.fullmatch(r"\S*\d", word):
        word = re.sub(r"(?<=\D)\d+", "*", word)
    start = re.split(r"""[,"'{}]|=>""", word)[0][:MAX_WORD]
    return start if start == word else f"{start}*"


def _find_data(results: Values, batch: Batch, batches: Sequence[Batch]) -> Bool:
    """Returns which results are not outcomes, but a version, an earlier value, or a yes or no."""
    distinct = results.distinct
    is_number = matching(distinct, _NUMBERED)
    is_data = np.zeros(len(distinct), np.bool_)
    for other in batches:
        if "value" in other.fields:
            values = other.fields["value"].distinct
            echoed = values.filter(pc.is_in(values, value_set=distinct))
            is_data |= numbers_of(pc.is_in(distinct, value_set=echoed))
    is_data &= ~matching(distinct, "(?i)^(?:true|false)$")
    are_codes = _are_codes(distinct.filter(is_number)[: MAX_CODES + 1].to_pylist())
    is_data[is_number] = not are_codes or _are_values(results, is_number, is_data)
    is_data |= matching(distinct, PRINTED_NIL)
    rows: Bool = concat(is_data, False)[results.codes]

    if batch.clause.verb.constants.get("f") not in (None, *ONLY_ACKNOWLEDGED):
        # The model checks the result of such a call, unless an error takes its place.
        errors = list(filter(_is_error, results.only(~rows).labels))
        return ~results.among(errors)
    return rows


def _are_values(results: Values, is_number: Bool, is_value: Bool) -> bool:
    """Whether most numbers are among the log's values, and none recurs as a code for success does.

    is_number, is_value: which of the distinct results are numbers, and which are values.
    """
    is_success = matching(results.distinct, r"^(?:0|20\d)$")
    successes = int(concat(is_success, False)[results.codes].sum())
    are_values = is_value[is_number & ~is_success]
    is_rare = successes <= max(1, int(results.present.sum()) // 3)
    return bool(is_rare and 2 * are_values.sum() > len(are_values))


def _are_codes(numbers: Sequence[str]) -> bool:
    """Whether numbers are return codes or HTTP's statuses, as opposed to versions."""
    if len(numbers) > MAX_CODES:
        return False
    has_return_code = any(number == "0" or number.startswith("-") for number in numbers)
    return has_return_code or {str(status.value) for status in HTTPStatus}.issuperset(numbers)


def _is_error(result: str) -> bool:
    if FALSE.fullmatch(result) or result.lstrip("-").isdecimal():
        return False
    return find_meaning(result).plain is not Meaning.OK or sounds_like_failure(result)
