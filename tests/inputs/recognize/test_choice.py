"""``--from`` and ``--line`` become typed values, and saved states keep their spelling."""

import pickle

import pytest

from tracekit.inputs.recognize.choice import (
    INFER,
    ByFormat,
    ByFunction,
    ByLines,
    ByMapping,
    as_options,
    parse_choices,
    restore_choice,
)

LINES = ByLines(('say "ü" {key} => read', "load {} => ignore file=a.toml"))
SAVED = {
    "jepsen-edn": ByFormat("jepsen-edn"),
    "maps/a.toml": ByMapping("maps/a.toml"),
    "reader.py:events": ByFunction("reader.py:events"),
    "infer": INFER,
    r'--line ["say \"\u00fc\" {key} => read", "load {} => ignore file=a.toml"]': LINES,
}


@pytest.mark.parametrize(("name", "choice"), SAVED.items())
def test_a_choice_survives_saved_states_and_workers(name, choice):
    assert choice.name == name
    assert restore_choice(name) == choice
    assert pickle.loads(pickle.dumps(choice)) == choice


def test_a_suggested_command_repeats_the_options():
    choices = [*parse_choices(["a.toml", ""]), LINES]
    first, second = LINES.lines
    assert as_options(choices) == ["--from", "a.toml", "--line", first, "--line", second]
