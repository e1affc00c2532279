"""Partitions: append-only logs whose records are numbered by offsets.

This also covers the consumer groups that share them.

See Kreps, Narkhede & Rao 2011, "Kafka: a Distributed Messaging System for Log Processing" (NetDB).
"""

from collections.abc import Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import SORT, Expected, name_with
from tracekit.vocabulary.state import NOTHING, Collection, State, Variable, latest


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``gets r7 from orders/0, offset 3``."""
    partition = fields.get("partition.name", "a partition")
    offset = fields.get("partition.offset", "?")
    record = fields.get("partition.record", "a record")
    return {
        "partition.append": f"appends {record} to {partition}, offset {offset}",
        "partition.deliver": f"gets {record} from {partition}, offset {offset}",
        "partition.assign": f"is assigned {partition}",
        "partition.reject": f"fails to append {record} to {partition}",
        "partition.miss": "polls without a recorded result",
        "partition.revoke": f"gives up {partition}",
    }.get(name, name.removeprefix("partition."))


RECORDS = ("partition.append", "partition.deliver")
ASSIGNMENTS = ("partition.assign", "partition.revoke")
EXPECTED = (
    Expected(("partition.name",), (*RECORDS, *ASSIGNMENTS), always=True),
    Expected(("partition.offset",), RECORDS, always=True),
    Expected(("partition.record",), (*RECORDS, "partition.reject")),
    Expected(("partition.name",), ("partition.reject",)),
    Expected(("partition.group",), ("partition.deliver", *ASSIGNMENTS), like=("process", *SORT)),
    name_with("partition.name", "partition.offset", "partition.record"),
)

STATE = State(
    "Partitions",
    (
        Variable("appended", latest("partition.offset", "partition.append"), NOTHING),
        Variable("received", latest("partition.offset", "partition.deliver"), NOTHING),
    ),
    (
        Collection(
            "assigned",
            ("partition.assign",),
            ("partition.revoke",),
            ("partition.name",),
            ("{partition.name}",),
        ),
    ),
    key="partition.name",
    key_word="offsets in",
)

VOCABULARY = Vocabulary(
    domain="partition",
    summary=(
        "Partitions: append-only logs with offsets, and their consumers, as in Kafka, "
        "Pulsar or Kinesis"
    ),
    fields=(
        Field(
            "partition.name",
            Type.TEXT_OR_INT,
            "The partition. It must be unique in the trace, so include the topic, as in orders/0.",
        ),
        Field(
            "partition.offset",
            Type.INT,
            "The record's position in its partition. Offsets increase, but may have gaps, "
            "such as for transaction markers.",
        ),
        Field(
            "partition.record",
            Type.TEXT_OR_INT,
            "The record's id, value or digest. Equal records must have equal values.",
        ),
        Field(
            "partition.group",
            Type.TEXT_OR_INT,
            "The consumer's group. If absent, all consumers belong to one group.",
        ),
    ),
    events={
        "partition.append": (
            "A record is acknowledged, as seen by its producer or by the broker. In a transaction, "
            "it is committed."
        ),
        "partition.assign": (
            "A consumer is assigned a partition, or seeks to another offset in it. "
            "Record one event per partition, with partition.offset if the starting offset is known."
        ),
        "partition.reject": (
            "A producer learns that a record was not appended. In a transaction, it is aborted."
        ),
        "partition.miss": (
            "A consumer may have received records that are not recorded, "
            "as in a poll that timed out."
        ),
        "partition.revoke": "A consumer gives up a partition. Record one event per partition.",
        "partition.deliver": "A consumer receives a record.",
    },
    describe=describe,
    expected=EXPECTED,
    state=STATE,
)
