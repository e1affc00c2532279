"""Seeded files in tracekit's JSON Lines and CSV and in Jepsen's EDN, with odd values and odd
lines.
"""

import csv
import io
import json
from collections.abc import Callable
from random import Random

Value = Callable[[Random], str]

INTEGERS = [
    "0",
    "7",
    "-12",
    "300",
    "1700000000123456789",
    "9223372036854775807",
    "-9223372036854775807",
]
LARGE = [
    "-0",
    "9223372036854775808",
    "-9223372036854775808",
    "-9223372036854775809",
    "18446744073709551616",
    "9" * 400,
]
FLOATS = [
    "1.5",
    "-0.25",
    "1.0",
    "2.50",
    "1e3",
    "1E+22",
    "0.0001",
    "0.00001",
    "0.30000000000000004",
    "-0.0",
    "1e-999",
]
STRINGS = [
    '"a"',
    '""',
    '"a b"',
    '"a!"',
    '"é"',
    '"7"',
    r'"q\"\\"',
    r'"\n"',
    r'"\u0061"',
    r'"\u00e9\/"',
    r'"\ud83d\ude00"',
]
BROKEN = [
    "01",
    "1.",
    "-",
    ".5",
    "1e",
    "1e999",
    "tru",
    "NaN",
    "nul",
    r'"\ud83d"',
    r'"\x"',
    '"\t"',
    "[1,]",
    "[1 2]",
    "{1:2}",
]
BROKEN += ['{"a"}', '{"a":1,}', "[}", "[[]", "", "1 2", "[" * 120 + "]" * 120]
JUNK = [
    "",
    " ",
    "\r",
    "started",
    "[INFO] ready",
    "null",
    "{}",
    "[1]",
    "{",
    "\ufeff",
    "\x00\x01",
    "...",
    ";;;",
    ",,,",
]


def _one_of(*pools: list[str]) -> Value:
    return lambda random: random.choice(random.choice(pools))


def _list_of(value: Value) -> Value:
    return lambda random: (
        "["
        + random.choice([",", ", "]).join(value(random) for _ in range(random.randrange(4)))
        + "]"
    )


def _object_of(keys: list[str], value: Value) -> Value:
    return lambda random: (
        "{"
        + ",".join(f"{k}:{value(random)}" for k in random.sample(keys, random.randrange(4)))
        + "}"
    )


def any_json(random: Random) -> str:
    """Valid JSON, more often flat than nested."""
    scalar = _one_of(
        INTEGERS, INTEGERS, STRINGS, STRINGS, FLOATS, ["true", "false", "null"], LARGE[:-1]
    )
    return random.choice(
        [scalar, scalar, scalar, _list_of(any_json), _object_of(STRINGS, any_json)]
    )(random)


def _step(random: Random) -> list[str]:
    key = random.choice(["1", "2", '"x"'])
    value = random.choice(["null", "3", "[1,2]", '"s"'])
    return [random.choice(['"r"', '"append"']), key, value, "4"][: random.randint(2, 4)]


def _named_step(random: Random) -> str:
    return (
        "{"
        + ",".join(
            f'"{k}":{v}'
            for k, v in zip(("f", "key", "value", "version"), _step(random), strict=False)
        )
        + "}"
    )


_INTEGER = _one_of(INTEGERS)
_COUNT = _one_of(INTEGERS[:2], INTEGERS[3:6])
_STRING = _one_of(STRINGS)
_BOOL = _one_of(["true", "false"])
_NUMBER = _one_of(FLOATS, INTEGERS[:4])
FIELDS: dict[str, list[Value]] = {
    "time_ns": [_INTEGER],
    "lamport": [_COUNT],
    "f": [_STRING],
    "key": [_INTEGER, _STRING, any_json],
    "value": [_INTEGER, _STRING, any_json, any_json],
    "message": [_INTEGER, _STRING, _one_of(INTEGERS, STRINGS, LARGE[1:2])],
    "vclock": [_object_of(['"n1"', '"n2"', '"n3"', '"other"'], _COUNT), _list_of(_COUNT)],
    "txn": [_list_of(_named_step), _list_of(lambda random: "[" + ",".join(_step(random)) + "]")],
    "raft.term": [_INTEGER],
    "é": [
        _BOOL,
        _NUMBER,
        _list_of(_INTEGER),
        _list_of(_STRING),
        _list_of(_BOOL),
        _list_of(_NUMBER),
    ],
    "extra": [
        _INTEGER,
        _STRING,
        _one_of(FLOATS, ['"NaN"']),
        _one_of(INTEGERS, LARGE[1:3]),
        any_json,
    ],
}
TYPES = [
    "int64",
    "float64",
    "bool",
    "string",
    "list<int64>",
    "list<float64>",
    "list<string>",
    "json",
    "string or int64",
]


def _events(random: Random, oddness: float) -> list[dict[str, str]]:
    """Events as the JSON of each field."""
    fields = {
        name: random.choice(FIELDS[name])
        for name in random.sample(list(FIELDS), random.randint(1, 7))
    }
    odd = random.choice([any_json, _one_of(BROKEN, LARGE)])
    density = random.choice([1, 0.6])
    events = []
    for _ in range(random.randint(1, 60)):
        event = {
            "process": f'"n{random.randint(1, 3)}"',
            "kind": random.choice(['"internal"', '"ok"', '"restart"']),
        }
        event |= {
            name: value(random) for name, value in fields.items() if random.random() < density
        }
        events.append(
            {
                name: odd(random) if random.random() < oddness else text
                for name, text in event.items()
            }
        )
    return events


def _as_saved(random: Random, lines: list[str], oddness: float, others: list[str]) -> bytes:
    """Joins lines, after damaging some and adding others."""
    saved = []
    for number, line in enumerate(lines):
        if number and random.random() < 2 * oddness:
            saved.append(random.choice([*JUNK, *others, line[: random.randrange(len(line) + 1)]]))
        saved.append(line)
    data = "".join(line + random.choice(["\n", "\n", "\r\n"]) for line in saved).encode()
    if random.random() < 0.2:
        data = data.replace("é".encode(), b"\xe9", 2)
    return random.choice([b"", b"", b"\xef\xbb\xbf"]) + data[: random.choice([None, None, -1, -9])]


def json_lines(seed: int) -> bytes:
    """A log like the Recorder's, or like one that ``convert`` writes."""
    random = Random(seed)
    oddness, comma, colon = (
        random.choice([0, 0.005, 0.04]),
        *random.choice([(",", ":"), (", ", ": "), (" ,\t", " :")]),
    )
    header: dict[str, object] = {"tracekit.version": 1, "tracekit.processes": ["n1", "n2", "n3"]}
    if random.random() < 0.3:
        header["tracekit.columns"] = {name: random.choice(TYPES) for name in ("é", "extra")}
    lines = [json.dumps(header)] if random.random() < 0.8 else []
    for event in _events(random, oddness):
        pairs = [
            f'"{name}"{colon}{text}'
            for name, text in event.items()
            if name != "kind" or random.random() > oddness
        ]
        if random.random() < oddness:
            pairs.append(random.choice([pairs[-1], '"kind":"send"', '"extra":1', r'"\u0066":"x"']))
        lines.append("{" + comma.join(pairs) + "}")
    others = [
        '{"tracekit.complete":true}',
        json.dumps(header),
        '{"tracekit.columns":{"extra":"json"}}',
    ]
    return _as_saved(random, [*lines, others[0]], oddness, others)


def table(seed: int) -> bytes:
    """A CSV file, with quotes wherever they are needed or around every cell."""
    random = Random(seed)
    oddness = random.choice([0, 0.005, 0.04])
    delimiter = random.choice(",;\t")
    quoting = random.choice([0, 1])
    events = _events(random, oddness)
    names = list(dict.fromkeys(name for event in events for name in event))

    def line(cells: list[str]) -> str:
        text = io.StringIO()
        csv.writer(text, delimiter=delimiter, quoting=quoting).writerow(cells)
        return text.getvalue()[:-2]

    def cell(text: str) -> str:
        if random.random() < oddness:
            return random.choice(
                ["007", "n/a", "nan", "TRUE", "two\n\nlines", f"a\n{delimiter * len(names)}\nb"]
            )
        return (
            json.loads(text)
            if text in STRINGS or (text[1:-1].isalnum() and text[0] == '"')
            else text
        )

    rows = [line([cell(event.get(name, "")) for name in names]) for event in events]
    title = ["Run 7", ""] if random.random() < 0.2 else []
    return _as_saved(
        random, [*title, line(names), *rows], oddness, [line(names), delimiter * (len(names) - 1)]
    )


def any_edn(random: Random) -> str:
    """A form of EDN, more often flat than nested."""
    atoms = _one_of(
        INTEGERS,
        STRINGS,
        FLOATS,
        LARGE[:3],
        ["nil", "true", ":k", ":a/b", "java.io.Foo$1", "1/2", "7N", r"\a"],
    )
    if random.random() < 0.6:
        return atoms(random)
    opening, closing = random.choice(
        [("[", "]"), ("(", ")"), ("#{", "}"), ("{", "}"), ("#tag [", "]")]
    )
    items = [any_edn(random) for _ in range(random.randrange(4))]
    if opening == "{":
        keys = random.sample(
            [":a", ":ab", '"a b"', '"a"', "1", "10", "9", "b", "nil", "[1]"], len(items)
        )
        items = [f"{key} {item}" for key, item in zip(keys, items, strict=True)]
    return opening + random.choice([" ", ", "]).join(items) + closing


def history(seed: int) -> bytes:
    """A history of registers, independent keys, transactions or anything, with a nemesis and with
    errors.
    """
    random = Random(seed)
    oddness = random.choice([0, 0.005, 0.04])
    workload = random.randrange(4)
    lines = []
    is_spread = random.random() < 0.15
    prefix = random.choice(["", "", "#jepsen.history.Op"])
    for _ in range(random.randint(1, 30)):
        f = random.choice(["read", "write", "cas"])
        process = random.randrange(3)
        key = random.choice(["0", "1", "2"])
        for kind in ("invoke", random.choice(["ok", "ok", "fail", "info"])):
            value = (
                random.choice(["[1 2]", '1 "b"'][: 1 + (workload == 1)])
                if f == "cas"
                else str(random.randrange(3))
            )
            value = "nil" if (f, kind) == ("read", "invoke") else value
            steps = " ".join(
                random.choice([f"[:append {key} 1]", "[:r :x [1 2]]", "[:r 1]"])
                for _ in range(process)
            )
            value = [value, f"[{key} {value}]", f"[{steps}]", any_edn(random)][workload]
            if random.random() < oddness:
                value = random.choice([*BROKEN, "[1 ... 9]", "#_1 2", any_edn(random)])
            pairs = [
                f":index {len(lines)}",
                f":time {1700000000123456789 + len(lines)}",
                f":type :{kind}",
            ]
            pairs += [
                f":process {process}",
                f":f :{'txn' if workload == 2 else f}",
                f":value {value}",
            ]
            pairs += [f":error {any_edn(random)}"] if kind in ("fail", "info") else []
            pairs += (
                [random.choice([":f :x", "1 2", ":odd", ':node\u00a0"n1"'])]
                if random.random() < oddness
                else []
            )
            pairs = random.sample(pairs, len(pairs)) if random.random() < 0.1 else pairs
            gap = ",\n " if is_spread and not oddness and random.random() < 0.2 else ", "
            lines.append(prefix + "{" + gap.join(pairs) + "}")
        if random.random() < 0.1:
            lines.append(
                f"{{:index {len(lines)}, :type :info, :process :nemesis, :f :cut, "
                f":value {any_edn(random)}}}"
            )
    if random.random() < 0.2:
        lines = [f"[{lines[0]}", *(f" {line}" for line in lines[1:]), "]"]
    return _as_saved(
        random, lines, oddness, ["; note", f"#_{lines[-1]}", f"{lines[-1]} {lines[-1]}"]
    )
