"""A vector clock in prose is checked, or else it prevents a pass."""

import pytest

import tracekit

pytestmark = pytest.mark.slow

READ = ["[{},{}]", "({}, {})", "<{} {}>", "{{n1:{}, n2:{}}}", '"{},{}"', "map[n1:{} n2:{}]"]
NOT_READ = ["{},{}", "{}|{}"]


def verdict_of(folder, clock, last_known, has_locks=True):
    """last_known: n1's component in the last receive. The right one is 4."""
    lines = []
    for k in range(1, 5):
        received = clock.format(k if k < 4 else last_known, k)
        lines += ["n1 acquired lock db", "n1 released lock db"]
        lines += [f"n1 sent message m{k} to n2 {clock.format(k, 0)}"]
        lines += [f"n2 received message m{k} from n1 {received}"]
        lines += ["n2 acquired lock db", "n2 released lock db"]
    lines = [line for line in lines if has_locks or "lock db" not in line]
    log = folder / "app.log"
    log.write_text("".join(f"10:00:{k:02}.000 {line}\n" for k, line in enumerate(lines)))
    return tracekit.analyze(log).verdict.value


@pytest.mark.parametrize("label", ["vc=", "clock "])
@pytest.mark.parametrize("spelling", READ)
def test_a_vector_in_brackets_or_quotes_is_checked(tmp_path, label, spelling):
    assert verdict_of(tmp_path, label + spelling, 4) == "holds"
    assert verdict_of(tmp_path, label + spelling, 1) == "violated"


@pytest.mark.parametrize("label", ["vc=", "clock "])
@pytest.mark.parametrize("spelling", NOT_READ)
@pytest.mark.parametrize("last_known", [4, 1])
@pytest.mark.parametrize("has_locks", [True, False])
def test_a_bare_vector_neither_passes_nor_accuses(tmp_path, label, spelling, last_known, has_locks):
    assert verdict_of(tmp_path, label + spelling, last_known, has_locks) == "unknown"
