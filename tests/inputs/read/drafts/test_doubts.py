"""A draft that guesses wrongly must ask, and must not lead to a wrong verdict."""

import re
from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.drafts.logs import calls, drafted, iso, row, run

pytestmark = pytest.mark.usefixtures("in_own_folder")


CORRECT = list(calls(stale=False))
STALE = list(calls(stale=True))
ANONYMOUS = [row(op=c.f, key=c.key, value=c.value, ts=iso(c.end)) for c in CORRECT]
TURNS = [(0, "a", "acquired"), (1, "b", "acquired"), (2, "a", "released"), (3, "b", "released")]

MISREAD = {
    "unsure.process": ANONYMOUS,
    "unsure.key": [
        row(op=c.f, key="k", env=c.key, value=c.value, start=c.start, end=c.end) for c in CORRECT
    ],
    "unsure.outcome": [
        "op,value,start,end,rc",
        "put,1,1,2,0",
        "put,2,3,4,-5",
        "get,1,5,6,0",
        "get,1,7,8,0",
    ],
    "unsure.answer": [
        row(
            op=c.f, key=c.key, value=c.value if c.writes else hex(c.value), start=c.start, end=c.end
        )
        for c in CORRECT
    ],
    "unsure.end": [
        "ts,op,value,took_ms",
        f"{iso(10)},put,1,5",
        f"{iso(100)},get,2,80",
        f"{iso(150)},put,2,5",
    ],
    "unsure.lock.name": [
        row(
            ts=iso(900 * k + 100 * at),
            worker=f"{who}{k}",
            event=f"lock {did}",
            lock="l",
            mode=f"m{who}",
        )
        for k in range(2)
        for at, who, did in TURNS
    ],
    "unsure.name": [
        f"{iso(at)} [w{at // 2 % 2}] {did} lock cron"
        for at, did in enumerate(
            ["acquired", "yielded", "acquired", "released", "acquired", "released"]
        )
    ],
    "unread.duration": [
        row(op=c.f, key=c.key, value=c.value, ts=iso(c.end), took=50_000) for c in STALE
    ],
    "unread.process": [f"{iso(0)} {name} becomes leader for term 1" for name in ("ash", "elm")],
    "unread.kind": ["proc,event,peer,msg,L", "P0,send,P1,m1,5", "P1,recv,P0,m1,2"],
}
"""By the question that its draft asks: a correct run (unsure) or a faulty one (unread)."""


@pytest.mark.slow
@pytest.mark.parametrize("question", MISREAD)
def test_the_question_prevents_a_wrong_verdict(question: str) -> None:
    command = f"analyze {drafted('log', MISREAD[question])}"
    alarm = question.startswith("unsure")
    mapping = Path("log.toml")
    # it would excuse the alarm too
    mapping.write_text(mapping.read_text() + "harmless.'yielded lock cron' = true\n")
    found = run(command)
    assert (
        "exit 3" in found and f"log.toml ({question})" in found and ("suspected:" in found) == alarm
    )
    mapping.write_text(re.sub(r"(?m)^un(sure|read).*", "", mapping.read_text()))
    assert f"exit {int(alarm)}" in run(command)


@pytest.mark.slow
def test_questions_survive_a_conversion() -> None:
    run(f"convert {drafted('log', ANONYMOUS)} -o run.parquet")
    assert "(unsure.process)" in run("analyze run.parquet")


@pytest.mark.slow
def test_a_file_is_one_client_only_if_the_mapping_says_so() -> None:
    command = f"analyze {drafted('log', ANONYMOUS)}"
    mapping = Path("log.toml")
    mapping.write_text(re.sub(r"(?m)^(unsure|process).*", "", mapping.read_text()))
    assert "Is each file one client" in run(command)


@pytest.mark.slow
def test_keys_within_jepsens_values_need_no_question() -> None:
    lines = [
        row(
            process=0,
            type=kind,
            f=f,
            value=[key, None if (kind, f) == ("invoke", "read") else key + 7],
        )
        for f in ("write", "read")
        for key in (1, 2)
        for kind in ("invoke", "ok")
    ]
    assert "exit 0" in run(f"analyze {drafted('log', lines)}")
    assert "unsure" not in Path("log.toml").read_text()


@pytest.mark.slow
def test_a_clock_without_a_unit_may_have_that_of_the_durations(tmp_path: Path) -> None:
    rows = [
        "client,op,key,value,start,took_ms",
        "a,put,x,1,0,5",
        "b,put,x,2,10,5",
        "c,get,x,1,20,5",
    ]
    (tmp_path / "calls.csv").write_text("\n".join(rows) + "\n")
    assert tracekit.analyze(tmp_path / "calls.csv", format="infer").verdict != "holds"


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "clocks", [['{"A": 1}', '{"B": 1, "C": 0}'], ["[1, 0, 0]", "[0, 1, 0]"], ["1|0", "0|1"]]
)
def test_other_clocks_carry_no_pass_for_vectors_that_the_draft_leaves_out(
    clocks: list[str], tmp_path: Path
) -> None:
    # B forgets to merge
    send, receive = ('"{}"'.format(clock.replace('"', '""')) for clock in clocks)
    rows = [
        "node,event,msg_id,lamport,vector_clock",
        f"A,send,m1,1,{send}",
        f"B,recv,m1,2,{receive}",
    ]
    (tmp_path / "run.csv").write_text("\n".join(rows) + "\n")
    assert tracekit.analyze(tmp_path / "run.csv", format="infer").verdict != "holds"
