"""Faults that a tester or the simulator injected.

Their events have the kind `fault` and the process `nemesis`.
"""

from collections.abc import Mapping
from typing import Any

from tracekit.base.words import duration
from tracekit.trace.schema import NEMESIS, Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.verbs import Verb

FIELDS = (
    Field(
        "fault.groups",
        Type.TEXTS,
        "The sides of a partition, or senders and receivers. "
        "Each is a space-separated list of process names.",
    ),
    Field("fault.message", Type.TEXT, "Only messages with this name are dropped or held."),
    Field("fault.process", Type.TEXT, "The process that the fault is about."),
    Field(
        "fault.rate",
        Type.FLOAT,
        "The fraction of messages that are lost, duplicated or delayed, "
        "or a clock's rate (1 is correct).",
    ),
    Field("fault.offset_ns", Type.INT, "How far a clock is set forward.", unit="ns"),
    Field(
        "fault.service_ns",
        Type.INT,
        "How long each step of a slow process takes, or how long a process is paused.",
        unit="ns",
    ),
    Field("fault.delay_ns", Type.INT, "Delay added to every message.", unit="ns"),
    Field("fault.strategy", Type.TEXT, "The name of a Byzantine process's behavior."),
)

EVENTS = {
    "fault.partition": "The groups cannot communicate from now on.",
    "fault.one-way-partition": (
        "Messages from the first group to the second are lost. The other direction still works."
    ),
    "fault.flapping-partition": (
        "The groups briefly cannot communicate, as links go down and come back."
    ),
    "fault.heal": "All processes can communicate again.",
    "fault.disconnect": "A process keeps running, but cannot communicate from now on.",
    "fault.disconnect-end": "The disconnected process can communicate again.",
    "fault.loss": "Messages may be lost from now on.",
    "fault.drop": "A message is lost. The column `message` identifies it.",
    "fault.drop-messages": "Messages from the first group to the second are lost from now on.",
    "fault.drop-messages-end": "The fault with the same fields is over.",
    "fault.hold-messages": "Messages from the first group to the second are delayed from now on.",
    "fault.hold-messages-end": "The fault with the same fields is over.",
    "fault.duplication": "Messages may arrive twice from now on.",
    "fault.reordering": "Messages may overtake each other from now on.",
    "fault.clock-drift": "A process's clock runs at a different rate and with an offset.",
    "fault.slow": "Every step of a process is slowed down.",
    "fault.slow-end": "The slow process returns to normal speed.",
    "fault.pause": "A process is paused for a while and then resumes.",
    "fault.pause-end": "The paused process resumes.",
    "fault.kill": "A process is killed from outside, so its own log cannot say when.",
    "fault.kill-end": "The killed process is restarted.",
    "fault.delay": "Messages between a server and the other servers take longer from now on.",
    "fault.delay-end": "The server's messages stop being delayed.",
    "fault.promote": "A replica is promoted to primary from outside.",
    "fault.clock-step": "A process's clock jumps.",
    "fault.byzantine": (
        "The process may deviate from the protocol in any way. "
        "Rules apply only to the other processes."
    ),
    "fault.disk-loss": "A process that has just crashed loses its stable storage.",
    "fault.send-omission": "A fraction of the messages that a process sends are lost from now on.",
    "fault.send-omission-end": "The messages that the process sends get through again.",
    "fault.receive-omission": "A fraction of the messages sent to a process are lost from now on.",
    "fault.receive-omission-end": "The messages sent to the process get through again.",
}

VERBS = {
    "fault.kill-end": "restart",
    "fault.pause-end": "resume",
    "fault.disconnect-end": "reconnect",
    "fault.drop-messages": "drop",
    "fault.drop-messages-end": "stop dropping",
    "fault.hold-messages": "hold",
    "fault.hold-messages-end": "stop holding",
}


def _done_to_process(name: str) -> Verb:
    constants = {"name": name, "kind": "fault", "process": NEMESIS}
    return Verb(constants, {"process": "fault.process"}, ("process",))


def describe_messages(fields: Mapping[str, Any]) -> str:
    """Says which messages are dropped or held: ``Prepare from n1 to n2 n3 for 50 ms``."""
    words = str(fields.get("fault.message") or "messages")
    if groups := fields.get("fault.groups"):
        words += " from " + " to ".join(map(str, groups))
    if delay := fields.get("fault.delay_ns"):
        words += f" for {duration(delay)}"
    return words


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``partition: n1 n2 | n3``, ``slow n2``."""
    words = VERBS.get(name) or name.removeprefix("fault.").replace("-", " ")
    if name in VERBS and "-messages" in name:
        return f"{words} {describe_messages(fields)}"
    groups = [str(group) for group in fields.get("fault.groups") or ()]
    if name == "fault.one-way-partition" and len(groups) == 2:
        words = f"one-way partition from {groups[0]} to {groups[1]}"
    elif groups:
        words += ": " + " | ".join(groups)
    if fields.get("fault.process") is not None:
        words += f" {fields['fault.process']}"
    return words


VOCABULARY = Vocabulary(
    domain="fault",
    summary="Faults: partitions, loss, slow processes, wrong clocks",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    verbs={
        "disconnect": _done_to_process("fault.disconnect"),
        "reconnect": _done_to_process("fault.disconnect-end"),
    },
)
