"""A time limit leaves timers as it found them, less the time spent. The clock here is a fake."""

import signal
from types import SimpleNamespace

import pytest

from tracekit.history.models import alarm
from tracekit.history.models.alarm import OutOfTime, time_limit

pytestmark = pytest.mark.skipif(not hasattr(signal, "setitimer"), reason="needs Unix")


class Timer:
    def __init__(self):
        self.now = 0
        self.setting = (0, 0)
        self.rings_at_once = False

    def set(self, which, delay, interval=0):
        previous = self.setting
        self.setting = (delay, interval)
        if delay and self.rings_at_once:
            signal.raise_signal(signal.SIGALRM)
        return previous


@pytest.fixture
def timer(monkeypatch):
    timer = Timer()
    signals = SimpleNamespace(**vars(signal) | {"setitimer": timer.set})
    monkeypatch.setattr(alarm, "signal", signals)
    monkeypatch.setattr(alarm, "time", SimpleNamespace(monotonic=lambda: timer.now))
    return timer


def test_a_timer_that_rings_at_once_is_turned_off(timer):
    handler = signal.getsignal(signal.SIGALRM)
    timer.rings_at_once = True
    with pytest.raises(OutOfTime), time_limit(0):
        pass
    assert timer.setting == (0, 0)
    assert signal.getsignal(signal.SIGALRM) is handler


@pytest.mark.parametrize(("spent", "left"), [(3, 7), (10, alarm.SOONEST_S), (12, alarm.SOONEST_S)])
def test_an_outer_timer_is_charged_for_the_time_spent(timer, spent, left):
    timer.setting = (10, 2)
    with time_limit(20):
        timer.now += spent
    assert timer.setting == (left, 2)
