"""Each word that the drafter knows has an effect.

``words.txt`` has a sentence or a log for each list.
"""

import re
from collections import defaultdict
from functools import cache
from itertools import product
from pathlib import Path
from re import _parser

import pytest

from tracekit.analysis.causes import wordings
from tracekit.english.lists import WORDS
from tracekit.errors import TracekitError
from tracekit.inputs.read.drafts.infer import _choose_layout
from tracekit.inputs.read.drafts.prose import calls as call_readers
from tracekit.inputs.read.drafts.prose import messages as message_readers
from tracekit.inputs.read.drafts.prose import protocols as readers
from tracekit.inputs.read.drafts.prose.sentences import Sentence, tokenize

MEANINGLESS = "zork"
OF_LEFTOVERS = {
    "signs",
    "lists.talk",
    "lists.hearsay",
    "lists.changes",
    "stages",
    "lists.server_files",
    "servers",
}
"""These only judge lines and files that were not understood."""


def lists_in(part, path=""):
    for name, inner in part.items():
        if f"{path}{name}" not in OF_LEFTOVERS:
            yield from (
                lists_in(inner, f"{path}{name}.")
                if isinstance(inner, dict)
                else [(f"{path}{name}", inner)]
            )


LISTS = dict(lists_in(WORDS))
PROBES = defaultdict(list)
for line in Path(__file__).with_name("words.txt").read_text().splitlines():
    if match := re.fullmatch(r"([\w.*]+) \| (\w+) \| ?(.*) => (.*?)(?: \| (\w+))?", line):
        table = match[1].removesuffix("*")
        for name in (
            name
            for name in LISTS
            if name == table or (table != match[1] and name.startswith(table))
        ):
            PROBES[name].append(
                (match[2], match[3], match[4].replace("*", name.removeprefix(table)), match[5])
            )


def spellings(parsed):
    """The words that an expression stands for. A run of any letters becomes nothing, or `ed`."""
    options = []
    for operator, argument in parsed:
        match str(operator):
            case "LITERAL":
                options.append([chr(argument)])
            case "IN":
                options.append([chr(code) for kind, code in argument if str(kind) == "LITERAL"])
                options[-1] = [] if str(argument[0][0]) == "NEGATE" else options[-1] or ["x"]
            case "BRANCH":
                options.append([word for branch in argument[1] for word in spellings(branch)])
            case "MAX_REPEAT" if argument[1] == 1:
                options.append(["", *spellings(argument[2])])
            case "MAX_REPEAT":
                options.append(["eded"[: max(argument[0], 2 * bool(argument[0]))]])
            case "ANY":
                options.append(["_"])
    return ["".join(parts) for parts in product(*options)]


@cache
def effect(how, text):
    if how in ("log", "queue_log"):
        try:
            log = text.replace(" / ", "\n").encode() + b"\n"
            about = ["queue"] if how == "queue_log" else []
            return "\n".join(_choose_layout([Path("log")], [log], about).write(()).lines)
        except TracekitError:
            return "nothing"
    sentence = Sentence(text, tuple(tokenize(text)), ())
    read = getattr(readers, f"read_{how}", None) or getattr(call_readers, f"read_{how}", None)
    reading = (read or getattr(message_readers, how))(sentence)
    slots = (
        [f"{name}={sentence.at(k).text}" for name, k in reading.slots.items() if k is not None]
        if reading
        else []
    )
    return " ".join([reading.meaning if reading else "nothing", *slots])


def shows(probe, word):
    how, text, wanted, _ = probe
    return (
        wanted.lstrip("!").replace("~", word) in effect(how, text.replace("~", word))
    ) != wanted.startswith("!")


def test_each_list_has_a_probe():
    assert [name for name in LISTS if not name.startswith("subjects.") and not PROBES[name]] == []


@pytest.mark.sweep(slow=12)
@pytest.mark.parametrize("name", [name for name in LISTS if not name.startswith("subjects.")])
def test_each_word_has_its_effect(name):
    probes = [probe for probe in PROBES[name] if not shows(probe, probe[3] or MEANINGLESS)]
    words = [word for entry in LISTS[name].split() for word in spellings(_parser.parse(entry))]
    assert [word for word in words if not any(shows(probe, word) for probe in probes)] == []


@pytest.mark.slow
@pytest.mark.parametrize("subject", WORDS["subjects"])
def test_each_word_of_a_subject_keeps_clocks_from_carrying_a_pass(subject):
    def asks(words):
        rows = ["node,event,id,lamport,n", "a,send,1,1,", f"b,recv,1,2,1{'1'.join(words)}"]
        return re.search(
            f"seems to be about {subject},|snapshot.chandy-lamport", effect("log", " / ".join(rows))
        )

    lists = [some.split() for some in WORDS["subjects"][subject]]
    for k, some in enumerate(lists):
        others = [words[-1] for words in lists[:k] + lists[k + 1 :]]
        assert (
            not asks([MEANINGLESS, *others])
            and [word for word in some if not asks([word, *others])] == []
        )


WRITE = f"key={wordings.KEY} value={wordings.VALUE}"
SERVER_PROBES = {
    "applies": (f"~ {WRITE}", wordings.Effect.APPLIES),
    "stores": (f"~ {WRITE}", wordings.Effect.STORES),
    "tentative": (f"applied {WRITE} ~", wordings.Effect.UNCLEAR),
    "loses": ("~", wordings.Effect.UNCLEAR),
    "restarts": ("~", wordings.OUTAGE),
    "outage": ("~", wordings.OUTAGE),
    "leadership": ("~", wordings.LEADERSHIP),
    "network": ("~", wordings.NETWORK),
}


@pytest.mark.parametrize("name", WORDS["servers"])
def test_each_word_of_a_servers_log_has_its_effect_in_a_report(name):
    text, wanted = SERVER_PROBES[name]

    def has_effect(word):
        message = text.replace("~", word.replace("_", " "))
        return wanted in (wordings.read_effect(message, ()), wordings.read_topic(message))

    words = [
        word for entry in WORDS["servers"][name].split() for word in spellings(_parser.parse(entry))
    ]
    assert not has_effect(MEANINGLESS)
    assert [word for word in words if not has_effect(word)] == []
