"""A table in the manual's own names is no guess, and any other table is."""

import csv
import io
import json
import re
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet as pq
import pytest

import tracekit
from tracekit.analysis.parts.stats import ChunkSummary, sample_of_log
from tracekit.inputs.chunked.reader import LogReader, read_in_chunks
from tracekit.inputs.read.mappings.documented_names import COLUMNS, LABELS, UNITS
from tracekit.inputs.recognize.choice import INFER
from tracekit.trace.trace import Trace

pytestmark = pytest.mark.accepting(False)

PAGE = Path(__file__).parents[4] / "docs/reference/mapping.md"
CALLS = "client,op,key,value,start_ms,end_ms / c1,write,x,1,100,110 / c2,read,x,1,300,310"
HEADER = b"client,op,key,value,start_ms,end_ms\n"
CLOCKS = "node,event,msg_id,lamport / a,send,m1,1 / a,local,,2 / b,recv,m1,2"
DOCUMENTED = [
    "client,f,key,value,start,end,outcome / a,write,x,1,0,9,ok / a,write,x,2,20,29,info / b,read,x,1,40,49,ok",
    CALLS,
    CLOCKS,
    "Client ID,Op,Key,Value,StartMs,END_MS / c1,WRITE,x,1,100,110 / c2,Read,x,1,300,310",
    (
        "worker,op,key,value,status,start,end / c1,write,x,1,ok,1,2 / c1,write,x,2,fail,3,4"
        " / c1,write,x,3,timeout,5,6 / c2,read,x,1,ok,7,8 / c2,read,x,1,ok,9,10"
    ),
    (
        "client,event,op,op_id,key,value,time_us / c1,invoke,write,1,x,1,10"
        " / c1,return,write,1,x,1,20 / c2,invoke,read,2,x,,30 / c2,return,read,2,x,1,40"
    ),
    (
        "node_id,event_type,peer,msg_id,lamport,msg_lamport,timestamp"
        " / a,send,b,m1,1,,2026-03-04T10:00:00Z / b,receive,a,m1,2,1,2026-03-04T10:00:01Z"
    ),
    (
        'process,event,msg_id,vector_clock / a,send,m1,"{""a"":1,""b"":0}"'
        ' / b,recv,m1,"{""a"":1,""b"":1}"'
    ),
    (
        "node,event,term,voted_for,log_index,entry_term,command / n1,become_candidate,1,,,,"
        " / n2,become_follower,1,,,, / n2,vote,1,n1,,, / n1,become_leader,1,,,,"
        " / n1,propose,1,,,,x / n1,append,1,,1,1,x / n2,append,1,,1,1,x / n1,commit,1,,1,,"
        " / n1,apply,1,,1,,x / n2,append,1,,2,1,y / n2,truncate,1,,2,,"
        " / n2,append,1,,2,1,z / n2,restart,1,,,,"
    ),
    (
        "node,role,term,commit_index,log / n1,candidate,1,0,[] / n1,leader,1,0,[1]"
        " / n2,follower,1,0,[1] / n1,leader,1,1,[1]"
    ),
    (
        "node,event,peer,msg_id,snapshot_id,balance,amount,total / a,record_state,,,1,10,,20"
        " / a,send_marker,b,m1,1,,, / b,send,a,m2,,,3, / b,recv_marker,a,m1,1,,,"
        " / b,record_state,,,1,7,,20 / b,send_marker,a,m3,1,,, / a,recv,b,m2,,,3,"
        " / a,recv_marker,b,m3,1,,, / a,channel_state,b,,1,,3, / b,channel_state,a,,1,,0,"
    ),
]
GUESSED = {
    "another column": CALLS.replace("client", "thread"),
    "another label": CALLS.replace("read", "get"),
    "an unread label": f"{CALLS} / c2,ping,,,400,401",
    "an empty column": CALLS.replace("end_ms", "end_ms,note").replace("10 /", "10, /") + ",",
    "an unused column": "node,event,msg_id,lamport,key / a,send,m1,1,x / b,recv,m1,2,y",
    "two processes": "node,client,op,value,start,end / n1,c1,write,1,1,2 / n2,c2,read,1,3,4",
    "no process": "op,key,value,start,end / write,x,1,1,2 / read,x,1,3,4",
    "a guessed unit": "client,op,value,start,end / c1,write,1,0.1,0.2 / c2,read,1,0.3,0.4",
    "a time as the end": "client,op,value,time_ms / c1,write,1,1 / c2,read,1,3",
    "another outcome": (
        "client,op,value,status,start,end / c1,write,1,200,1,2 / c2,read,1,200,3,4"
    ),
    "another role": "node,role,term / n1,primary,1 / n2,follower,1 / n2,leader,2",
    "a label with another meaning": f"{CALLS} / c1,append,x,2,400,410",
    "a word for nil": f"{CALLS} / c1,read,y,missing,400,410",
}


def as_csv(rows: str) -> bytes:
    return rows.replace(" / ", "\n").encode() + b"\n"


def save(folder: Path, rows: str, suffix: str = "csv") -> Path:
    path = folder / f"run.{suffix}"
    options = pyarrow.csv.ConvertOptions(strings_can_be_null=True, timestamp_parsers=["none"])
    table = pyarrow.csv.read_csv(io.BytesIO(as_csv(rows)), convert_options=options)
    if suffix == "csv":
        path.write_bytes(as_csv(rows))
    elif suffix == "json":
        path.write_text(json.dumps(table.to_pylist()))
    elif suffix == "jsonl":
        path.write_text("".join(f"{json.dumps(row)}\n" for row in table.to_pylist()))
    else:
        pq.write_table(table, path)
    return path


def read(source: Any, **options: Any) -> Trace:
    return tracekit.read_trace(source, **options)


def is_proposed(trace: Trace) -> bool:
    assert any(account.proposal for account in trace.accounts) == trace.run.marks.is_proposed
    return trace.run.marks.is_proposed


def test_the_manual_lists_the_same_names() -> None:
    section = PAGE.read_text("utf-8").partition("### Guesses about tables")[2].partition("###")[0]
    rows = [line.split("|") for line in section.splitlines() if line.startswith("|")]
    columns, labels = ({*re.findall(r"`(\w+)`", "".join(row[k] for row in rows))} for k in (2, 3))
    assert (columns, labels) == (set(COLUMNS), set(LABELS))
    assert tuple(re.findall(r"`_(\w+)`", section)) == UNITS


def test_the_examples_use_every_name() -> None:
    cells = {cell for rows in DOCUMENTED for cell in re.split(",| / ", rows)}
    assert {*COLUMNS, *LABELS} - cells == {"client_id", "time"}  # They have other spellings.


@pytest.mark.sweep(quick=4, slow=20)
@pytest.mark.parametrize("suffix", ["csv", "json", "jsonl", "parquet"])
@pytest.mark.parametrize("rows", DOCUMENTED, ids=lambda rows: rows.partition(" / ")[0])
def test_documented_names_are_no_guess(tmp_path: Path, rows: str, suffix: str) -> None:
    assert not is_proposed(read(save(tmp_path, rows, suffix)))


@pytest.mark.sweep(quick=4, slow=20)
@pytest.mark.parametrize("suffix", ["csv", "jsonl", "parquet"])
@pytest.mark.parametrize("flaw", GUESSED)
def test_anything_else_is_a_guess(tmp_path: Path, flaw: str, suffix: str) -> None:
    assert is_proposed(read(save(tmp_path, GUESSED[flaw], suffix)))


@pytest.mark.parametrize(("rows", "is_guess"), [(CALLS, False), (GUESSED["another label"], True)])
def test_a_data_frame_is_judged_like_a_file(rows: str, is_guess: bool) -> None:
    frame = pa.Table.from_pylist(list(csv.DictReader(rows.split(" / ")))).to_pandas()
    assert is_proposed(read(frame.iloc[[1, 0]])) == is_guess


def test_a_corrected_table_is_a_guess(tmp_path: Path) -> None:
    assert is_proposed(read(save(tmp_path, CALLS), lines=["* => process={client}"]))


def test_one_file_with_another_label_makes_the_run_a_guess(tmp_path: Path) -> None:
    header = "node,event,msg_id,lamport"
    (tmp_path / "a.csv").write_bytes(as_csv(f"{header} / a,send,m1,1"))
    (tmp_path / "b.csv").write_bytes(as_csv(f"{header} / b,recv,m1,2 / b,tick,,3"))
    assert is_proposed(read([tmp_path / "a.csv", tmp_path / "b.csv"]))


def calls_from(first: int) -> bytes:
    rows = (
        f"c1,write,x,{k},{k}1,{k}2\nc2,read,x,{k},{k}3,{k}4\n" for k in range(first, first + 200)
    )
    return "".join(rows).encode()


@pytest.mark.parametrize("label", ["read", "get"])
def test_a_late_label_makes_all_later_chunks_a_proposal(tmp_path: Path, label: str) -> None:
    path = tmp_path / "run.csv"
    late = f"c2,{label},x,200,2005,2006\n".encode()
    path.write_bytes(HEADER + calls_from(1) + late + calls_from(201))
    marks = list(map(is_proposed, read_in_chunks(path, [INFER], 2000)))
    assert marks[-1] == (label == "get")

    # A growing log is drafted before the label appears, and may be resumed after it.
    reader = LogReader(path, [INFER])
    reader.feed(HEADER + calls_from(1))
    reader.feed(late)
    last = LogReader(path, [INFER], reader.checkpoint()).feed(calls_from(201), last=True)
    assert last is not None
    assert is_proposed(last) == (label == "get")


@pytest.mark.parametrize("label", ["read", "ping"])
def test_a_log_in_parts_has_the_mark_of_any_chunk(tmp_path: Path, label: str) -> None:
    path = tmp_path / "run.csv"
    late = f"c2,{label},x,200,2005,2006\n".encode()
    path.write_bytes(HEADER + calls_from(1) + late + calls_from(201))
    summaries = list(map(ChunkSummary.of, read_in_chunks(path, [INFER], 2000)))
    assert is_proposed(sample_of_log(summaries)[0]) == (label == "ping")
