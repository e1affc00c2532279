"""The schema of the page's data, and random executions to build that data from."""

import base64
import gzip
import json
from importlib import resources
from typing import Any

import jsonschema
import numpy as np
from hypothesis import strategies as st

from tracekit.execution import Execution
from tracekit.trace.builder import TraceBuilder

SCHEMA = jsonschema.Draft202012Validator(
    json.loads(resources.files("tracekit.report.html").joinpath("page.schema.json").read_text())
)


@st.composite
def executions(draw: st.DrawFn) -> Execution:
    """Small runs of up to four processes with messages that may be lost, doubled or overtake each
    other.
    """
    processes = [f"n{i}" for i in range(draw(st.integers(1, 4)))]
    builder = TraceBuilder(processes)
    sent: list[int] = []
    for _ in range(draw(st.integers(0, 24))):
        process = draw(st.sampled_from(processes))
        kind = draw(st.sampled_from(["internal", "send", "receive", "fault", "crash"]))
        fields: dict[str, Any] = {
            "process": process if kind != "fault" else "nemesis",
            "kind": kind,
        }
        if kind == "send":
            fields["message"] = len(sent)
            sent.append(len(sent))
        elif kind == "receive" and sent:
            fields["message"] = draw(st.sampled_from(sent))
        if draw(st.booleans()):
            fields["raft.term"] = draw(st.integers(1, 3))
        if draw(st.booleans()):
            fields["true_time_ns"] = draw(st.integers(0, 50))
        builder.add(fields)
    return Execution(builder.build())


def unpack(column: Any) -> list[int]:
    planes = np.frombuffer(inflate(column["data"]), np.uint8).reshape(column["width"], -1)
    values = 256 ** np.arange(column["width"]) @ planes
    if column["steps"]:
        values = np.cumsum((values >> 1) ^ -(values & 1))
    return list(values + column["origin"])


def inflate(text: str) -> bytes:
    return gzip.decompress(base64.b64decode(text))
