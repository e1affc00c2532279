"""Equal lines: one line shipped twice where that is evident, and otherwise two events that prove no
violation.
"""

import json

import pandas as pd
import pytest

import tracekit
from tracekit.cli.main import main

FINE = 1772704800003456789
COARSE = 1772704800003000000


def applied(indices, **columns):
    """A replica that applies commands. Applying one twice is a violation."""
    rows = [
        {"process": "n1", "kind": "internal", "smr.index": k, "smr.command": f"c{k}"}
        for k in indices
    ]
    return pd.DataFrame(rows).assign(**columns)


def times(indices, start):
    return [start + k * 10**6 for k in indices]


def stored(frame, form, folder):
    if form == "frame":
        return frame
    path = folder / f"run.{form}"
    if form == "jsonl":
        path.write_text("".join(json.dumps(row) + "\n" for row in frame.to_dict("records")))
    else:
        getattr(frame, f"to_{form}")(path, index=False)
    return path


def verdict(source, **settings):
    return tracekit.analyze(source, check="smr.prefix", **settings).verdict


TWICE = (1, 2, 2, 3)
BATCH = (1, 2, 1, 2, 3)


@pytest.mark.sweep(quick=6)
@pytest.mark.parametrize("form", ["frame", "parquet", "jsonl", "csv"])
@pytest.mark.parametrize(
    ("frame", "expected"),
    [
        (applied(TWICE, seq=[0, 1, 1, 2]), "holds"),
        (applied(TWICE, index=[0, 1, 1, 2]), "holds"),
        (applied(BATCH, seq=[0, 1, 0, 1, 2]), "holds"),
        (applied(TWICE, time_ns=times(TWICE, FINE)), "holds"),
        (applied(TWICE, time_ns=times(TWICE, COARSE)), "unknown"),
        (applied(BATCH, time_ns=times(BATCH, FINE)), "unknown"),
        (applied(TWICE), "unknown"),
        (applied(TWICE, seq=range(4), time_ns=times(TWICE, FINE)), "violated"),
        (applied(TWICE, index=range(4)), "violated"),
        (applied(TWICE, time_ns=times(range(4), COARSE)), "violated"),
        (applied((1, 2, 2, 5)), "violated"),
    ],
)
def test_equal_lines_in_every_format(frame, expected, form, tmp_path):
    assert verdict(stored(frame, form, tmp_path)) == expected


def test_the_options_that_the_question_names_settle_it():
    check = tracekit.analyze(applied(TWICE), check="smr.prefix")["smr.prefix"]
    assert [step.rpartition(": ")[2] for step in check.tried] == [
        "--repeats keep",
        "--repeats drop",
    ]
    assert (verdict(applied(TWICE), repeats="keep"), verdict(applied(TWICE), repeats="drop")) == (
        "violated",
        "holds",
    )


def test_converting_numbers_the_rows_but_leaves_the_question_open(tmp_path):
    with pytest.raises(SystemExit):
        main(
            [
                "convert",
                str(stored(applied(TWICE), "jsonl", tmp_path)),
                "-o",
                str(tmp_path / "out.parquet"),
            ]
        )
    assert verdict(tmp_path / "out.parquet") == "unknown"
    assert verdict(tmp_path / "out.parquet", repeats="keep") == "violated"


@pytest.mark.parametrize(("fraction", "expected"), [(".000001", "holds"), ("", "unknown")])
def test_a_repeated_line_with_a_call_and_its_response(fraction, expected, tmp_path):
    rows = [
        "client,f,arg,result,start,end",
        *[f"a,add,1,,1{fraction},2{fraction}"] * 2,
        "a,read,,1,3,4",
    ]
    (tmp_path / "calls.csv").write_text("\n".join(rows) + "\n")
    (tmp_path / "calls.toml").write_text(
        '[csv]\n[operation]\nprocess = "client"\nf = "f"\nargument = "arg"\nanswer = "result"\n'
        'start = { column = "start", unit = "s" }\nend = { column = "end", unit = "s" }\n'
    )
    result = tracekit.analyze(
        tmp_path / "calls.csv", format=str(tmp_path / "calls.toml"), model="counter"
    )
    assert result.verdict == expected


def with_repeated_read(tmp_path, *responses):
    calls = ["invoke write 1", "ok write 1", "invoke read nil", "invoke read nil", *responses]
    lines = ["{{:process 0 :type :{} :f :{} :value {}}}\n".format(*call.split()) for call in calls]
    (tmp_path / "history.edn").write_text("".join(lines))
    return tmp_path / "history.edn"


def test_a_repeat_that_leaves_a_history_undecided_is_named(tmp_path):
    path = with_repeated_read(tmp_path, "ok read 1", "ok read 1")
    assert tracekit.analyze(path)["consistency.linearizable"].tried[-1] == "if not: --repeats drop"
    assert tracekit.analyze(path, repeats="drop").verdict == "holds"


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("options", [{}, {"repeats": "keep"}, {"repeats": "drop"}])
@pytest.mark.parametrize(
    ("response", "expected"), [("ok read 1", "holds"), ("ok read nil", "violated")]
)
def test_a_read_has_one_verdict_whether_it_was_retried_or_shipped_twice(
    options, response, expected, tmp_path
):
    assert tracekit.analyze(with_repeated_read(tmp_path, response), **options).verdict == expected
