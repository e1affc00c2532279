"""Finds the process that a name means, since a log may call it both ``3`` and ``node3``."""

import re
from collections import Counter, defaultdict
from collections.abc import Collection

from tracekit.english.absence import find_nobodies


def number_of(name: str) -> int | None:
    """Returns the last number in a name."""
    numbers = re.findall(r"[0-9]{1,18}", name)
    return int(numbers[-1]) if numbers else None


def pattern_of(name: str) -> str:
    """Returns what the names of a series share.

    Examples of series are ``node1`` and ``node2``, or ``node_a`` and ``node_b``.
    """
    return re.sub(r"\d+|(?<![A-Za-z])[A-Za-z]$|(?<=[a-z])[A-Z]$", "#", name)


def in_natural_order(names: Collection[str]) -> list[str]:
    """Sorts names, with their numbers in numeric order."""
    return sorted(names, key=lambda name: re.sub(r"\d+", lambda digits: digits[0].zfill(20), name))


def resolve_names(names: Collection[str], processes: Collection[str]) -> dict[str, str]:
    """Returns the process for each name that is another spelling of exactly one."""
    by_number = defaultdict(list)
    for process, number in _identifying_numbers(processes, set(map(number_of, names))).items():
        by_number[number].append(process)
    resolved = {}
    for name in set(names).difference(processes, find_nobodies(names, processes)):
        fitting = [process for process in by_number[number_of(name)] if _may_mean(name, process)]
        if len(fitting) == 1:
            resolved[name] = fitting[0]
    # a1 and b1 cannot both be process 1.
    rivals = Counter(process for name, process in resolved.items() if not name.isdecimal())
    return {
        name: process
        for name, process in resolved.items()
        if name.isdecimal() or rivals[process] == 1
    }


def _identifying_numbers(
    processes: Collection[str], wanted: set[int | None]
) -> dict[str, int | None]:
    """Returns each process's last number, or an earlier one if that fits more names.

    An example of the latter is ``node2_run1``.
    """
    numbers = {
        process: [int(digits) for digits in re.findall(r"[0-9]{1,18}", process)]
        for process in processes
    }
    choices = [{process: number_of(process) for process in processes}]
    earlier = range(min(map(len, numbers.values()), default=0) - 1)
    choices += [
        {process: own[position] for process, own in numbers.items()} for position in earlier
    ]

    def count_fitting(choice: dict[str, int | None]) -> int:
        uses = Counter(choice.values())
        return sum(uses[number] == 1 for number in wanted)

    return max(choices, key=count_fitting)


def _may_mean(name: str, process: str) -> bool:
    """Whether two names with the same number fit.

    For example, ``3`` and ``P3`` fit ``process_3``, and ``A`` fits ``node_a``.
    """
    name_parts = re.findall(r"[^\W\d_]+|\d+", name.lower())
    process_parts = re.findall(r"[^\W\d_]+|\d+", process.lower())
    if not name_parts or not process_parts:
        return False
    shorter, longer = sorted((name_parts, process_parts), key=len)

    if number_of(name) is None:
        is_suffix = shorter == longer[-len(shorter) :]
        is_one_of_the_parts = len(name_parts) == 1 and name_parts[0] in process_parts
        return is_suffix or is_one_of_the_parts

    if name.isdecimal() or process.isdecimal():
        return True
    if len(shorter) != 2:
        return False
    return any(_abbreviates(shorter[0], word) for word in longer if word.isalpha())


def _abbreviates(one: str, other: str) -> bool:
    return one.startswith(other) or other.startswith(one)
