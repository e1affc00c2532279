"""What every check promises, whatever its input."""

import json
from pathlib import Path

from jsonschema import Draft202012Validator

import tracekit

SCHEMA = json.loads(Path(tracekit.__file__).with_name("result.schema.json").read_text("utf-8"))
CHECK = Draft202012Validator({"$defs": SCHEMA["$defs"], "$ref": "#/$defs/check"})


def assert_well_formed(result):
    """A check's result can be written as JSON, and has the documented form."""
    CHECK.validate(json.loads(json.dumps(result.to_json())))
