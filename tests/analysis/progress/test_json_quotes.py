"""How a stall quotes the lines of a JSON log."""

import numpy as np
import pyarrow as pa
import pytest

from tracekit.analysis.progress.lines.reading import read_stretch


def quote(line):
    stretch, _ = read_stretch("run.log", np.array([1]), pa.array([line]))
    return stretch.text(0)


def test_the_message_and_the_error_come_first():
    line = '{"level":"warn","ts":1.5,"caller":"a.go:4","peer":2,"msg":"lost peer","error":"EOF"}'
    assert quote(line) == '[warn] lost peer error="EOF" peer=2'
    assert quote('{"message":"no\\nroute","to":["né"],"ts":1.5}') == 'no route to=["né"]'


@pytest.mark.parametrize("line", ['{"term":3}', '{"msg":{"term":3}}', '{"msg":"cut', "{n1} fails"])
def test_a_line_without_a_message_is_quoted_as_it_is(line):
    assert quote(line) == line
