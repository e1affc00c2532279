"""Judging messages without their names changes no judgment, and hides no event among them."""

import ast
import inspect
import random
import re
from string import ascii_lowercase

import pyarrow as pa
import pytest

import tracekit
from tracekit.english.lists import WORDS
from tracekit.inputs.parse import names
from tracekit.inputs.parse.names import find_unknown, without_names
from tracekit.inputs.read.accounts.leftovers import signs_in
from tracekit.inputs.read.drafts.infer import draft
from tracekit.inputs.read.drafts.prose import calls as call_readers
from tracekit.inputs.read.drafts.prose import messages, protocols
from tracekit.inputs.read.drafts.prose.sentences import Sentence, tokenize
from tracekit.inputs.read.drafts.subjects.meanings import SUBJECTS

FRAMES = (
    "sent mail to {} in 3 ms",
    "{} acquired the lock {}",
    "wrote 3 {} to {}",
    "node1 {} leader in term 4",
    "put key={} value={} {}",
    "{} voted for {} in term 2",
    "n2 {} {} for {}",
    "reply: {}",
)
CHATTER = ("opened session for {}", "greeted {} at the door", "found a parcel of {}")


def draw_name(draw):
    name = "".join(draw.choices(ascii_lowercase, k=draw.randint(3, 8)))
    name += draw.choice(["", "", "", "s", "es", "ed", "ing"])
    return name.title() if draw.random() < 0.2 else name


def draw_messages(seed, count):
    draw = random.Random(seed)
    known = sorted(set(re.findall("[a-z]+", str(WORDS))))
    words = [draw.choice(known) if draw.random() < 0.2 else draw_name(draw) for _ in range(count)]
    return [draw.choice(FRAMES).format(*draw.choices(words, k=3)) for _ in range(count)]


def test_only_unknown_words_that_vary_are_names(monkeypatch):
    monkeypatch.setattr(names, "MIN_MESSAGES", 0)
    monkeypatch.setattr(names, "MANY_NAMES", 3)
    stay = ["leader", "bob", "yvonne", "caféine"]
    greeted = [f"greeted {word}." for word in ("alice", "carol", "david", *stay)]
    texts = pa.array(["left out", *greeted, "", "waved goodbye", "waved slowly"])[1:]
    nameless = without_names(texts, keep=["yvonne"]).texts().to_pylist()
    assert nameless == ["greeted zzzzz."] * 3 + texts[3:].to_pylist()


@pytest.mark.slow
@pytest.mark.parametrize("modules", [(protocols, call_readers), (messages,)])
def test_no_word_that_a_reader_asks_for_is_a_name(modules):
    calls = ast.walk(ast.parse("\n".join(map(inspect.getsource, modules))))
    asked = " ".join(
        argument.value
        for call in calls
        if isinstance(call, ast.Call) and isinstance(call.func, ast.Attribute)
        for argument in call.args
        if isinstance(argument, ast.Constant) and isinstance(argument.value, str)
    )
    words = pa.array(asked.split())
    assert len(words) > 30
    assert words.filter(find_unknown(words)).to_pylist() == []


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("seed", range(3))
def test_a_message_means_the_same_without_its_names(seed):
    texts = draw_messages(seed, 3000)
    nameless = without_names(pa.array(texts)).texts().to_pylist()
    assert sum(map(str.__ne__, texts, nameless, strict=True)) > 500

    readers = {read for one in SUBJECTS for read in (one.read, one.read_label) if read}
    for pair in zip(texts, nameless, strict=True):
        sentence, other = (Sentence(text, tuple(tokenize(text)), ()) for text in pair)
        assert signs_in(sentence.text) == signs_in(other.text), pair
        for read in readers:
            assert sentence.read_with(read) == other.read_with(read), pair


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("seed", range(3))
def test_names_change_no_draft(seed, tmp_path, monkeypatch):
    log = tmp_path / "app.log"
    lines = (
        f"{1775088000 + k} n{k % 3} {text}\n" for k, text in enumerate(draw_messages(seed, 900))
    )
    log.write_text("".join(lines))
    with_stand_ins = draft([log])
    monkeypatch.setattr(names, "MIN_MESSAGES", 10**9)
    one_by_one = draft([log])
    assert one_by_one == with_stand_ins
    assert one_by_one.read(log).accounts == with_stand_ins.read(log).accounts


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("position", [0, 9000])
@pytest.mark.parametrize(
    ("events", "check"),
    [
        (
            ["node1 became leader in term 4", "node2 became leader in term 4"],
            "raft.election-safety",
        ),
        (
            [
                "node1 put key=x value=1 status=ok took=1ms",
                "node1 put key=x value=2 status=ok took=1ms",
                "node2 get key=x value=1 status=ok took=1ms",
            ],
            "consistency.linearizable",
        ),
    ],
)
def test_a_violation_is_found_among_thousands_of_names(tmp_path, position, events, check):
    draw = random.Random(0)
    visitors = ("".join(draw.choices(ascii_lowercase, k=7)) for _ in range(9000))
    texts = [f"node{draw.randrange(3)} {draw.choice(CHATTER).format(one)}" for one in visitors]
    texts[position:position] = events
    log = tmp_path / "app.log"
    stamps = (f"2026-04-02T00:{k // 600:02}:{k % 600 / 10:06.3f}Z" for k in range(len(texts)))
    log.write_text("".join(map("{} INFO {}\n".format, stamps, texts, strict=True)))
    assert [one.check for one in tracekit.analyze(log).checks if one.violations][:1] == [check]


@pytest.mark.slow
def test_correct_elections_after_thousands_of_names_hold(tmp_path):
    draw = random.Random(0)
    texts = [f"node0 greeted {''.join(draw.choices(ascii_lowercase, k=7))}" for _ in range(9000)]
    texts += ["node1 became leader in term 4", "node2 became leader in term 5"]
    log = tmp_path / "app.log"
    log.write_text("".join(f"{1775088000 + k} INFO {text}\n" for k, text in enumerate(texts)))
    assert tracekit.analyze(log).verdict.value == "holds"
