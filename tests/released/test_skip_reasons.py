"""The keys of `set_aside_counts` are sentences that never change, and each has a stable code.

skip-reasons.json pins them. Add a new sentence there and to `tracekit.trace.provenance.skip_codes`, and change
none.
"""

import ast
import json
from functools import cache
from pathlib import Path

import jsonschema
import pytest

import tracekit
from tracekit.trace.provenance.skip_codes import REASONS, skip_code
from tracekit.trace.trace import SetAside, SetAsides, SkipKind, skip_kind

PACKAGE = Path(tracekit.__file__).parent
PINNED = json.loads(Path(__file__).with_name("skip-reasons.json").read_text("utf-8"))
ENDINGS = ["if that means nil, add `nil = true` to `*` in *"]
"""What takes the place of the star at the end of two sentences."""
RETIRED = {"not CSV"}
"""Only stored traces have it. It stood for a cell of more than 128 KiB, which is no longer a
limit."""
READERS = ("analysis/follow", "base", "inputs", "trace")
REASON_POSITIONS = {
    "SetAside": 1, "rejects.add": 1, "rejects.add_many": 1, "ledger.add": 1, "rows.skip": 1, "log.skip": 1,
    "self._skip": 1, "self._reject": 1, "_skip_lines": 4, "skip_rows": 3, "keep_rows": 3,
}  # fmt: skip
"""The functions that record skipped input, and which of their arguments is the reason."""


@cache
def modules():
    paths = [
        path
        for folder in READERS
        for path in (PACKAGE / folder).rglob("*.py")
        if path.name != "skip_codes.py"
    ]
    return [ast.parse(path.read_text("utf-8")) for path in paths]


def sentence(node):
    """The text of a string in the source, with a star for each of its placeholders.

    None for any other node.
    """
    if isinstance(node, ast.JoinedStr):
        return "".join(
            part.value if isinstance(part, ast.Constant) else "*" for part in node.values
        )
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        return node.value.replace("{}", "*")
    return None


def literal_reasons(module):
    """The reasons that a module passes as strings, or as its own constants."""
    constants = {
        ast.unparse(node.targets[0]): node.value
        for node in module.body
        if isinstance(node, ast.Assign)
    }
    for call in ast.walk(module):
        if not isinstance(call, ast.Call):
            continue
        function = ".".join(ast.unparse(call.func).split(".")[-2:])
        position = REASON_POSITIONS.get(function, len(call.args))
        for argument in call.args[position : position + 1]:
            yield sentence(constants.get(ast.unparse(argument), argument))


def test_every_sentence_keeps_its_code():
    assert {pattern: code for code, patterns in REASONS.items() for pattern in patterns} == PINNED
    assert {pattern: skip_code(pattern.replace("*", "x")) for pattern in PINNED} == PINNED


@pytest.mark.slow
def test_no_reader_has_reworded_a_sentence():
    written = {sentence(node) for module in modules() for node in ast.walk(module)}
    assert {*PINNED, *ENDINGS} - written == RETIRED


@pytest.mark.slow
def test_every_reason_that_a_reader_spells_out_is_pinned():
    reasons = {reason for module in modules() for reason in literal_reasons(module) if reason}
    assert len(reasons) > 40
    assert reasons - PINNED.keys() == set()


@pytest.mark.parametrize("kind", [SkipKind.OTHER_OUTPUT, SkipKind.IGNORED, SkipKind.TORN])
def test_harmless_reasons_have_codes_of_their_own(kind):
    code = kind.name.lower().replace("_", "-")
    assert {reason for reason in PINNED if skip_kind(reason) is kind} == set(REASONS[code])


def test_a_plugins_reason_has_the_code_other():
    entries = [
        SetAside("a:1", "not JSON"),
        SetAside("a:2", "not CSV"),
        SetAside("a:3", "no ticket number"),
    ]
    assert [entry.code for entry in entries] == ["malformed", "malformed", "other"]
    assert SetAsides.of(entries).codes == {"malformed": 2, "other": 1}


@pytest.mark.slow
def test_a_result_has_the_codes_beside_the_sentences(tmp_path):
    path = tmp_path / "run.jsonl"
    rows = [{"process": "a", "kind": "internal"}] * 5 + [{"kind": "internal"}]
    path.write_text(
        "".join(f"{json.dumps(row | {'time_ns': time})}\n" for time, row in enumerate(rows))
    )
    result = tracekit.analyze(path)
    assert result.trace.set_aside_counts == {"the row has no process": 1}
    assert result.trace.set_aside_codes == {"field-missing": 1}

    document = result.to_json()
    skipped = document["trace"]["set_aside"]
    assert (skipped["reasons"], skipped["codes"]) == (
        {"the row has no process": 1},
        {"field-missing": 1},
    )
    assert [entry["code"] for entry in skipped["first"]] == ["field-missing"]
    jsonschema.validate(document, json.loads((PACKAGE / "result.schema.json").read_text("utf-8")))
