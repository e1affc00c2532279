"""The documented names exist, and baselines of every release still match.

tests/test_cases.py opens the files that the releases stored.
"""

import importlib
import inspect
import json
import pickle
import re
from collections import ChainMap
from pathlib import Path

import pytest

import tracekit
from docs.generate.api import public_names
from tests.support.manual import ROOT
from tests.support.samples import result_of
from tracekit import CheckResult, Run
from tracekit.base.pages import pages
from tracekit.base.pages.manual import manual, read_page
from tracekit.base.statements import Code
from tracekit.execution import Execution, Options
from tracekit.order.happens_before import HappensBefore

HERE = Path(__file__).parent
VIOLATIONS = dict(
    ChainMap(*(json.loads(path.read_text()) for path in sorted(HERE.glob("violations-*.json"))))
)
"""By sample and check: the number of violations, then the names of their anomalies. Each release
adds its new ones."""


def test_every_name_in_the_manual_can_be_imported():
    documented = public_names()
    assert sorted(documented["tracekit"]) == sorted(tracekit.__all__)
    for module, names in documented.items():
        assert all(hasattr(importlib.import_module(module), name) for name in names), module


def test_the_annotations_of_documented_functions_can_be_evaluated():
    """`inspect.signature` does that, in notebooks and in mocks."""
    values = [
        getattr(importlib.import_module(module), name)
        for module, names in public_names().items()
        for name in names
    ]
    classes = [HappensBefore, *filter(inspect.isclass, values)]
    methods = [one for cls in classes for name, one in vars(cls).items() if name[0] != "_"]
    assert all(map(inspect.signature, filter(inspect.isfunction, values + methods)))


def test_the_manual_imports_only_listed_names():
    user_pages = [page for name, page in manual().items() if not name.startswith("development/")]
    # The barrier is the developers' example of a built-in check.
    examples = [
        path for path in (ROOT / "docs/examples").rglob("*.py") if path.parent.name != "barrier"
    ]
    text = "\n".join(path.read_text("utf-8") for path in (*user_pages, *examples))
    imports = re.findall(r"from ((?:tracekit|reference_impls)[\w.]*) import (\w+(?:, \w+)*)", text)
    documented = public_names()
    assert imports
    for module, names in imports:
        assert set(names.split(", ")) <= set(documented.get(module, ())), (module, names)


def test_analyze_reports_its_progress():
    seen = []
    tracekit.analyze(
        "history-stale-read",
        checks="consistency.linearizable",
        progress=lambda *step: seen.append(step),
    )
    assert seen == [("consistency.linearizable", 0, 1)]


def test_analyze_takes_an_execution_with_its_options():
    trace = tracekit.read_trace("history-stale-read")
    lenient = Execution(trace, Options(skew_ns=10**12))
    assert (
        tracekit.analyze(Execution(trace), checks="consistency.linearizable").verdict == "violated"
    )
    assert tracekit.analyze(lenient, checks="consistency.linearizable").verdict == "holds"


def test_keywords_override_options():
    execution = Execution(
        tracekit.read_trace("history-stale-read"), Options(skew_ns=10**12, listed=3)
    )
    result = tracekit.analyze(execution, skew=0)
    assert result.verdict == "violated"
    assert result.execution.options == Options(skew_ns=0, listed=3)


@pytest.mark.parametrize(
    "value", [Run(byzantine=("n1",), claims=("raft.*",), model="kv"), CheckResult({"votes": 1})]
)
def test_a_public_value_survives_pickling(value):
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
    page = read_page("reference/json")
    assert [
        code for kind in Code.__subclasses__() for code in kind if f"`{code}`" not in page
    ] == []
