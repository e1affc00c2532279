"""One run in many clothes: the draft must pass the correct run and catch the faulty one."""

from collections.abc import Callable
from pathlib import Path

import pytest

from tests.inputs.read.drafts.logs import Call, calls, drafted, iso, row, run
from tracekit.errors import TracekitError
from tracekit.inputs.read.drafts.infer import draft
from tracekit.inputs.read.mappings.reader import read_mapped

pytestmark = pytest.mark.usefixtures("in_own_folder")

EPOCH_MS = 1_741_082_400_000


HISTORIES: dict[str, tuple[str, Callable[[Call], str]]] = {
    "no header": ("", lambda c: f"{EPOCH_MS + c.start},{EPOCH_MS + c.end},{c.who},{c.f},{c.key},{c.value},ok"),
    "spaces": ("CLIENT OP KEY VALUE START END", lambda c: "   ".join(map(str, c))),
    "names that say nothing": ("who,what,name,guest,ta,tb", lambda c: ",".join(map(str, c))),
    "tenants": ("client,op,tenant,value,start,end,key", lambda c: ",".join(map(str, c)) + ",flag"),
    "printed dicts": ("", lambda c: str(c._asdict())),
    "JSON in JSON": ("", lambda c: row(log=c.json + "\n", time=iso(c.end))),
    "JSON in text": ("", lambda c: f"{iso(c.end)} INFO served {c.json}"),
    "bodies": ("", lambda c: row(
        user=c.who, method=c.f, url=c.key, start=c.start, end=c.end,
        **{"req" if c.writes else "res": {"qty": c.value}})),
    "access log": ("", lambda c: f'{c.who} - - [04/Mar/2025:10:00:00 +0000] "{c.f.upper()} /{c.key} HTTP/1.1" 200 9 '
        f"etag={c.value} rt={(c.end - c.start) / 1000:.3f} msec={(EPOCH_MS + c.end) / 1000:.3f}"),
    "arrows": ("", lambda c: f"{iso(c.start)} [{c.who}] -> {c.f} {c.key} {c.value if c.writes else ''}\n"
        f"{iso(c.end)} [{c.who}] <- {'OK' if c.writes else c.value}"),
    "JSON-RPC": ("", lambda c:
        row(ts=iso(c.start), conn=c.who, id=c.start, method=c.f, key=c.key, value=c.value if c.writes else None)
        + "\n" + row(ts=iso(c.end), conn=c.who, id=c.start, result=c.writes or c.value)),
}  # fmt: skip


def history(clothes: str, *, stale: bool) -> list[str]:
    header, line = HISTORIES[clothes]
    return [header, *map(line, calls(stale=stale))]


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("clothes", HISTORIES)
def test_a_stale_read(clothes: str) -> None:
    right, wrong = (
        run(f"analyze {drafted('h', history(clothes, stale=stale))}") for stale in (False, True)
    )
    assert "exit 0" in right and "16 operations, 2 keys" in right
    assert "exit 1" in wrong and "c1 read 1000 from" in wrong


@pytest.mark.slow
@pytest.mark.parametrize("line", [
    lambda at, who, lock, gets: row(ts=at, host=who, msg=f"lock {'acquired' if gets else 'released'}", shop=lock),
    lambda at, who, lock, gets: row(ts=at, host=who, mt=f"Lock {{Key}} {'taken' if gets else 'returned'}", Key=lock),
    lambda at, who, lock, gets: f"I, [{at} #{who}]  INFO -- : {'took' if gets else 'gave up'} {lock} lock",
], ids=["a column of any name", "placeholders", "Ruby"])  # fmt: skip
def test_two_locks_are_told_apart(line: Callable[..., str]) -> None:
    for until, expected in ((3, "exit 0"), (6, "rome was granted to 2 while 1")):
        held = [(1, "rome", 1, until), (2, "oslo", 2, 4), (2, "rome", 5, 8), (1, "oslo", 7, 9)]
        events = sorted(
            (iso(at), who, lock, at == start)
            for who, lock, start, end in held
            for at in (start, end)
        )
        assert expected in run(f"analyze {drafted('l', [line(*event) for event in events])}")


@pytest.mark.slow
@pytest.mark.parametrize(("header", "line"), [
    ("", "{at} [{n}] got 2 votes, I'm the leader of term {term}"),
    ("", "{at} n{n} Election succeeded in term {term}"),
    ("", "{at} n{n} Completed transition to Leader(epoch={term}) from CandidateState(epoch={term})"),
    ("time,endpoint,is_leader,raft_term", "{at},db{n}:2379,true,{term}"),
])  # fmt: skip
def test_two_leaders(header: str, line: str) -> None:
    for last, expected in ((6, "exit 0"), (5, "both led term 5")):
        lines = [line.format(at=iso(k), n=k % 2, term=min(k, last)) for k in range(1, 7)]
        assert expected in run(f"analyze {drafted('r', [header, *lines])}")


@pytest.mark.slow
def test_leaders_without_terms() -> None:
    for until, expected in ((2, "exit 0"), (4, "granted to n2 while n1")):
        changes = sorted(
            [
                (1, "n1", "active"),
                (until, "n1", "standby"),
                (3, "n2", "active"),
                (5, "n2", "standby"),
            ]
        )
        lines = [f"{iso(at)} {node} Transitioned to {role} state" for at, node, role in changes]
        assert expected in run(f"analyze {drafted('r', lines)}")


@pytest.mark.slow
def test_a_run_does_not_hold_because_no_victory_was_understood() -> None:
    lines = [
        f"n{n} {said} in term 2" for n in (1, 2) for said in ("became candidate", "wears the crown")
    ]
    found = run(f"analyze {drafted('r', lines)} -v")
    assert "exit 3" in found and "messages that fit no template" in found


@pytest.mark.slow
def test_a_read_that_is_logged_as_an_error_did_not_return_nil() -> None:
    lines = [
        "level,client,op,value,start,end",
        "INFO,a,put,7,1,2",
        "ERROR,a,get,,3,4",
        "INFO,a,get,7,5,6",
    ]
    assert "exit 0" in run(f"analyze {drafted('h', lines)}")


@pytest.mark.slow
def test_writes_without_their_values_decide_nothing() -> None:
    assert "exit 3" in run(
        "analyze " + drafted("h", ["client,op,reply,start,end", "a,put,,1,2", "a,get,7,3,4"])
    )


def test_balances_are_not_a_vector_clock() -> None:
    lines = [row(node="n1", balances={"a": 9 - k, "b": k}) for k in range(3)]
    assert "exit 3" in run(f"analyze {drafted('b', lines)}")


@pytest.mark.slow
def test_logs_of_several_kinds() -> None:
    servers = drafted("servers", [f"{iso(n)} [n{n}] became leader in term {n}" for n in (1, 2)])
    clients = drafted("clients", history("arrows", stale=True))
    # the servers' mapping fits the clients' lines too, and claims only Raft's rules
    for option in ("", "--join"):
        assert "VIOLATED consistency.linearizable" in run(f"analyze {servers} {clients} {option}")
    drafted("table", history("tenants", stale=False))
    Path("servers.toml").unlink(missing_ok=True)
    Path("table.toml").unlink(missing_ok=True)
    assert "--from servers.toml --from table.toml" in run("analyze servers table --accept")
    with pytest.raises(TracekitError, match="several kinds"):
        draft([Path("servers"), Path("table")])


@pytest.mark.slow
@pytest.mark.parametrize(("day", "expected"), [("04", "a and b both led term 1"), ("05", "2 runs")])
def test_logs_of_the_same_hour_are_one_run(day: str, expected: str) -> None:
    Path("b").write_text(f"2025-03-{day}T10:00:01Z became leader in term 1\n")
    assert expected in run(f"analyze {drafted('a', [f'{iso(0)} became leader in term 1'])} b")


@pytest.mark.slow
def test_a_draft_of_standard_input() -> None:
    assert "8 × c2 read 2000 from y:flag" in run(
        "convert - --infer", "\n".join(history("tenants", stale=False))
    )


def test_maps_without_a_process_are_reported() -> None:
    Path("h.edn").write_text(
        "{:type :invoke :f :read}\n{:type :invoke :f :read}\n{:type :ok :f :read :value 1}\n"
    )
    assert "have no :process" in run("analyze h.edn")


def test_paths_into_lists_of_any_shape() -> None:
    lists = [[{"t": 2**70, "i": 1}, {"T": 1}, 5, {"t": "x"}], [], {"t": 1}, "text", None]
    Path("l").write_text("".join(row(e=members) + "\n" for members in lists))
    Path("l.toml").write_text(
        '[event]\nprocess = "@file"\nkind = { constant = "internal" }\nall = "e[].t"\nn = "e[#]"'
    )
    (trace,) = read_mapped(Path("l"), Path("l.toml"))
    found = [(trace.fields(k).get("all"), trace.fields(k).get("n")) for k in range(5)]
    assert found == [(f'[{2**70},null,null,"x"]', 4), ("[]", 0), *[(None, None)] * 3]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("begins", "ends"),
    [
        ('["become leader"] [component=election]', '["retire from leader"] [component=election]'),
        ("job 4711 active", "job 4711 completed"),
    ],
)
def test_two_lock_holders_are_found_in_other_wordings(begins: str, ends: str) -> None:
    for t, name in enumerate("ab"):
        Path(name).write_text(f"[{iso(t)}] [INFO] {begins}\n[{iso(t + 5000)}] [INFO] {ends}\n")
    for drafted_from in ([Path("a"), Path("b")], [Path("a")]):
        Path("m.toml").write_text(draft(drafted_from).text)
        assert "VIOLATED lock.mutual-exclusion" in run("analyze a b --from m.toml")
