"""Whatever a log contains, a draft is valid TOML."""

import tomllib

from tracekit.inputs.read.drafts.log_columns import as_key, inline


def test_any_string_survives_as_a_key_and_as_a_value() -> None:
    for text in ("", "a.b", "é😀", "".join(map(chr, range(160)))):
        value = [text, {text: 1, "nil": True}]
        assert tomllib.loads(f"{as_key(text)} = {inline(value)}") == {text: value}
