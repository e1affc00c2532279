"""What a mapping can say about messages without ids, about channel states, and about vector
clocks.
"""

import json

import pytest

import tracekit
from tracekit.inputs.read.mappings.events.channels import channel_contents
from tracekit.inputs.read.mappings.reader import read_mapped
from tracekit.trace.building.printed import parse_clock

EVENT = '[event]\nprocess = "p"\nkind = "k"\npeer = { column = "peer", optional = true }\n'


def read(tmp_path, rows, mapping):
    (tmp_path / "log").write_text("".join(json.dumps(row) + "\n" for row in rows))
    (tmp_path / "log.toml").write_text(EVENT + mapping)
    (trace,) = read_mapped(tmp_path / "log", tmp_path / "log.toml")
    return trace


def cells(trace, name):
    return [trace.fields(row).get(name) for row in range(len(trace))]


@pytest.mark.parametrize(
    ("per", "ids"),
    [
        ("channel", ["a>b:5", "a>b:5#2", "b>a:5", "a>b:5", "a>b:5#2"]),
        ("sender", ["a:5", "a:5#2", "b:5", "a:5", "a:5#2"]),
    ],
)
def test_values_that_name_a_message_only_on_its_channel(tmp_path, per, ids):
    ends = ["a send b", "a send b", "b send a", "b receive a", "b receive a"]
    rows = [dict(zip(("p", "k", "peer"), end.split(), strict=True), n=5) for end in ends]
    assert (
        cells(read(tmp_path, rows, f'message = {{ column = "n", per = "{per}" }}'), "message")
        == ids
    )


def test_per_belongs_to_messages_and_snapshots(tmp_path):
    with pytest.raises(tracekit.TracekitError, match='per = "channel"'):
        read(tmp_path, [], 'key = { column = "n", per = "channel" }')


def test_a_send_to_everyone_ticks_once(tmp_path):
    trace = read(
        tmp_path,
        [{"p": "b", "k": "send", "peer": "*", "t": 4}],
        'lamport = "t"\n[run]\nprocesses = ["a", "b", "c"]',
    )
    assert (cells(trace, "peer"), cells(trace, "lamport")) == (["a", "c"], [4, 4])
    assert not tracekit.analyze(trace)["clock.lamport"].violations


def test_one_line_with_several_channels_and_snapshots_without_ids(tmp_path):
    rows = [{"p": "c", "k": "internal", "held": {"a->c": [5], "b": []}}] * 2
    mapping = '"snapshot.messages" = "held"\n"snapshot.id" = { constant = 1, per = "channel" }'
    trace = read(tmp_path, rows, mapping)
    assert cells(trace, "snapshot.channel_from") == [*"abab"] and cells(trace, "snapshot.id") == [
        1,
        1,
        2,
        2,
    ]
    assert cells(trace, "snapshot.messages") == [["5"], []] * 2


def test_noted_messages_make_up_a_channel_state(tmp_path):
    notes = [
        ("in_channel", "a", 5),
        ("in_channel", "a", 7),
        ("channel_state", "b", None),
        ("channel_state", "a", None),
    ]
    rows = [
        {"p": "c", "k": "internal", "name": f"snapshot.{name}", "of": of, "n": n}
        for name, of, n in notes
    ]
    trace = read(
        tmp_path, rows, 'name = "name"\n"snapshot.channel_from" = "of"\n"snapshot.item" = "n"'
    )
    assert cells(trace, "snapshot.messages") == [None, None, [], ["5", "7"]]


@pytest.mark.parametrize(("text", "held"), [
    ("[]", []), ("empty", []), ("<none>", []), ("[$5, $3]", ["5", "3"]), ("m1;m2", ["m1", "m2"]), ('["a b"]', ["a b"]),
    ("{'P0': [5], 'P2': []}", {"P0": ["5"], "P2": []}),
])  # fmt: skip
def test_printed_channel_states(text, held):
    assert channel_contents(text) == held


@pytest.mark.parametrize(
    ("text", "clock"),
    [
        *(
            (text, [2, 0])
            for text in (
                "[2, 0]",
                "(2,0)",
                "<2 0>",
                "2|0",
                "2;0",
                "Clock([2, 0])",
                [2, None],
                ["2", 0.0],
            )
        ),
        *(
            (text, {"a": 2, "b": 0})
            for text in ("{a=2, b=0}", "map[a:2 b:0]", "a:2;b:0", "{'a': 2, 'b': 0}")
        ),
        ("Map(a -> 2)", {"a": 2}),
        ('{"10.0.0.1:80": 2}', {"10.0.0.1:80": 2}),
        ("{}", {}),
    ],
)
def test_printed_vector_clocks(text, clock):
    assert parse_clock(text) == clock


@pytest.mark.parametrize("text", ["[2, x]", "[1.5]", [True], "{a: 1, b}", [2**63]])
def test_what_is_not_a_vector_clock(text):
    with pytest.raises(ValueError):
        parse_clock(text)
