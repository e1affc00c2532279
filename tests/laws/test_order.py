"""Regrouping a log by process, reversing it or respelling its times never reverses its verdict."""

import gzip
import random
import re
from itertools import product
from pathlib import Path

import pytest

import tracekit
from tests.analysis.follow.compare import Script, follow
from tests.analysis.parts.forcing import analyze, force_parts
from tests.inputs.read.mappings.library.system_logs import REAL
from tests.inputs.support import save
from tests.laws.ordered_logs import (
    CHECKS,
    FILES,
    ISO,
    KNOWN,
    LINES,
    ORDERS,
    READERS,
    UNKNOWN,
    locks,
)
from tracekit.inputs.recognize.choice import ByLines, as_options, parse_choices

ETCD = Path(__file__).parents[2] / "docs/examples/etcd"
REFUSED = 2
UNDECIDED = 3
IN_PIECES = ["lines", "lines, time at the end", "mapping", "CSV", "JSON Lines", "Jepsen history"]


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    save(FILES)


def exit_code(judge, *arguments, **options):
    try:
        return judge(*arguments, **options).exit_code
    except tracekit.TracekitError:
        return REFUSED


def logs(name, order, spelling):
    """Yields a correct and a broken log, each with its story and its right exit code."""
    rng = random.Random(f"{name} {order} {spelling}")
    story = rng.choice(READERS[name].stories)
    for right in (0, 1):
        events = ORDERS[order](story(rng, is_broken=right))
        yield READERS[name].write(events, spelling), story, right


def assert_law(name, order, spelling):
    reader = READERS[name]
    is_clear = spelling in KNOWN and (reader.is_plain or order == "as recorded")
    for source, story, right in logs(name, order, spelling):
        how = {"lines": LINES[story]} if reader.format == "lines" else {"format": reader.format}
        code = exit_code(tracekit.analyze, source, check=CHECKS[story], **how)
        assert code in ((right,) if is_clear else (right, REFUSED, UNDECIDED)), story.__name__


@pytest.mark.sweep(slow=18)
@pytest.mark.parametrize(("name", "order"), list(product(READERS, ORDERS)))
def test_the_order_of_the_lines_does_not_overrule_their_times(name, order):
    assert_law(name, order, ISO)


@pytest.mark.sweep(slow=39)
@pytest.mark.parametrize(
    ("name", "spelling"), [(name, one) for name in READERS for one in READERS[name].spellings[1:]]
)
@pytest.mark.parametrize("order", ORDERS)
def test_the_spelling_of_the_times_does_not_matter(name, spelling, order):
    assert_law(name, order, spelling)


def choices_for(name, story):
    format = READERS[name].format
    if format == "lines":
        return (ByLines(tuple(LINES[story])),)
    return parse_choices([format] if format else [])


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("name", [*IN_PIECES, "Parquet"])
@pytest.mark.parametrize("order", ORDERS)
@pytest.mark.parametrize("spelling", [ISO, UNKNOWN[0]])
def test_a_large_log_obeys_the_law(name, order, spelling, monkeypatch, capsys):
    force_parts(monkeypatch, 5, 200)
    for file, story, right in logs(name, order, spelling):
        # In a large table, only `time_ns` orders locks.
        is_clear = (order, spelling) == ("as recorded", ISO) and story is not locks
        checks = [f"--check={check}" for check in CHECKS[story]]
        code = analyze(capsys, file, *checks, *as_options(choices_for(name, story)))[0]
        assert code in ((right,) if is_clear else (right, REFUSED, UNDECIDED))


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("name", IN_PIECES)
@pytest.mark.parametrize("order", ORDERS)
@pytest.mark.parametrize("spelling", [ISO, UNKNOWN[0]])
def test_a_followed_log_obeys_the_law(name, order, spelling):
    def followed(file, story):
        data = Path(file).read_bytes()
        Path(file).unlink()
        script = Script([data[:200], data[200:]])
        return follow({file: script}, from_=choices_for(name, story), check=CHECKS[story])[0]

    is_clear = (order, spelling) == ("as recorded", ISO)
    for file, story, right in logs(name, order, spelling):
        code = exit_code(followed, file, story)
        assert code in ((right,) if is_clear else (right, REFUSED, UNDECIDED))


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("folder", [ETCD, *sorted(REAL.iterdir())], ids=lambda folder: folder.name)
def test_the_logs_of_real_servers_can_be_reversed(folder):
    for file in filter(Path.is_file, folder.iterdir()):
        data = file.read_bytes()
        lines = (gzip.decompress(data) if file.suffix == ".gz" else data).splitlines()
        name = file.name.removesuffix(".gz")
        save({f"clean/{name}": b"\n".join([*lines, b""])})
        save({f"reversed/{name}": b"\n".join([*lines[::-1], b""])})
    clean, turned = (tracekit.analyze(sorted(Path(one).iterdir())) for one in ("clean", "reversed"))
    assert turned.exit_code == clean.exit_code


@pytest.mark.slow
def test_a_servers_log_whose_time_falls_only_once_is_not_accused():
    for file in (REAL / "etcd").iterdir():
        lines = re.sub(r"(:\d\d)\.\d+", r"\1", file.read_text()).splitlines(keepends=True)
        save({f"logs/{file.name}": "".join(reversed(lines))})
    assert tracekit.analyze("logs").exit_code == UNDECIDED
    assert tracekit.analyze("logs", order="times")


def test_a_jepsen_log_with_times_since_1970_is_ordered_by_them():
    assert_law("Jepsen log", "regrouped", "{epoch}{ms}")
