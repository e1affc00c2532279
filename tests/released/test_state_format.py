"""The format ``tracekit.state/2`` is pinned in state-2.json, so that no refactoring changes it by
accident.

You may add a class, a code, a splitter or a setting to that file. To change or remove one, or to
change a class's fields, introduce a new format and convert the old one when it is loaded. The one
exception is a field in ``ADDED_FIELDS``.
"""

import json
import sys
import typing
from annotationlib import Format, get_annotations
from collections.abc import Callable
from dataclasses import dataclass, fields, is_dataclass
from enum import Enum
from pathlib import Path

import pytest

import tracekit
from tracekit.analysis.follow import checkpoint_1
from tracekit.analysis.follow.checker import CheckerState
from tracekit.analysis.follow.checkpoint_encoding import ADDED_FIELDS, decode, encode, stored_fields
from tracekit.analysis.follow.checkpoint_log import StoredLog
from tracekit.analysis.follow.checkpoint_names import CLASSES, UNLISTED, name_of_splitter
from tracekit.analysis.follow.logs import FollowedLog
from tracekit.analysis.parts.splitter import Splitter
from tracekit.analysis.parts.splitters import all_splitters
from tracekit.analysis.parts.traffic import SentIds
from tracekit.base.statements import Code
from tracekit.inputs.settings import Settings
from tracekit.trace.provenance.guesses import Alternative
from tracekit.trace.trace import Trace

PINNED = json.loads(Path(__file__).with_name("state-2.json").read_text("utf-8"))


def members(kind):
    if issubclass(kind, Enum):
        return sorted(member.value for member in kind)
    return sorted(set(stored_fields(kind)) - set(ADDED_FIELDS.get(kind, ())))


def annotations_of(cls):
    return get_annotations(cls, format=Format.STRING)


def reachable(annotation, seen):
    """Adds the classes that a value with this annotation may contain, going by the annotations of
    their fields.
    """
    if annotation is FollowedLog:
        annotation = StoredLog
    if typing.get_origin(annotation) is not Callable:
        for argument in typing.get_args(annotation):
            reachable(argument, seen)
    if not isinstance(annotation, type) or annotation in seen or issubclass(annotation, Splitter):
        return seen
    if issubclass(annotation, Enum):
        seen.add(annotation)
    elif is_dataclass(annotation) and annotation.__module__.startswith("tracekit."):
        seen.add(annotation)
        for name in stored_fields(annotation).values():
            owner = next(base for base in annotation.__mro__ if name in annotations_of(base))
            names = {"Trace": Trace, **vars(sys.modules[owner.__module__])}
            reachable(eval(annotations_of(owner)[name], names), seen)
        for subclass in annotation.__subclasses__():
            reachable(subclass, seen)
    return seen


def test_stored_classes_keep_their_names_and_fields():
    assert {name: members(kind) for name, kind in CLASSES.items()} == PINNED["classes"]
    assert members(Trace) == PINNED["trace"]


def test_added_fields_may_be_missing_and_no_others():
    kind, stored = encode(SentIds(count=7), [])["object"]
    old = {name: stored[name] for name in PINNED["classes"][kind]}
    assert decode({"object": [kind, old]}, []).remembered == 0
    del old["count"]
    with pytest.raises(ValueError, match="other fields"):
        decode({"object": [kind, old]}, [])


def test_splitters_keep_their_names():
    assert sorted(map(name_of_splitter, all_splitters())) == PINNED["cuts"]
    assert len(set(PINNED["cuts"])) == len(PINNED["cuts"])


def test_settings_keep_their_names_and_defaults():
    defaults = {field.name: getattr(Settings(), field.name) for field in fields(Settings)}
    assert json.loads(json.dumps(defaults)) == PINNED["settings"]


def test_every_class_that_the_progress_can_contain_is_in_the_table():
    in_statements = {Alternative, *Code.__subclasses__()}
    classes = reachable(CheckerState, in_statements)
    assert len(classes) > 20
    assert classes - {Trace} - set(CLASSES.values()) == set()


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(
    "sample",
    ["history-stale-read", "raft-two-leaders-in-term", "sessions-causal-cyclicco", "lock-held-by-two",
     "commit-different-decisions", "lamport-went-back", "snapshot-marker-lost", "watch-event-repeated"],
)  # fmt: skip
def test_the_results_of_checks_can_be_stored(sample):
    """Annotations do not show what a check puts into its facts and statements."""
    checks = tracekit.analyze(sample).checks
    stored = json.loads(json.dumps(encode(checks, [])))
    assert [check.to_json() for check in decode(stored, [])] == [
        check.to_json() for check in checks
    ]


def test_every_class_of_the_first_format_is_in_the_table():
    assert set(checkpoint_1.CLASS_NAMES.values()) <= CLASSES.keys()


def test_a_class_outside_the_table_is_saved_but_not_loaded():
    @dataclass
    class Plugins:
        number: int

    stored = encode(Plugins(1), [])
    with pytest.raises(KeyError, match=UNLISTED):
        decode(stored, [])
