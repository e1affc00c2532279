"""The limits of control groups, on mock folders."""

import pytest

from tracekit.base import memory

UNLIMITED = "9223372036854771712"


@pytest.mark.parametrize(
    ("own", "files"),
    [
        ("0::/a/b", {"a/b/memory.max": "2000", "a/b/memory.high": "max", "a/memory.high": "1000"}),
        ("0::/", {"memory.high": "1000", "other/memory.max": "5"}),
        ("5:cpu:/c\n4:memory:/a/b\n0::/", {
            "memory/a/b/memory.limit_in_bytes": UNLIMITED, "memory/a/memory.limit_in_bytes": "1000",
            "memory/c/memory.limit_in_bytes": "5",
        }),
        ("4:cpu,memory:/a", {"cpu,memory/a/memory.limit_in_bytes": "1000"}),
        ("4:memory:/docker/id/job", {"memory/job/memory.limit_in_bytes": "1000"}),
        ("4:memory:/pod/id", {"memory/memory.stat": "rss 5\nhierarchical_memory_limit 1000\ntotal_rss 5"}),
        ("garbled", {"memory.max": "1000", "memory.high": ""}),
    ],
)  # fmt: skip
def test_the_tightest_limit_above_the_process_counts(own, files, tmp_path, monkeypatch):
    for name, text in {**files, "own": own}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{text}\n")
    monkeypatch.setattr(memory, "CONTAINER", (tmp_path / "memory.max",))
    monkeypatch.setattr(memory, "OWN_GROUP", tmp_path / "own")
    assert memory.installed() == 1000
