"""The answer to "why is this allowed?", for a terminal."""

from tracekit.base.statements import plain_of
from tracekit.base.words import Style, clean, plain, wrapped
from tracekit.results import finding
lazy from tracekit.explain.why import Explanation
lazy from tracekit.results import WitnessEvent


def explanation_text(explanation: Explanation, width: int = 100, style: Style = plain) -> str:
    """The event, whether it is allowed, the reasons, and the part of the order they mention."""
    subject = explanation.subject
    check = clean(explanation.check)
    lines = [_line(subject, len(subject.event)), ""]
    if explanation.violation is not None:
        lines += [f"{style('VIOLATED', 'violated')}   {check}", ""]
        lines += [f"  {line}".rstrip() for line in finding(explanation.violation, width - 2, style)]
    else:
        lines += [
            f"{style('ALLOWED', 'holds')}    by {check}"
            if check
            else style("NO EXPLANATION", "unknown"),
            "",
        ]
        lines += [
            f"  {line}"
            for sentence in explanation.sentences
            for line in wrapped(clean(sentence), width - 2)
        ]
    if explanation.order:
        widest = max(len(step.event) for step in explanation.order)
        lines += ["", "  The operations take effect in this order:"]
        for number, step in enumerate(explanation.order, 1):
            mark = style("   <- this one", "dim") if step.event == subject.event else ""
            lines.append(f"    {number}  {_line(step, widest)}{mark}")
    if explanation.rests_on:
        lines += [
            "",
            *wrapped(clean(f"assumes: {'; '.join(map(plain_of, explanation.rests_on))}"), width),
        ]
    return "\n".join(lines)


def _line(step: WitnessEvent, widest: int) -> str:
    return clean(
        f"{step.event:<{widest}}   {step.text}" + (f"   ({step.source})" if step.source else "")
    )
