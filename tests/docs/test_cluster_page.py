"""The guide to a cluster that is down shows stored logs. Live servers must tell the same story."""

import shutil

import pytest

from tests.support.manual import ROOT, shell

pytestmark = pytest.mark.slow


@pytest.mark.skipif(not shutil.which("etcd"), reason="needs etcd")
@pytest.mark.parametrize(
    ("token", "code", "phrase"), [("shop-staging", 1, "ID mismatch"), ("shop", 0, "failover from")]
)
def test_the_token_decides_whether_the_cluster_survives(tmp_path, token, code, phrase):
    script = (ROOT / "docs/examples/outage/cluster.py").read_text("utf-8")
    (tmp_path / "cluster.py").write_text(script.replace("shop-staging", token), "utf-8")
    done = shell("python cluster.py logs && tracekit analyze logs --check progress", tmp_path)
    assert done.returncode == code, done.stdout + done.stderr
    assert phrase in " ".join(done.stdout.split())
