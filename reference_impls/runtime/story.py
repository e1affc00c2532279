"""Tells the faults of a short run, one sentence for each."""

from collections.abc import Mapping, Sequence

from reference_impls.runtime.faults import DROP, HOLD
from reference_impls.runtime.schedule import Scripted
from reference_impls.runtime.steps import START, TIMER, Anchor, StepKind
from tracekit.base.words import listed, rough_duration

WORDING = {
    "loss": "{rate} of the messages were lost",
    "duplication": "{rate} of the messages arrived twice",
    "reordering": "{rate} of the messages were overtaken",
    "partition": "{first} cut off from {rest}",
    "one-way-partition": "{senders} could not reach {rest}",
    "flapping-partition": "{first} cut off from {rest} again and again",
    "crash": "{process} crashed{lasting}",
    "mid-step-crash": "{process} crashed{lasting}",
    "disk-loss": "{process} crashed{lasting} and lost its disk",
    "pause": "{process} paused for {time}",
    "slow": "{process} took {time} for each step",
    "clock-drift": "the clock of {process} ran at {rate} of the true rate, and was off by {time}",
    "clock-step": "the clock of {process} jumped by {time}",
    "send-omission": "{process} failed to send {rate} of its messages",
    "receive-omission": "{process} failed to receive {rate} of its messages",
    DROP: "each {message}{links} was lost",
    HOLD: "each {message}{links} was held for {time}",
}


def tell_faults(byzantine: Mapping[str, str], struck: Sequence[Scripted]) -> list[str]:
    """Returns sentences such as "At 212 ms, n2 crashed for 5 ms, just after it sent Vote."."""
    traitors = [f"{name} was Byzantine ({strategy})." for name, strategy in byzantine.items()]
    return [*traitors, *(f"{_tell(entry)}." for entry in struck)] or ["No fault struck."]


def describe_kind(kind: StepKind) -> str:
    """Describes a kind of step: ``timer suspect, sends Elect, persists``."""
    sends = [f"sends {listed(kind.sent)}"] if kind.sent else []
    persists = ["persists"] if kind.persisted else []
    return ", ".join([kind.cause, *sends, *persists])


def _tell(entry: Scripted) -> str:
    step = entry.step
    senders, *others = step.groups or [()]
    lasting = f" for {rough_duration(entry.for_ns)}" if entry.for_ns else ""
    wording = WORDING[entry.fault]
    rest = listed([name for group in others for name in group])
    what = wording.format(
        process=step.process,
        senders=listed(senders),
        first=f"{listed(senders)} {'was' if len(senders) == 1 else 'were'}",
        rest=rest,
        links=" between the nodes" if [senders] == others else f" from {listed(senders)} to {rest}",
        rate=f"{step.rate or 0:.0%}",
        time=rough_duration(step.time_ns),
        message=step.message or "message",
        lasting=lasting,
    )
    start = rough_duration(entry.at_ns) if entry.at_ns else "the start"
    is_instant = "{lasting}" in wording or entry.fault in ("pause", "clock-step")
    when = f"At {start}" if is_instant else f"From {start}"
    if entry.for_ns and not is_instant:
        when += f" to {rough_duration(entry.at_ns + entry.for_ns)}"
    if entry.after is None or not entry.at_ns:
        return f"{when}, {what}"

    is_subject = what.startswith(f"{entry.after.process} ") and len(senders) <= 1
    who = "it" if is_subject else entry.after.process
    deed = _describe_deed(entry.after)
    if step.point:
        moment = "halfway through the step in which"
    elif step.groups:
        moment = "starting as"
    else:
        moment = "just after"
    return f"{when}, {what}, {moment} {who} {deed}"


def _describe_deed(anchor: Anchor) -> str:
    cause, sent, _ = anchor.kind
    if sent:
        return f"sent {listed(sent)}"
    if cause == START:
        return "started"
    return f"handled the {cause}" if cause.startswith(TIMER) else f"received {cause}"
