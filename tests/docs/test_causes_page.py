"""The store at the end of the tutorial: one command names the replica and the late write."""

import re

import pytest

from tests.support.manual import ROOT, shell

pytestmark = pytest.mark.slow


def test_the_commands_name_the_replica_and_the_late_write(tmp_path):
    done = shell(
        f"python {ROOT}/docs/examples/store.py logs && tracekit analyze logs/*.log --accept",
        tmp_path,
    )
    assert done.returncode == 1, done.stdout + done.stderr
    assert re.search(
        r"replica-2 served the read [\d.]+ m?s before it applied the write of \d+", done.stdout
    )
    assert re.search(r"\| .* \[replica-2\] applied key=cart:\d value=\d+", done.stdout)
    assert re.search(r"All \d .* were served by replica-2\.", done.stdout)
