"""The guide about orders, on real Celery workers and a real Redis."""

import shutil

import pytest

from tests.support.manual import ROOT, follow, shows

pytestmark = pytest.mark.slow


@pytest.mark.skipif(not shutil.which("redis-server"), reason="redis-server is not installed")
def test_two_commands_lead_from_a_double_charge_to_the_repair(tmp_path):
    pytest.importorskip("celery")
    page = (ROOT / "docs/guides/orders.md").read_text("utf-8")
    steps = list(follow(page, tmp_path))
    for command, output in steps:
        assert shows(command.shown, output), f"{command.line}\n{output}"
    assert sum(command.line.startswith("tracekit") for command, _ in steps) == 2

    for folder, charges in {"logs": 2, "repaired": 1}.items():
        text = "".join(log.read_text("utf-8") for log in (tmp_path / folder).iterdir())
        assert text.count("hung up on ord-1007") == 1
        assert text.count("charged ord-1007") == charges
