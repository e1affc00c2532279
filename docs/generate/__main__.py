"""Updates every generated page, and everything else that changes when a check is added."""

import os
import re
import subprocess
import sys
from pathlib import Path

from docs.generate import PAGES, REFERENCE, generate
from docs.generate.checks import ROOT, SITE, site_configuration

RULE_COUNT = re.compile(r"(?m)^HOLDS .*(Raft: |\d [\w -]+ rules)")


def _write_if_changed(path: Path, text: str) -> None:
    if not path.exists() or path.read_text("utf-8") != text:
        path.write_text(text, "utf-8")


def _run_python(*arguments: str | Path) -> None:
    # A script would otherwise import an installed tracekit, which may be older.
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    subprocess.run([sys.executable, *arguments], cwd=ROOT, env=environment, check=True)


for name in PAGES:
    _write_if_changed(REFERENCE / name, generate(name))
_write_if_changed(SITE, site_configuration())
_run_python("-m", "tests.support.examples")
_run_python("sample_traces/generate.py")

# Following the whole manual would take minutes.
pages_with_counts = [
    page for page in ROOT.glob("docs/**/*.md") if RULE_COUNT.search(page.read_text("utf-8"))
]
_run_python("-m", "tests.support.manual", *pages_with_counts)
