"""A file is hashed only for the outputs that show its digest."""

import hashlib
from pathlib import Path

import pytest

from tracekit.cli.main import main
from tracekit.trace import trace

HISTORY = b"""{:process 0, :type :invoke, :f :read, :value nil}
{:process 0, :type :ok, :f :read, :value nil}
"""


@pytest.mark.parametrize("options", ["", "--format json", "--format json=out", "--report out.html"])
def test_only_the_terminal_goes_without_a_digest(options, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("history.edn").write_bytes(HISTORY)
    hashed = []
    digest = hashlib.sha256(HISTORY).hexdigest()
    monkeypatch.setattr(trace, "digest_of", lambda path: hashed.append(path) or digest)
    with pytest.raises(SystemExit):
        main(["analyze", "history.edn", *options.split()])
    assert bool(hashed) == bool(options)
    assert (digest in capsys.readouterr().out) == (options == "--format json")
