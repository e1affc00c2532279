"""Children start on a system whose ``setpriv`` cannot tie them to their parent."""

import os
import sys
from functools import cache

import pytest

from tracekit.base import processes

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="needs Unix")


def test_a_setpriv_without_pdeathsig_is_probed_once_and_left_out(tmp_path, monkeypatch, capfd):
    setpriv = tmp_path / "setpriv"
    setpriv.write_text('#!/bin/sh\necho "$1" >> "$0.calls"\necho unknown option >&2\nexit 1\n')
    setpriv.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(processes, "_find_setpriv", cache(processes._find_setpriv.__wrapped__))

    for _ in range(2):
        assert processes.Child(["/bin/sh", "-c", "exit 7"], env=os.environ).wait() == 7
    assert (tmp_path / "setpriv.calls").read_text() == "--pdeathsig\n"
    assert capfd.readouterr().err == ""
