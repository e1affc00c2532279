"""The store on the page of causes: one command names the replica and the late write."""

import re
import sys

from tests.manual import ROOT, shell


def test_the_commands_name_the_replica_and_the_late_write(tmp_path):
    (tmp_path / "docs").symlink_to(ROOT / "docs")
    record, analyze = re.findall(
        r"^    ((?:python|tracekit) .*)", (ROOT / "docs/guides/causes.md").read_text(), re.MULTILINE
    )
    done = shell(f"{record.replace('python', sys.executable)} && {analyze}", tmp_path)
    assert done.returncode == 1, done.stdout + done.stderr
    assert re.search(r"replica-2 served the read [\d.]+ m?s before it applied the write of \d+", done.stdout)
    assert re.search(r"\| .* \[replica-2\] applied key=cart:\d value=\d+", done.stdout)
    assert re.search(r"All \d .* were served by replica-2\.", done.stdout)
