"""Clients of Redis and memcached, imitated with their signatures and return values."""

from collections.abc import Callable
from datetime import timedelta
from typing import Any

import pytest

from tracekit import CheckFailed, TracekitError
from tracekit.testing import Recording


class Store:
    """Keeps bytes. A broken one forgets every change."""

    def __init__(self, broken: bool = False) -> None:
        self._data: dict[str, Any] = {}
        self._broken = broken

    def _put(self, name: str, value: Any) -> bool:
        if not self._broken:
            self._data[name] = str(value).encode()
        return True

    def get(self, name: str) -> bytes | None:
        return self._data.get(name)


class Redis(Store):
    def set(self, name: str, value: Any, ex: Any = None, nx: bool = False) -> bool | None:
        return None if nx and name in self._data else self._put(name, value)

    def setnx(self, name: str, value: Any) -> bool:
        return name not in self._data and self._put(name, value)

    def incr(self, name: str, amount: int = 1) -> int:
        self._put(name, count := int(self.get(name) or 0) + amount)
        return count

    def delete(self, *names: str) -> int:
        return sum(self._data.pop(name, None) is not None for name in names)

    def sadd(self, name: str, *values: Any) -> int:
        return int(self.setnx(f"{name} {values[0]}", 1))


class Memcached(Store):
    def set(self, key: str, value: Any, expire: int = 0, noreply: bool | None = None) -> bool:
        return self._put(key, value)

    def add(self, key: str, value: Any, expire: int = 0, noreply: bool | None = None) -> bool:
        return key not in self._data and self._put(key, value)

    def incr(self, key: str, value: int) -> int | None:
        if key not in self._data:
            return 1 if self._broken and key == "n" else None
        self._put(key, count := int(self._data[key]) + value)
        return count

    def gets(self, key: str) -> tuple[Any, Any]:
        return self.get(key), b"token " + (self.get(key) or b"")

    def cas(self, key: str, value: Any, cas: bytes) -> bool:
        return cas == self.gets(key)[1] and self._put(key, value)


USES: list[tuple[type[Store], Callable[[Any, int], Any]]] = [
    (Redis, lambda store, n: store.incr("n")),
    (Redis, lambda store, n: store.incr("n", 1)),
    (Redis, lambda store, n: (store.get("n"), store.incr("n", amount=5))),
    (Redis, lambda store, n: store.setnx("lock", n)),
    (Redis, lambda store, n: store.set("lock", n, nx=True, ex=timedelta(hours=1))),
    (Redis, lambda store, n: (store.set("x", n), store.get("x"))),
    (Redis, lambda store, n: (store.set("x", n), store.incr("x"), store.get("x"))),
    (
        Redis,
        lambda store, n: (
            store.set("x", n),
            store.delete("x"),
            store.delete("x"),
            store.setnx("y", n),
        ),
    ),
    (Redis, lambda store, n: store.sadd("s", 1)),
    (Memcached, lambda store, n: store.add("lock", n, expire=3600)),
    (Memcached, lambda store, n: (store.incr("absent", 1), store.add("n", 0), store.incr("n", 1))),
    (
        Memcached,
        lambda store, n: (
            store.set("x", n),
            store.cas("x", n + 10, store.gets("x")[1]),
            store.get("x"),
        ),
    ),
]


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(("kind", "use"), USES)
@pytest.mark.parametrize("broken", [False, True])
def test_responses_are_checked(
    kind: type[Store], use: Callable[[Any, int], Any], broken: bool
) -> None:
    recorder = Recording()
    store = recorder.wrap(kind(broken))
    for n in range(4):
        use(store, n)
    if broken:
        with pytest.raises(CheckFailed, match="is violated"):
            recorder.close()
    else:
        assert recorder.check().verdict == "holds"
        recorder.close()


def test_a_named_model_or_a_renamed_method_changes_nothing() -> None:
    with pytest.raises(CheckFailed, match="is violated"), Recording(model="counter") as recorder:
        store = recorder.wrap(Redis(broken=True))
        store.incr("n", 1), store.incr("n", 1)
    with pytest.raises(CheckFailed, match="is violated"), Recording() as recorder:
        store = recorder.wrap(Redis(broken=True), setnx="write")
        store.setnx("lock", "a"), store.setnx("lock", "b")


def test_writes_alone_do_not_pass() -> None:
    with pytest.raises(CheckFailed, match="only updates succeeded"), Recording() as recorder:
        recorder.wrap(Redis()).set("x", 1)


def test_what_cannot_be_judged_is_an_error() -> None:
    with pytest.raises(TracekitError, match="may have expired"), Recording() as recorder:
        recorder.wrap(Redis()).set("x", 1, ex=1e-9)
    silent: Any = Memcached()
    silent.default_noreply = True
    with pytest.raises(TracekitError, match="default_noreply=False"), Recording() as recorder:
        recorder.wrap(silent).add("x", 1)
    with Recording() as recorder:
        recorder.wrap(silent).add("y", 1, noreply=False)
