"""Finds out which modules a piece of code imports in a fresh process."""

import os
import subprocess
import sys
import tempfile


def loaded_by(code: str) -> set[str]:
    command = [sys.executable, "-c", f"{code}\nimport sys; print(*sys.modules)"]
    with tempfile.TemporaryDirectory() as cache:  # Earlier runs could make it pay to compile.
        environment = os.environ | {"TRACEKIT_CACHE": cache}
        out = subprocess.run(command, capture_output=True, text=True, check=True, env=environment)
    return set(out.stdout.split())


HEAVY = {"pandas", "llvmlite", "numpy", "pyarrow", "networkx", "duckdb", "jinja2"}
