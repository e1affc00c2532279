"""Whatever was written against a release still works. tests/test_cases.py opens the files that the
releases stored.
"""

from __future__ import annotations

import dataclasses
import importlib
import json
import pickle
from collections import ChainMap
from pathlib import Path

import pytest

import tracekit
from tests.released import surface
from tests.support.samples import result_of
from tracekit import CheckResult, Execution, Options, Run, api
from tracekit.base.pages import pages
from tracekit.base.statements import Code

HERE = Path(__file__).parent
RELEASES = {
    path.stem.removeprefix("surface-"): json.loads(path.read_text())
    for path in HERE.glob("surface-*.json")
}
LATEST = RELEASES["e842680a"]
REORDERED = {"6eb85e2": ["python tracekit:CheckResult", "python tracekit:Run"]}
"""These take their fields in either order, which a signature cannot show."""
VIOLATIONS = dict(
    ChainMap(*(json.loads(path.read_text()) for path in sorted(HERE.glob("violations-*.json"))))
)
"""By sample and check: the number of violations, then the names of their anomalies. Each release
adds its new ones."""


@pytest.fixture(scope="module")
def today():
    return surface.surface({name: None for recorded in RELEASES.values() for name in recorded})


@pytest.mark.parametrize("release", sorted(RELEASES))
def test_nothing_is_gone_or_narrowed(release, today):
    breaks = [
        line.partition(": no longer in their places")[0]
        for line in surface.compare(RELEASES[release], today)
    ]
    assert breaks == [f"narrowed: {name}" for name in REORDERED.get(release, [])]


def test_the_comparison_notices_breaks(today):
    damaged = today | {"python tracekit:read_trace": ["file"]}
    del damaged["check raft.log-matching"]
    assert list(surface.compare(LATEST, damaged)) == [
        "gone: check raft.log-matching",
        "narrowed: python tracekit:read_trace: the parameter path is gone",
        "narrowed: python tracekit:read_trace: the parameter format is gone",
        "narrowed: python tracekit:read_trace: the parameter lines is gone",
    ]


@pytest.mark.parametrize("release", sorted(RELEASES.keys() - REORDERED.keys()))
def test_new_fields_are_keyword_only(release, today):
    def positional(parameters):
        return [name for name in parameters if not name.startswith("*")]

    for name, parameters in RELEASES[release].items():
        if isinstance(parameters, list) and name.rpartition(":")[2].isidentifier():
            assert len(positional(today[name])) == len(positional(parameters)), name


def test_every_name_in_the_manual_can_be_imported():
    documented = surface.documented()
    assert documented["tracekit"] == set(tracekit.__all__)
    for module, names in documented.items():
        assert all(hasattr(importlib.import_module(module), name) for name in names), module


def test_analyze_keeps_its_keywords():
    """Its signature takes any keyword, so the comparison of signatures cannot tell."""
    released = {
        name.strip("*=") for one in RELEASES.values() for name in one["python tracekit:analyze"]
    }
    # It takes the same keywords.
    released |= {name.strip("*=") for name in LATEST["python tracekit:sql"][2:]}
    assert released - {""} - set(api.Settings.__annotations__) == {"source", "trace"}


def test_analyze_as_the_first_release_called_it():
    trace = tracekit.read_trace("history-stale-read")
    seen = []
    arguments = {"check": ["consistency.linearizable"], "expect": None, "command": "my-script"}
    result = tracekit.analyze(
        trace=trace, options=None, progress=lambda *step: seen.append(step), **arguments
    )
    assert (result.verdict, result.command, seen) == (
        "violated",
        "my-script",
        [("consistency.linearizable", 0, 1)],
    )
    lenient = Options(skew_ns=10**12)
    assert tracekit.analyze(trace=trace, options=lenient, **arguments).verdict == "holds"
    assert tracekit.analyze(Execution(trace), **arguments).verdict == "violated"
    assert tracekit.analyze(Execution(trace, lenient), **arguments).verdict == "holds"


def test_keywords_override_options():
    execution = Execution(
        tracekit.read_trace("history-stale-read"), Options(skew_ns=10**12, listed=3)
    )
    result = tracekit.analyze(execution, skew=0)
    assert result.verdict == "violated"
    assert result.execution.options == Options(listed=3)


OLD_RUN = (
    "etcd", "raft", "async", 7, "make", 3, 1, ("raft.*",), "kv", {"n1": "a"},
    {"n1": {"end": True}}, {"fifo": True}, {"skew_ns": 5}, True, ("partition",), {"own": 1},
)  # fmt: skip
OLD_RESULT = (
    {"votes": 1}, (), 0, ("why",), ("--budget 1m",), False, "zones", [1], {"a": 1}, "remark",
    ("model: kv",), ("partition",), "mine", True, "other", 0.5,
)  # fmt: skip


@pytest.mark.parametrize(
    ("cls", "arguments", "fewest"),
    [
        (Run, OLD_RUN, 9),
        (Run, (*OLD_RUN[:7], None, None, *OLD_RUN[9:]), 0),
        (Run, (*OLD_RUN[:8], None, *OLD_RUN[9:]), 10),
        (CheckResult, OLD_RESULT, 0),
    ],
)
def test_the_first_releases_order_of_fields_works(cls, arguments, fewest):
    names = [name.rstrip("=") for name in RELEASES["6eb85e2"][f"python tracekit:{cls.__name__}"]]
    by_name = dict(zip(names, arguments, strict=True))
    for number in range(fewest, len(arguments) + 1):
        others = {name: by_name[name] for name in names[number:]}
        assert cls(*arguments[:number], **others) == cls(**by_name), number


@pytest.mark.parametrize(
    "value", [Run(byzantine=("n1",), claims=("raft.*",), model="kv"), CheckResult({"votes": 1})]
)
def test_todays_order_of_fields_works(value):
    assert (
        type(value)(
            *(
                getattr(value, field.name)
                for field in dataclasses.fields(value)
                if not field.kw_only
            )
        )
        == value
    )
    assert pickle.loads(pickle.dumps(value)) == value


def test_anomalies_keep_their_names():
    released = {name for path in HERE.glob("anomalies-*.txt") for name in path.read_text().split()}
    assert released and released <= set(pages("anomalies"))


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("sample", VIOLATIONS)
def test_violations_are_named_and_counted_as_baselines_store_them(sample):
    violated = [check for check in result_of(sample).required if check.verdict == "violated"]
    found = {
        c.check: [c.violations_total, *sorted({v.anomaly for v in c.violations})] for c in violated
    }
    assert found == VIOLATIONS[sample]


def test_the_manual_lists_every_code():
    manual = surface.MANUAL.with_name("json.md").read_text("utf-8")
    assert [
        code for kind in Code.__subclasses__() for code in kind if f"`{code}`" not in manual
    ] == []
