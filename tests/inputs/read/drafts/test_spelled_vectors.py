"""A logical clock in prose gets the same verdict in any spelling, also beside another subject."""

import random

import pytest

import tracekit

pytestmark = pytest.mark.slow

VECTORS = [
    "[{},{},{}]",
    "({}, {}, {})",
    "<{} {} {}>",
    "{{n1:{}, n2:{}, n3:{}}}",
    '"{},{},{}"',
    "map[n1:{} n2:{} n3:{}]",
    "n1:{},n2:{},n3:{}",
    "n1:{} n2:{} n3:{}",
    "{},{},{}",
    "{}, {}, {}",
    "{} {} {}",
    "{};{};{}",
    "{}|{}|{}",
]
NOT_READ = ["{}-{}-{}", "n1={},n2={},n3={}", "[(n1,{}),(n2,{}),(n3,{})]"]


def exchange_messages():
    """Yields each event's process, words, vector clock and Lamport timestamp."""
    rng = random.Random(1)
    vectors = [[0, 0, 0] for _ in range(3)]
    times = [0, 0, 0]
    for number in range(1, 21):
        sender, receiver = rng.sample(range(3), 2)
        vectors[sender][sender] += 1
        times[sender] += 1
        words = f"sent message m{number} to n{receiver + 1}"
        yield sender + 1, words, list(vectors[sender]), times[sender]

        vectors[receiver] = list(map(max, vectors[sender], vectors[receiver], strict=True))
        vectors[receiver][receiver] += 1
        times[receiver] = max(times[sender], times[receiver]) + 1
        words = f"received message m{number} from n{sender + 1}"
        yield receiver + 1, words, list(vectors[receiver]), times[receiver]


def verdicts_of(folder, clock, has_locks):
    """Returns the verdicts on a correct run, and on one whose last receive forgets its past."""
    correct = list(exchange_messages())
    process, words, vector, _ = correct[-1]
    only_own = [count if k + 1 == process else 0 for k, count in enumerate(vector)]
    broken = [*correct[:-1], (process, words, only_own, 1)]

    verdicts = []
    for name, events in (("correct", correct), ("broken", broken)):
        lines = []
        for process, words, vector, time in events:
            stamp = clock.format(*vector, time=time, before=time - 1, process=process)
            lines.append(f"n{process} {words} {stamp}")
            if has_locks:
                lines += [f"n{process} acquired lock db", f"n{process} released lock db"]
        log = folder / f"{name}.log"
        log.write_text("".join(f"10:00:00.{k:03} {line}\n" for k, line in enumerate(lines)))
        verdicts.append(tracekit.analyze(log).verdict.value)
    return verdicts


@pytest.mark.sweep(slow=13)
@pytest.mark.parametrize("has_locks", [True, False])
@pytest.mark.parametrize("label", ["vc=", "vector clock: ", "clock ", "ts="])
@pytest.mark.parametrize("spelling", VECTORS)
def test_a_vector_clock_is_checked(tmp_path, label, spelling, has_locks):
    assert verdicts_of(tmp_path, label + spelling, has_locks) == ["holds", "violated"]


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("has_locks", [True, False])
@pytest.mark.parametrize("label", ["lamport=", "Lamport clock ", "clock="])
@pytest.mark.parametrize(
    "spelling", ["{time},{process}", "{time}|{process}", "{time}, {process}", "{time}, 5 bytes"]
)
def test_a_lamport_timestamp_before_another_number_is_checked(tmp_path, label, spelling, has_locks):
    assert verdicts_of(tmp_path, label + spelling, has_locks) == ["holds", "violated"]


def verdict_of_two(folder, clock, last):
    """n1 sends four messages to n2. The right clock of the last receive is (4, 4)."""
    lines = []
    for k in range(1, 5):
        received = (k, k) if k < 4 else last
        lines += [f"n1 sent message m{k} to n2 {clock.format(k, 0)}"]
        lines += [f"n2 received message m{k} from n1 {clock.format(*received)}"]
    log = folder / "app.log"
    log.write_text("".join(f"10:00:{k:02}.000 {line}\n" for k, line in enumerate(lines)))
    return tracekit.analyze(log).verdict.value


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(
    "clock", ["vc={},{}", "vc=n1:{},n2:{}", "n1:{},n2:{}", "clock [0,0] [{},{}]"]
)
def test_each_component_is_read(tmp_path, clock):
    assert verdict_of_two(tmp_path, clock, (4, 4)) == "holds"
    assert verdict_of_two(tmp_path, clock, (1, 4)) == "violated"
    assert verdict_of_two(tmp_path, clock, (4, 1)) == "violated"


def test_a_timestamp_before_and_after_an_event_is_not_a_vector(tmp_path):
    assert verdicts_of(tmp_path, "clock {before} {time}", False) == ["holds", "violated"]


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("has_locks", [True, False])
@pytest.mark.parametrize("label", ["vc=", "vector clock: "])
@pytest.mark.parametrize("spelling", NOT_READ)
def test_an_unread_vector_neither_passes_nor_accuses(tmp_path, label, spelling, has_locks):
    assert verdicts_of(tmp_path, label + spelling, has_locks) == ["unknown", "unknown"]
