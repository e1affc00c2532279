"""The worked examples of mappings: each has a log, perhaps a mapping, and the expected events."""

import re

from tests.support.manual import ROOT

PAGE = (ROOT / "docs/reference/mapping.md").read_text("utf-8")
TEXT = PAGE + (ROOT / "tests/inputs/worked_examples.md").read_text("utf-8")
EXAMPLES = re.findall(
    r"```(?:json|text|csv)\n([^`]*)```\n(?:```toml\n([^`]*)```\n)?```events\n([^`]*)```", TEXT
)
