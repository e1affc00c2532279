"""The rows of a table are written as the JSON that has the same cells."""

import json

import pyarrow as pa
import pytest

from tracekit.inputs.read.tables.arrow_table import json_objects


@pytest.mark.parametrize(
    ("cells", "kind"),
    [
        (['{"a": 1}', 'a\\"b\\', "", None, "é"], pa.string()),
        (["a\tb", '"', None], pa.string()),
        ([[1, -2], [], None, [3]], pa.list_(pa.int32())),
        ([[2**64 - 1], None, [0]], pa.large_list(pa.uint64())),
        ([[1, 2], None, [3, 4]], pa.list_(pa.int64(), 2)),
        ([[1, None], None, [3]], pa.list_(pa.int64())),
    ],
)
def test_a_slice_of_strings_or_lists_is_written_as_json(cells, kind):
    table = pa.table({"x": pa.array([cells[-1], *cells], kind)}).slice(1)
    expected = [json.dumps({"x": one}, separators=(",", ":"), ensure_ascii=False) for one in cells]
    assert json_objects(table, "table").to_pylist() == expected
