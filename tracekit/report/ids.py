"""Renders the groups of ``--per`` for a terminal."""

from tracekit.analysis.ids.model import IdSummary, list_ids
from tracekit.analysis.ids.stories import REPEATED, IdGroup
from tracekit.base.words import clean, count, wrapped
from tracekit.report.finding import LABEL, labelled_block

SHOWN_GROUPS = 8
MAX_REPEATED_STEPS = 6
"""If the largest group has more steps, the others only say how they differ from it."""


def groups_block(ids: IdSummary, width: int, verbose: bool) -> str:
    """Lists the groups, with the ids of the unusual ones."""
    groups = ids.groups
    hidden = () if verbose else groups[SHOWN_GROUPS // 2 : -SHOWN_GROUPS // 2]
    digits = len(f"{ids.total:,}")
    room = width - LABEL - digits - 2
    lines = []
    for group in groups:
        if hidden and group is hidden[0]:
            total = sum(one.count for one in hidden)
            lines.append(
                f"{total:>{digits},}  in {count(len(hidden), 'more group')}; -v lists them"
            )
        elif group not in hidden:
            first, *rest = _describe_group(group, groups[0], room)
            lines.append(f"{group.count:>{digits},}  {first}")
            lines += [" " * (digits + 2) + line for line in rest]
    return labelled_block(
        count(ids.total, "id") + " ", [*lines, *ids.notes], width, to_paste=set(lines)
    )


def _describe_group(group: IdGroup, largest: IdGroup, room: int) -> list[str]:
    lines = wrapped(clean(_list_steps(group, largest)), room)
    if group is largest:
        return lines
    names = clean(list_ids(group.ids if group.is_unusual else group.ids[:3], group.count))
    if len(lines[-1]) + len(names) + 3 <= room:
        return [*lines[:-1], lines[-1] + names.rjust(room - len(lines[-1]))]
    return [*lines, *(line.rjust(room) for line in wrapped(names, room))]


def _list_steps(group: IdGroup, largest: IdGroup) -> str:
    in_full = ", ".join(group.steps)
    if group is largest or len(largest.steps) <= MAX_REPEATED_STEPS:
        return in_full
    own = {step.removesuffix(REPEATED) for step in group.steps}
    added = [step for step in group.steps if step not in largest.steps]
    differences = {
        "with": [f"{step} (once)" if step + REPEATED in largest.steps else step for step in added],
        "without": [step for step in largest.steps if step.removesuffix(REPEATED) not in own],
    }
    phrases = [f"{word}: {', '.join(steps)}" for word, steps in differences.items() if steps]
    return min(in_full, f"like the first, but {'; '.join(phrases)}", key=len)
