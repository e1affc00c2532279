"""Wrappers cut long lines into pieces and lose lines.

The styles below are those of journalctl 252.
"""

import json
import subprocess
import sys
from pathlib import Path

import pytest

import tracekit
from tests.inputs.support import CALLS, run, save

pytestmark = pytest.mark.usefixtures("in_own_folder")

SERVICE = {
    "_HOSTNAME": "birch",
    "SYSLOG_IDENTIFIER": "shop",
    "_PID": "412",
    "_SYSTEMD_UNIT": "shop.service",
}
WEB = {"SYSLOG_IDENTIFIER": "web", "_PID": "500", "_SYSTEMD_UNIT": "web.service"}
TIME = "2026-03-05T08:40:00.000000000Z"


def exported(entry):
    fields = []
    for name, text in entry.items():
        value = text.encode()
        separator = b"=" if text.isprintable() else b"\n" + len(value).to_bytes(8, "little")
        fields.append(name.encode() + separator + value + b"\n")
    return b"".join(fields)


def verbose(entry):
    fields = (f"    {name}={value}" for name, value in entry.items() if not name.startswith("__"))
    return "\n".join(["Thu 2026-03-05 08:40:00.000000 UTC [s=1;i=2]", *fields])


def short(time, name="SYSLOG_IDENTIFIER"):
    return lambda entry: (
        f"{time} {entry['_HOSTNAME']} {entry[name]}[{entry['_PID']}]: {entry['MESSAGE']}"
    )


STYLES = {
    "short": short("Mar 05 08:40:00"),
    "short-precise": short("Mar 05 08:40:00.000000"),
    "short-iso": short("2026-03-05T08:40:00+0000"),
    "short-iso-precise": short("2026-03-05T08:40:00.000000+00:00"),
    "short-full": short("Thu 2026-03-05 08:40:00 +03"),
    "short-monotonic": short("[    5.100000]"),
    "short-delta": short("[    5.100000 <    0.100000 >]"),
    "short-unix": short("1772700000.000000"),
    "with-unit": short("Thu 2026-03-05 08:40:00 UTC", "_SYSTEMD_UNIT"),
    "verbose": verbose,
    "export": exported,
    "json": json.dumps,
    "json-pretty": lambda entry: json.dumps(entry, indent="\t", separators=(",", " : ")),
    "json-sse": lambda entry: f"data: {json.dumps(entry)}\n",
    "json-seq": lambda entry: f"\x1e{json.dumps(entry)}",
    "cat": lambda entry: entry["MESSAGE"],
}


def journal(style, messages, name="run.log"):
    """Saves messages of the service, or entries that say how they differ from those."""
    lines = []
    for k, message in enumerate(messages):
        own = message if isinstance(message, dict) else {"MESSAGE": message}
        line = STYLES[style](
            {
                "__CURSOR": "s=1",
                "__REALTIME_TIMESTAMP": str(1772700000 * 10**6 + k),
                **SERVICE,
                **own,
            }
        )
        lines.append(line if isinstance(line, bytes) else line.encode())
    save({name: b"\n".join(lines) + b"\n"})


def notice(unit="shop.service"):
    names = {
        "SYSLOG_IDENTIFIER": "systemd-journald",
        "_SYSTEMD_UNIT": "systemd-journald.service",
        "_PID": "290",
    }
    return {**names, "MESSAGE": f"Suppressed 2 messages from {unit}"}


def history(last, first=1):
    """Six lines: a writes `first` and 2, and then b reads `last`."""
    calls = (("a", "write", first), ("a", "write", 2), ("b", "read", last))
    rows = [
        {"process": who, "kind": kind, "f": f, "value": v}
        for who, f, v in calls
        for kind in ("invoke", "ok")
    ]
    return [
        json.dumps({"time_ns": 1000 * k, **row}, ensure_ascii=False) for k, row in enumerate(rows)
    ]


STALE = history(1)
FRESH = history(2)


def verdict(options=""):
    return run(f"analyze run.log {options}")[0]


# Losses


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize("style", STYLES)
def test_dropped_messages_count_like_a_gap(style):
    journal(style, STALE)
    assert verdict() == 1
    for lines, expected in ((STALE, 3), (FRESH, 0)):
        journal(style, [*lines[:4], notice(), *lines[4:]])
        code, output = run("analyze run.log")
        assert code == expected and "the log has lost 2 lines" in output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("style", "message"), [("json", None), ("json-pretty", None), ("short", "[9B blob data]")]
)
def test_withheld_messages_count_like_a_gap(style, message):
    journal(style, [*STALE[:4], message, message, *STALE[4:]])
    assert verdict() == 3
    assert tracekit.read_trace("run.log").set_aside.codes == {"lost": 2}


@pytest.mark.slow
@pytest.mark.parametrize("style", ["short", "json"])
def test_a_later_loss_or_another_services_excuses_nothing(style):
    journal(style, [*STALE, notice()])
    assert verdict() == 1
    journal(style, [*STALE[:4], notice("web.service"), {**WEB, "MESSAGE": "ready"}, *STALE[4:]])
    assert verdict() == 1


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("style", ["short", "json", "cat"])
def test_a_loss_begins_after_the_last_line_of_its_service(style):
    journal(style, [*STALE[:4], *({**WEB, "MESSAGE": line} for line in STALE[4:]), notice()])
    assert verdict() == 3


def test_a_program_need_not_have_the_name_of_its_unit():
    journal("short", [*STALE[:4], notice("/system.slice/store.service"), *STALE[4:]])
    assert verdict() == 3


def test_a_value_is_not_a_notice():
    journal("cat", history(notice()["MESSAGE"], notice()["MESSAGE"]))
    assert verdict() == 1


@pytest.mark.slow
@pytest.mark.parametrize("style", ["export", "cat"])
def test_losses_count_while_following(style):
    journal(style, ["\n".join(STALE[:4]), notice(), *STALE[4:]])
    command = [sys.executable, "-m", "tracekit", "analyze", "-", "--follow"]
    done = subprocess.run(
        command, input=Path("run.log").read_bytes(), capture_output=True, check=False
    )
    assert done.returncode == 3 and b"the log has lost 2 lines" in done.stdout


def test_a_declaration_does_not_undo_a_loss():
    journal("short", [*STALE[:4], notice(), *STALE[4:]])
    assert verdict("--complete") == 3


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("file", ["out.parquet", "out.jsonl", "out.csv"])
def test_a_converted_file_keeps_its_losses(file):
    journal("short", [*STALE[:4], notice(), *STALE[4:]])
    assert "2 lines lost" in run(f"convert run.log -o {file}")[1]
    assert run(f"analyze {file}")[0] == 3


@pytest.mark.slow
@pytest.mark.parametrize("unwrap", ["", "unwrap = false", "unwrap = true"])
def test_no_mapping_ignores_a_loss(unwrap):
    lines = [
        f"2026-03-05T08:40:{k}0Z {call}"
        for k, call in enumerate(["ann put 1", "ann put 2", "bob get 1"])
    ]
    save(
        {
            "m.toml": f"{unwrap}\n"
            + CALLS.replace("'^", "'").replace("[text]", "[text]\nignore = 'Suppressed'")
        }
    )
    journal("short", lines)
    assert verdict("--from m.toml") == 1
    journal("short", [*lines[:2], notice(), lines[2]])
    assert verdict("--from m.toml") == 3


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("style", ["short", "cat"])
@pytest.mark.parametrize(
    "form", ["{{:process {}, :type :{kind}, :f :{f}, :value {value}}}", "{} :{kind} :{f} {value}"]
)
def test_a_jepsen_history_may_lose_lines(style, form):
    lines = [form.format(k // 4, **json.loads(line)) for k, line in enumerate(STALE)]
    journal(style, [*lines[:4], notice(), *lines[4:]])
    assert verdict() == 3
    assert tracekit.read_trace("run.log").set_aside.codes["lost"] == 2


@pytest.mark.slow
def test_a_lost_release_is_not_an_overlap():
    said = [("a", "acquired"), ("b", "acquired"), ("b", "released")]
    lines = [{"_HOSTNAME": host, "MESSAGE": f"lock billing {what}"} for host, what in said]
    lines += [lines[0], lines[2] | {"_HOSTNAME": "a"}]
    journal("json", lines)
    assert verdict() == 1
    journal("json", [*lines[:3], notice() | {"_HOSTNAME": "a"}, *lines[3:]])
    assert verdict() == 3


@pytest.mark.slow
def test_joined_servers_keep_their_losses():
    for node in "ab":
        line = f"2026-03-04 11:00:00.000000 I | raft: {node * 16} became follower at term 1"
        journal("short", [line, notice()], f"{node}.log")
    assert "the log has lost 4 lines" in run("analyze a.log b.log")[1]


# Pieces


def values():
    trace = tracekit.read_trace("run.log")
    return [trace.fields(row)["value"] for row in range(len(trace))]


@pytest.mark.slow
def test_cri_pieces_may_be_cut_at_any_byte():
    *whole, last = (line.encode() for line in history("é€🙂", "é€🙂"))
    for cut in range(len(last) - 12, len(last) + 1):
        lines = [b"stdout F " + line for line in whole]
        lines += [
            b"stdout P " + last[:cut],
            b"stderr P disk is",
            b"stdout F " + last[cut:],
            b"stderr F  slow",
        ]
        save({"run.log": b"".join(TIME.encode() + b" " + line + b"\n" for line in lines)})
        assert values()[5] == '"é€🙂"'


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("other", [{"stream": "stderr"}, {"container_name": "web"}])
def test_docker_pieces_are_joined_by_stream(other):
    records = [{"log": f"{line}\n"} for line in STALE[:5]]
    records += [
        {"log": STALE[5][:30]},
        {"log": "disk is slow\n", **other},
        {"log": f"{STALE[5][30:]}\n"},
    ]
    common = {"stream": "stdout", "time": TIME, "container_name": "shop"}
    save({"run.log": "".join(f"{json.dumps(common | record)}\n" for record in records)})
    assert verdict() == 1


PIECE = {"CONTAINER_PARTIAL_MESSAGE": "true"}
FIRST = {
    **PIECE,
    "CONTAINER_PARTIAL_ID": "x",
    "CONTAINER_PARTIAL_ORDINAL": "1",
    "CONTAINER_PARTIAL_LAST": "false",
}
LAST = {
    "CONTAINER_PARTIAL_ID": "x",
    "CONTAINER_PARTIAL_ORDINAL": "2",
    "CONTAINER_PARTIAL_LAST": "true",
}


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("style", ["json", "export", "verbose"])
@pytest.mark.parametrize(("first", "other", "last"), [
    (FIRST, {}, LAST),
    ({**PIECE, "PRIORITY": "6"}, {"PRIORITY": "3"}, {"PRIORITY": "6"}),
    ({"_LINE_BREAK": "line-max", "_STREAM_ID": "a"}, {"_STREAM_ID": "b"}, {"_STREAM_ID": "a"}),
])  # fmt: skip
def test_journald_pieces_are_joined_by_stream(style, first, other, last):
    pieces = [
        first | {"MESSAGE": STALE[5][:30]},
        other | {"MESSAGE": "slow"},
        last | {"MESSAGE": STALE[5][30:]},
    ]
    journal(style, [*STALE[:5], *pieces])
    assert verdict() == 1


@pytest.mark.parametrize(("start", "ordinal"), [(None, "2"), (STALE[5][:-1], "3")])
def test_a_line_that_lacks_a_piece_is_lost(start, ordinal):
    last = LAST | {"MESSAGE": "}", "CONTAINER_PARTIAL_ORDINAL": ordinal}
    journal("json", [*STALE[:5], FIRST | {"MESSAGE": start}, last])
    assert tracekit.read_trace("run.log").set_aside.codes == {"lost": 1}


# The export format


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("size", [0x10A, 0xA0D, 0x1FF])
def test_binary_fields_may_hold_anything(size):
    forged = f"\n\nMESSAGE={STALE[0]}\nMESSAGE\n\1\0\0\0\0\0\0\0x\n".ljust(size, "\r")
    journal(
        "export", [{"DUMP": forged, "MESSAGE": "\n".join(STALE[:5])}, f"\x1b[31m{STALE[5]}\x1b[0m"]
    )
    trace = tracekit.read_trace("run.log")
    assert len(trace) == 6 and not trace.set_aside.count
    assert (
        STALE[5].encode() in Path("run.log").read_bytes().split(b"\n")[trace.fields(5)["line"] - 1]
    )
    assert verdict() == 1


def test_a_binary_field_that_is_cut_off_blocks_a_pass():
    journal("export", [*FRESH, "a message\nof two lines"])
    save({"run.log": Path("run.log").read_bytes()[:-6]})
    assert verdict() == 3
