"""A history is judged by itself: servers' logs, and the files' names and order, change nothing."""

import json

import pytest

from tests.laws.drafted import analyze
from tracekit.errors import TracekitError
from tracekit.inputs.recognize.drafting import find_repeating


def as_json(pairs):
    fields = dict(pair.split("=") for pair in pairs.split())
    text = json.dumps(fields).replace('"{value}"', "{value}").replace('"4"', "4")
    return "{" + text + "}"


CALL = "op={op} key=price value={value}"
HISTORIES = {
    "logfmt": f"time={{at}} client={{who}} request_id={{id}} {CALL} status=ok took=4ms",
    "json": as_json(f"ts={{at}} client={{who}} req={{id}} {CALL} took_ms=4 status=ok"),
    "csv": "{who},{op},price,{value},{at},4,ok,{id}",
    "prose": "{at} INFO [{who}] {op} price {arrow}{value} (4ms)",
    "jepsen": '{{:process {number}, :type :invoke, :f :{op}, :key "price", :value {argument}}}\n'
    '{{:process {number}, :type :ok, :f :{op}, :key "price", :value {value}}}',
}
HISTORIES["lines"] = HISTORIES["prose"]
HISTORIES["mapping"] = HISTORIES["json"]
SERVERS = {
    "logfmt": f'time={{at}} node={{who}} request_id={{id}} msg="handling {{op}}" {CALL}',
    "json": as_json(f"ts={{at}} node={{who}} msg={{did}} {CALL} took_ms=4 status=ok"),
    "indexed": as_json(f"ts={{at}} node={{who}} event={{did}} {CALL} index={{value}} term=4"),
    "csv": "{at},{who},{did},{op},price,{value}",
    "prose": "{at} INFO [{who}] {did} {op} price = {value}",
    "steps": "{at} INFO {who}: {did} key=price value={value}",
}
SECOND_CLIENTS = {
    **{name: HISTORIES[name] for name in ("logfmt", "json", "csv")},
    "host": as_json(f"ts={{at}} host={{who}} {CALL} took_ms=4 status=ok"),
    "applied": f"time={{at}} client={{who}} node=amber msg=applied {CALL} status=ok took=4ms",
}
HEADERS = {
    HISTORIES["csv"]: ["client,op,key,value,end,took_ms,status,request_id"],
    SERVERS["csv"]: ["time,node,event,op,key,value"],
}
LINES = [
    "[{process}] write {key} {value} ({took}) => write",
    "[{process}] read {key} -> {value} ({took}) => read",
]
MAPPING = """
[operation]
process = "client"
f = "op"
key = "key"
argument = "value"
answer = "value"
end = { column = "ts", unit = "iso" }
duration = { column = "took_ms", unit = "ms" }
"""


def log(layout, *steps):
    lines = [
        layout.format(
            at=f"2026-02-09T14:30:{second:06.3f}Z",
            who=who,
            number=int(who == "vic"),
            op=op,
            did="served" if op == "read" else "applied",
            arrow="-> " if op == "read" else "",
            argument="nil" if op == "read" else value,
            value=value,
            id=request,
        )
        for second, who, op, value, request in steps
    ]
    return HEADERS.get(layout, []) + lines


def history(name, last_read):
    return log(
        HISTORIES[name],
        (1.1, "uma", "write", 30, 1),
        (2.1, "vic", "read", 30, 2),
        (3.1, "uma", "write", 35, 3),
        (5.1, "vic", "read", last_read, 4),
    )


def servers(layout, last_read):
    """As a call, jade's late write would excuse a stale read, and make a fresh one stale."""
    amber = [(1.099, "amber", "write", 30, 1), (3.099, "amber", "write", 35, 3)]
    jade = [(4.5, "jade", "write", 30, 1), (8, "jade", "write", 35, 3)]
    reader = jade if last_read == 30 else amber
    reader.append((5.099, reader[0][1], "read", last_read, 4))
    return log(layout, *amber), log(layout, *sorted(jade))


def options(name, folder):
    if name == "mapping":
        (folder / "calls.toml").write_text(MAPPING)
        return {"format": str(folder / "calls.toml")}
    return {"lines": LINES} if name == "lines" else {}


def judge(folder, files, **settings):
    result = analyze(folder, files, **settings)
    return result.exit_code, result["consistency.linearizable"].examined["operations"]


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("last_read", [30, 35])
@pytest.mark.parametrize("server", SERVERS)
@pytest.mark.parametrize("client", HISTORIES)
def test_servers_logs_do_not_change_the_verdict(client, server, last_read, tmp_path):
    calls = history(client, last_read)
    amber, jade = servers(SERVERS[server], last_read)
    for files in (
        {"shop.log": calls},
        {"shop.log": calls, "amber.log": amber, "jade.log": jade},
        {"client.log": jade, "worker.log": amber, "server.log": calls},
    ):
        assert judge(tmp_path, files, **options(client, tmp_path)) == (last_read == 30, 4)


@pytest.mark.sweep(slow=10)
@pytest.mark.parametrize(
    ("op", "value", "last_read", "exit_code"),
    [("write", 40, 40, 0), ("write", 40, 35, 1), ("write", 30, 30, 0), ("read", 30, 35, 1)],
)
@pytest.mark.parametrize("second", SECOND_CLIENTS)
@pytest.mark.parametrize("first", ["logfmt", "json", "csv"])
def test_a_second_client_is_never_skipped(first, second, op, value, last_read, exit_code, tmp_path):
    files = {
        "client.log": history(first, last_read),
        "replica.log": log(SECOND_CLIENTS[second], (4, "wes", op, value, 1)),
    }
    may_be_replica = (second, op, value) == ("host", "write", 30)
    assert judge(tmp_path, files) == (3 if may_be_replica else exit_code, 5)


@pytest.mark.slow
def test_a_write_that_only_a_server_logs_neither_passes_nor_accuses(tmp_path):
    steps = [(1.099, "n1", "write", 30, 1), (3.099, "n1", "write", 35, 3), (4, "n1", "write", 9, 7)]
    files = {"shop.log": history("csv", 9), "n1.log": log(SERVERS["json"], *steps)}
    assert analyze(tmp_path, files).exit_code == 3


@pytest.mark.slow
def test_a_second_client_in_prose_is_read_or_refused(tmp_path):
    second = log(HISTORIES["prose"], (4, "wes", "write", 30, 1), (6, "wes", "read", 30, 2))
    assert judge(tmp_path, {"a.log": history("logfmt", 30), "replica.log": second}) == (0, 6)
    with pytest.raises(TracekitError, match="TK201"):  # One sentence is too little for a draft.
        analyze(tmp_path, {"a.log": history("json", 30), "replica.log": second[:1]})


@pytest.mark.slow
@pytest.mark.parametrize("last_read", [30, 35])
def test_servers_in_the_output_of_compose_do_not_change_the_verdict(last_read, tmp_path):
    amber, jade = servers(SERVERS["logfmt"], last_read)
    sources = {"amber": amber, "shop": history("logfmt", last_read), "jade": jade}
    lines = [f"{name}-1  | {line}" for name, own in sources.items() for line in own]
    assert judge(tmp_path, {"compose.log": lines}) == (last_read == 30, 4)


def test_following_skips_only_the_logs_that_repeat_calls(tmp_path):
    files = {
        tmp_path / "shop.log": history("json", 30),
        tmp_path / "amber.log": servers(SERVERS["json"], 30)[0],
        tmp_path / "idle.log": ["host=web2 msg=starting"],
    }
    for path, lines in files.items():
        path.write_text("\n".join(lines) + "\n")
    assert find_repeating([*files, tmp_path / "missing.log"]) == [tmp_path / "amber.log"]
