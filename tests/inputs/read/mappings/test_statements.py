"""Statements become transactions."""

import json
from collections.abc import Sequence
from pathlib import Path

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from tests.inputs.read.drafts.logs import drafted, iso, row, run
from tests.inputs.read.fuzz import damaged, mistyped, survives
from tracekit.inputs.read.mappings.reader import read_mapped
from tracekit.registry import Format
from tracekit.trace.schema import Kind

pytestmark = pytest.mark.usefixtures("in_own_folder")


MAPPING = (
    'operation = { transaction = "@file", f = "f", key = "n", answer = "n", outcome = "outcome", '
    'end = "n" }'
)


@pytest.mark.parametrize(
    ("statements", "expected"),
    [
        ("read write commit write abort write", "ok:rw fail:w info:w"),
        ("write read begin write commit read", "ok:w ok:r ok:w ok:r"),
        ("write commit begin write begin commit", "ok:w info:w ok:"),
        ("write commit:fail write commit:info", "fail:w info:w"),
        ("write:fail begin read:info write:fail write:info commit", "fail:w info:w"),
    ],
)
def test_bounds_and_outcomes(statements: str, expected: str) -> None:
    parts = [statement.partition(":") for statement in statements.split()]
    Path("log").write_text(
        "".join(row(n=n, f=f, outcome=how or "ok") + "\n" for n, (f, _, how) in enumerate(parts))
    )
    Path("log.toml").write_text(MAPPING)
    (trace,) = read_mapped(Path("log"), Path("log.toml"))
    steps = [
        "".join(step[0] for step in json.loads(trace.fields(k)["value"])) for k in range(len(trace))
    ]
    assert [
        f"{Kind(kind).label}:{some}" for kind, some in zip(trace.kind, steps, strict=True)
    ] == expected.split()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "end", "expected"),
    [
        ("n = 12", "COMMIT", "Lost update"),
        ("n = 12", "ROLLBACK", "exit 0"),
        ("n = n + 2", "COMMIT", "exit 3"),
        ("other = 12", "COMMIT", "several fields of one row"),
    ],
)
def test_a_draft_of_sql(change: str, end: str, expected: str) -> None:
    read = "SELECT n FROM stock WHERE id = 1"
    statements = [
        (1, "INSERT INTO stock VALUES (1, 10)"), (1, "BEGIN"), (2, "BEGIN"), (1, read), (2, read),
        (1, "UPDATE stock SET n = 11 WHERE id = 1"), (1, "COMMIT"), (2, f"UPDATE stock SET {change} WHERE id = 1"),
        (2, end),
    ]  # fmt: skip
    lines = [
        row(ts=iso(k), conn=c, sql=s, result=10 if s == read else None)
        for k, (c, s) in enumerate(statements)
    ]
    assert expected in run(f"analyze {drafted('log', lines)}")


ROWS = [
    {"c": 1, "tx": 1, "f": f, "k": "x", "v": 1, "how": "ok", "t": 5}
    for f in ("begin", "write", "read", "commit")
]
ODD_ROWS = st.sampled_from(ROWS) | st.sampled_from(
    [odd for fields in ROWS for odd in mistyped(fields)]
)


def as_lines(rows: Sequence[object]) -> bytes:
    return "".join(json.dumps(fields) + "\n" for fields in rows).encode()


@pytest.mark.slow
@settings(max_examples=30, deadline=None, suppress_health_check=list(HealthCheck))
@given(
    data=st.lists(ODD_ROWS, max_size=6).map(as_lines), noise=st.just(b"") | damaged(as_lines(ROWS))
)
@example(data=as_lines([ROWS[0] | {"how": [7]}]), noise=b"")
def test_damaged_statements_are_survived(tmp_path: Path, data: bytes, noise: bytes) -> None:
    Path("log.toml").write_text(
        'operation = { process = "c", transaction = "tx", f = "f", key = "k", argument = "v", '
        'answer = "v", outcome = "how", end = "t" }'
    )
    reader = Format(
        "statements", "", lambda path, head: True, lambda path: read_mapped(path, Path("log.toml"))
    )
    survives(reader, tmp_path, data + noise)
