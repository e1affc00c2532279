"""Columns of messages hold what the libraries for JSON and protobuf read one by one."""

import json
from collections.abc import Iterator
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.proto.trace.v1.trace_pb2 import ScopeSpans

from tests.support.strategies import examples
from tracekit.inputs.read.formats.tracing import messages, otlp
from tracekit.inputs.read.formats.tracing.messages import Field, JsonMessages, ProtobufMessages
from tracekit.kernels import engine

TEXT = st.text('a"\\\n]},:é𝄞', max_size=5)
NUMBER = st.integers(-(2**63), 2**63 - 1)
NOISE = st.recursive(
    st.none() | TEXT | NUMBER,
    lambda inner: st.lists(inner) | st.dictionaries(st.just("name") | TEXT, inner),
    max_leaves=4,
)


@pytest.fixture(scope="module", autouse=True, params=[0, 10**9])
def kernels(request: pytest.FixtureRequest) -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        module = engine.kernels("json.fields", request.param)
        patch.setattr(messages, "kernels", lambda name, work: module)
        yield


@examples(50)
@given(
    st.lists(
        st.fixed_dictionaries({}, optional={"other": NOISE, "name": TEXT, "kind": NUMBER}),
        max_size=4,
    )
)
def test_json_messages_are_read_field_by_field(objects: list[dict[str, Any]]) -> None:
    for text in (
        json.dumps(objects, indent=1),
        json.dumps(objects, ensure_ascii=False, separators=(",", ":")),
    ):
        found = JsonMessages.parse(text.encode())
        assert found.texts(otlp.NAME).to_pylist() == [one.get("name") for one in objects]
        assert found.integers(otlp.KIND).to_pylist() == [one.get("kind") for one in objects]
        assert all(
            JsonMessages.parse(text.encode()[:end]) is None for end in range(1, len(text), 7)
        )


@pytest.mark.parametrize(
    "text", [b'[{"a"}]', b'[{"a":}]', b"[{1:2}]", b'[{"a":1 "b":2}]', b"[{]}", b"[]]", b"[,]"]
)
def test_broken_json_is_rejected(text: bytes) -> None:
    assert JsonMessages.parse(text) is None


@examples(50)
@given(st.lists(st.tuples(TEXT, st.binary(max_size=200), NUMBER), max_size=4))
def test_protobuf_messages_are_read_field_by_field(drawn: list[tuple[str, bytes, int]]) -> None:
    data = ScopeSpans(
        spans=[
            {
                "name": name,
                "span_id": id,
                "flags": 2**31,
                "end_time_unix_nano": number % 2**64,
                "attributes": [{"value": {"int_value": number}}],
            }
            for name, id, number in drawn
        ]
    ).SerializeToString()
    _, spans = ProtobufMessages(data, np.array([0]), np.array([len(data)])).children(
        Field("spans", 2)
    )
    _, values = spans.children(otlp.ATTRIBUTES)[1].children(otlp.VALUE)
    columns = (
        spans.texts(otlp.NAME),
        spans.ids(otlp.ID),
        spans.integers(otlp.END),
        values.integers(otlp.INTEGER),
    )
    assert list(zip(*(column.to_pylist() for column in columns), strict=True)) == [
        (name or None, id.hex() or None, number or None, number) for name, id, number in drawn
    ]
