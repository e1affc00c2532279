"""In labelled fields, `ack` is a response unless it is a queue's call or a step before the
response.
"""

import pytest

import tracekit
from tracekit.inputs.read.drafts.infer import draft


def write_history(folder, header, labels, last_read):
    rows = [f"client,{header},key,value"]
    for client, f, value in [
        ("c1", "write", 1),
        ("c1", "write", 2),
        ("c2", "read", 2),
        ("c2", "read", last_read),
    ]:
        for label in labels:
            has_value = (f == "write") == (label == labels[0])
            rows.append(f"{client},{label.format(f)},x,{value if has_value else ''}")
    (folder / "calls.csv").write_text("\n".join([*rows, ""]))
    return folder / "calls.csv"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("header", "labels"),
    [
        ("event", ["{}-start", "{}-ack"]),
        ("event", ["{}_begin", "{}_ACKED"]),
        ("event", ["start-{}", "ack-{}"]),
        ("op,phase", ["{},start", "{},ack"]),
    ],
)
@pytest.mark.parametrize(("last_read", "code"), [(2, 0), (1, 1)])
def test_an_ack_is_the_response(tmp_path, header, labels, last_read, code):
    file = write_history(tmp_path, header, labels, last_read)
    assert tracekit.analyze(file, order="lines").exit_code == code


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("labels", [["{}-start", "{}-ack", "{}-done"], ["{}-start", "{}-no-ack"]])
def test_an_early_or_missing_ack_is_not_the_response(tmp_path, labels):
    assert 'ack = "ok"' not in draft([write_history(tmp_path, "event", labels, 2)]).text


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("response", ["ok", "ack"])
def test_a_queue_keeps_its_ack_call(tmp_path, response):
    rows = [
        f"c1,{f}-{phase},m1" for f in ("enqueue", "dequeue", "ack") for phase in ("start", response)
    ]
    (tmp_path / "queue.csv").write_text("\n".join(["client,event,value", *rows, ""]))
    text = draft([tmp_path / "queue.csv"], ["queue"]).text
    assert 'ack-start = "ack"' in text and 'ack-start = "invoke"' in text
    assert f'ack-{response} = "ack"' in text and f'ack-{response} = "ok"' in text


@pytest.mark.slow
def test_ack_is_a_successful_status(tmp_path):
    rows = [
        "client,op,value,start,end,status",
        "a,put,1,1,2,acked",
        "a,put,2,3,4,timeout",
        "b,get,1,5,6,acked",
        "",
    ]
    (tmp_path / "calls.csv").write_text("\n".join(rows))
    assert tracekit.analyze(tmp_path / "calls.csv").exit_code == 0
