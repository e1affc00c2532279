"""However a followed log is rotated, each line is read once and in order, or a loss is reported."""

import gzip
import shutil
from pathlib import Path

import pytest

from tests.analysis.follow.files import Reader, follow_files, rotate
from tests.analysis.follow.logs import END, append, call, line, rounds
from tests.support.platforms import needs_unix

pytestmark = [needs_unix, pytest.mark.usefixtures("in_own_folder")]
LOG = Path("app.log")
TARGET = Path("data/0.log")


def rename_to(pattern, live=LOG):
    return lambda number: live.rename(pattern.format(number))


def link_to(pattern):
    def relink(number):
        target = Path(pattern.format(number))
        target.parent.mkdir(exist_ok=True)
        LOG.unlink(missing_ok=True)
        LOG.symlink_to(target)

    return relink


def copy_and_truncate(number):
    shutil.copy(LOG, f"app.log-2026030{number}")
    LOG.write_bytes(b"")


def rotate_like_the_kubelet(number):
    for older in list(TARGET.parent.glob("0.log.*0")):
        Path(f"{older}.gz").write_bytes(gzip.compress(older.read_bytes()))
        older.unlink()
    TARGET.rename(f"{TARGET}.20260305-100{number}00")


SCHEMES = {
    "numbers": (None, lambda number: rotate(LOG), 3),
    "compressed": (None, lambda number: rotate(LOG, compress=True), 3),
    "dates": (None, rename_to("app.log-2026030{}"), 3),
    "rising numbers": (None, rename_to("app.{}.log"), 1),
    "epochs": (None, rename_to("app.log-177270000{}"), 1),
    "unknown names": (None, rename_to("app_old{}x.log"), 1),
    "another folder": (None, rename_to("data/app.log.{}"), 0),
    "copytruncate": (None, copy_and_truncate, 0),
    "behind a link": (TARGET, lambda number: rotate(TARGET), 3),
    "kubelet": (TARGET, rotate_like_the_kubelet, 3),
    "link to dates": ("app-20260300.log", link_to("app-2026030{}.log"), 3),
    "link to numbers": ("app-0.log", link_to("app-{}.log"), 1),
    "link to other names": (TARGET, link_to("data/{}.log"), 1),
    "link to other folders": (TARGET, link_to("run{}/0.log"), 0),
}
"""The log's first target if it is a link, how it is rotated, and how many unseen rotations must
cause no loss."""


def start(scheme):
    target, rotate_log, _ = SCHEMES[scheme]
    TARGET.parent.mkdir()
    if target:
        LOG.symlink_to(target)
    return rotate_log


@pytest.mark.sweep(quick=12)
@pytest.mark.parametrize("scheme", SCHEMES)
@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("first", [b"", b"first\n"])
@pytest.mark.parametrize("unseen", [1, 3])
def test_every_line_is_read_or_a_loss_is_reported(scheme, restarts, first, unseen):
    rotate_log = start(scheme)
    append(LOG, first)
    read = Reader(LOG, restarts, size=99)
    seen = read()
    written = first
    for number in (1, 2, 3):
        rotate_log(number)
        append(LOG, b"line %d\n" % number)
        append(Path("app2.log"), b"another node\n")
        written += b"line %d\n" % number
        if number % unseen == 0:
            seen += read()
    read.tail.close()
    assert seen == written or read.lost
    assert seen.splitlines() == [text for text in written.splitlines() if text in seen]
    if first and unseen <= SCHEMES[scheme][2]:
        assert not read.lost


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("scheme", ["another folder", "link to numbers", "behind a link"])
@pytest.mark.parametrize("stale", [[], [4]])
def test_lost_lines_cause_neither_a_pass_nor_a_false_alarm(scheme, stale):
    def rotate_twice():
        rotate_log(1)
        append(LOG, rounds(3, 6, stale))
        rotate_log(2)
        append(LOG, call("c2", "read", 5, 900) + END)

    rotate_log = start(scheme)
    append(LOG, rounds(1, 3))
    result, screen = follow_files([str(LOG)], rotate_twice)
    assert result.exit_code == (len(stale) if scheme == "behind a link" else 3)
    assert bool(screen.violations) == (result.exit_code == 1)


@pytest.mark.slow
@pytest.mark.parametrize("horizon", [10, 5000])
def test_lines_that_reach_the_old_file_late_withdraw_a_violation(horizon):
    def rotate_and_read():
        rotate(LOG)
        append(LOG, call("c2", "read", 99, 400) + rounds(5, 40))

    def write_late():
        append(Path("app.log.1"), call("c3", "write", 99, 300))

    append(LOG, rounds(1, 3))
    result, screen = follow_files([str(LOG)], rotate_and_read, write_late, horizon=horizon)
    assert result.exit_code == 3 and any("withdrawn" in note for note in screen.notes)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("before", "after"),
    [
        (line("c1", "invoke", 300, f="write", value=3), line("c1", "ok", 900, f="read", value=1)),
        (
            line("c1", "invoke", 300, f="write", value=3) + call("c2", "read", 3, 310),
            line("c1", "fail", 900, f="write"),
        ),
        (call("c2", "read", 2, 300)[:-30], call("c2", "read", 1, 900)[20:]),
    ],
    ids=["another function", "another outcome", "torn lines"],
)
def test_a_response_after_a_loss_may_belong_to_another_call(before, after):
    append(LOG, rounds(1, 3) + before)
    result, screen = follow_files([str(LOG)], lambda: LOG.write_bytes(after + END))
    assert result.exit_code == 3 and not screen.violations


@pytest.mark.slow
@pytest.mark.parametrize(
    ("before", "after"),
    [
        ([("grant", "c1", 1)], [("release", "c2", 2)]),
        ([("grant", "c1", None)], [("grant", "c2", None), ("release", "c1", None)]),
    ],
)
def test_a_lock_may_have_changed_hands_during_a_loss(before, after):
    def write_lines(events):
        return b"".join(
            line(
                "n1",
                name=f"lock.{what}",
                **{"lock.name": "l", "lock.holder": holder, "lock.token": token},
            )
            for what, holder, token in events
        )

    append(LOG, write_lines(before))
    result, screen = follow_files([str(LOG)], lambda: LOG.write_bytes(write_lines(after) + END))
    assert result.exit_code == 3 and not screen.violations
