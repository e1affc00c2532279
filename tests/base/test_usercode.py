"""Models, monitors and clients are loaded alike."""

import sys

import pytest

import tracekit
from tracekit.base import usercode
from tracekit.record import user

SOURCE = """
from __future__ import annotations
import pickle
from dataclasses import dataclass
from neighbour import FIRST
from tracekit.history.models import Refused
from tracekit.monitors import Broken, rule

@dataclass(frozen=True)
class State:
    ticket: int

assert pickle.loads(pickle.dumps(State(1))) == State(1)

class Tickets:
    init = State(FIRST)
    def step(self, state, f, argument, answer):
        return State(answer + 1) if answer == state.ticket else Refused("not the next ticket")

class Client:
    def __init__(self, endpoint): ...
    def read(self, key): ...
    def write(self, key, value): ...

@rule("draw")
def anything(events):
    yield from ()
"""
DRAW = [tracekit.Operation("ann", "draw", None, None, start=0, end=5, answer=1)]


@pytest.fixture
def folder_with(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "path", list(sys.path))
    monkeypatch.setattr(usercode, "_folders", list(usercode._folders))

    def make(first):
        folder = tmp_path / str(first)
        folder.mkdir()
        (folder / "neighbour.py").write_text(f"FIRST = {first}")
        (folder / "m.py").write_text(SOURCE)
        return folder

    yield make
    sys.modules.pop("neighbour", None)


def test_a_model_may_be_a_dataclass_and_import_a_sibling(folder_with):
    assert tracekit.analyze(DRAW, model=f"{folder_with(1)}/m.py:Tickets").verdict == "holds"


def test_a_monitor_may_be_a_dataclass_and_import_a_sibling(folder_with):
    assert "monitor.anything" in tracekit.analyze(DRAW, monitors=f"{folder_with(1)}/m.py:anything")


def test_a_client_may_be_a_dataclass_and_import_a_sibling(folder_with):
    assert user.load(f"{folder_with(1)}/m.py:Client").workloads


def test_each_file_gets_its_own_sibling(folder_with):
    verdicts = [
        tracekit.analyze(DRAW, model=f"{folder_with(first)}/m.py:Tickets").verdict
        for first in (1, 2)
    ]
    assert verdicts == ["holds", "violated"]


def test_a_file_runs_once_and_again_after_a_change(folder_with):
    file = folder_with(1) / "m.py"
    first = usercode.load_file(str(file))
    assert usercode.load_file(str(file)) is first
    file.write_text("CHANGED = True")
    assert usercode.load_file(str(file))["CHANGED"]


def test_an_error_in_a_model_names_its_line(folder_with):
    file = folder_with(1) / "m.py"
    file.write_text("x = 1\ny = x / 0\n")
    with pytest.raises(
        tracekit.TracekitError, match=r"(?s)ZeroDivisionError.*m\.py, line 2:  y = x / 0"
    ):
        tracekit.analyze(DRAW, model=f"{file}:Tickets")


@pytest.mark.parametrize(
    ("text", "parts"),
    [
        ("m.py", ("m.py", "")),
        ("m.py:X", ("m.py", "X")),
        ("C:/a/m.py", ("C:/a/m.py", "")),
        ("kv:nil=any", ("kv:nil=any", "")),
    ],
)
def test_a_name_is_split_into_its_file_and_its_object(text, parts):
    assert usercode.split_name(text) == parts
