"""Phrases that messages share (lists, plurals, times), and escaping for text from traces."""

import json
import operator
import re
import textwrap
import unicodedata
from collections.abc import Callable, Container, Sequence
from itertools import pairwise, takewhile
from typing import Any

SHOWN = 120
"""Characters of an unreadable line that a message quotes."""
UNITS = {"ns": 1e-9, "us": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}
COUNTED = r" (?:of|more|other|[nµm]?s|min|(?:call|operation|event)s?)\b"
"""Matches the words that show the number before them to be a count."""
Style = Callable[[str, str], str]
"""Colors a string according to its role: ``style(text, "violated")``."""


def plain(text: str, role: str) -> str:
    """The style without colors."""
    return text


def listed(names: Sequence[str], last: str = "and") -> str:
    """``n1, n2 and n3``.

    last: the word before the last name.
    """
    if not names:
        return "nobody"
    return names[0] if len(names) == 1 else f"{', '.join(names[:-1])} {last} {names[-1]}"


def listed_few(names: Sequence[str], most: int = 3) -> str:
    """``n1, n2, n3 and 5 more``. A single further name is listed instead of counted."""
    if len(names) > most + 1:
        names = [*names[:most], f"{len(names) - most:,} more"]
    return listed(names)


def both(names: Sequence[str]) -> str:
    """``n1 and n2``, or ``n1, at two different times,`` if the two names are the same."""
    if names[0] != names[1]:
        return f"{names[0]} and {names[1]}"
    return f"{names[0]}, at two different times,"


def with_subjects(text: str, processes: Container[str]) -> str:
    """Puts "Process" before a process's number that starts a sentence.

    Examples are ``Process 5`` and ``Processes 1 and 2``. A count, as in ``5 calls``, is left alone.
    """

    def subject(found: re.Match[str]) -> str:
        if found[1] in processes:
            return f"{'Processes' if found[2] else 'Process'} {found[0]}"
        return found[0]

    return re.sub(rf"(?:^|(?<=\. ))(\d+)(?!{COUNTED})(?=,? |'s )((?:, \S+)* and )?", subject, text)


def family_of(check: str) -> str:
    """The first part of a check's name: ``raft`` for ``raft.log-matching``."""
    return check.partition(".")[0]


def as_sentence(text: str) -> str:
    """Ends a statement with a full stop. Its start stays as it is, since that may be a name."""
    return text if text.endswith(".") else f"{text}."


def plural(unit: str) -> str:
    """``commits``, ``log entries``, ``processes``."""
    if unit.endswith("y") and unit[-2] not in "aeiou":
        return f"{unit[:-1]}ies"
    return f"{unit}es" if unit.endswith(("s", "x", "ch")) else f"{unit}s"


def singular(units: str) -> str:
    """The inverse of `plural`, for the units that results give in the plural."""
    if units.endswith("ies"):
        return f"{units[:-3]}y"
    return units.removesuffix("es" if units.endswith(("sses", "xes", "ches")) else "s")


def count(number: int, unit: str) -> str:
    """``1 commit``, ``3 commits``, ``2,000 log entries``; unit: the singular."""
    return f"{number:,} {unit if number == 1 else plural(unit)}"


def duration(ns: int) -> str:
    """A time as people read it: ``19 ns``, ``4.2 µs``, ``340 ms``, ``1,234 s``."""
    unit, size = next(
        ((u, s) for u, s in (("ns", 1), ("µs", 10**3), ("ms", 10**6)) if abs(ns) < 1000 * s),
        ("s", 10**9),
    )
    return f"{ns / size:,.0f} {unit}" if abs(ns) >= 1000 * size else f"{ns / size:.4g} {unit}"


def rough_duration(ns: int, digits: int = 3) -> str:
    """A `duration` with few significant digits."""
    return duration(int(float(f"{ns:.{digits}g}")))


def long_duration(ns: int) -> str:
    """A time with three significant digits, in a unit of up to a day: ``31.2 s``, ``19.8 h``."""
    for unit, seconds in (("days", 86_400), ("h", 3_600), ("min", 60)):
        number = float(f"{ns / seconds / 1e9:.3g}")
        if number >= 3:
            return f"{number:,g} {unit}"
    return rough_duration(ns)


def duration_between(least_ns: int, most_ns: int) -> str:
    """A time of which only bounds may be known: ``31.2 s``, ``up to 9 s``, ``2 s to 9 s``."""
    least = long_duration(least_ns)
    most = long_duration(most_ns)
    if least_ns >= 0.8 * most_ns:
        return most
    return f"{least} to {most}" if least_ns > 0 else f"up to {most}"


def time_of_day(ns: int) -> str:
    """A time since midnight or since 1970, as ``07:07:04``."""
    minutes, second = divmod(ns // 10**9, 60)
    return f"{minutes // 60 % 24:02}:{minutes % 60:02}:{second:02}"


def short_id(name: str) -> str:
    """Cuts a name of 40 hexadecimal digits, as Redis gives its servers, to the first eight."""
    return name[:8] if re.fullmatch("[0-9a-f]{40}", name) else name


def size(number: float) -> str:
    """An amount of memory as people read it: ``340 MB``, ``1.5 GB``."""
    unit, factor = next(
        (pair for pair in (("TB", 1e12), ("GB", 1e9)) if number >= 0.9995 * pair[1]), ("MB", 1e6)
    )
    return f"{number / factor:.3g} {unit}"


def parse_size(text: str) -> int:
    """``2GB``, ``1.5 GiB`` or ``500m`` in bytes.

    Raises ValueError, which says what to write instead.
    """
    match = re.fullmatch(r"(?i)\s*(\d{1,9}(?:\.\d{1,9})?)\s*([kmgt])(i?)b?\s*", text)
    if match is None:
        raise ValueError(
            f"{text} is not an amount of memory; write a number and a unit, such as 2GB or 500MB"
        )
    factor: int = (1024 if match[3] else 1000) ** (1 + "kmgt".index(match[2].lower()))
    return round(float(match[1]) * factor)


def clock_reading(ns: int) -> str:
    """What a clock shows, such as ``20 ms`` or ``1.2310004 s``.

    Every digit is kept, since two readings may differ in the last.
    """
    unit, digits = next(
        ((u, d) for u, d in (("s", 9), ("ms", 6), ("µs", 3)) if abs(ns) >= 10**d), ("ns", 0)
    )
    whole, part = divmod(abs(ns), 10**digits)
    sign = "-" if ns < 0 else ""
    amount = f"{whole:,}.{part:0{digits}}".rstrip("0").rstrip(".")
    return f"{sign}{amount} {unit}"


def parse_duration(text: str) -> float:
    """``60s``, ``10m`` or ``5ms`` in seconds.

    Raises ValueError, which says what to write instead.
    """
    if text == "0":
        return 0.0
    number = text.rstrip("numsh")
    try:
        seconds = float(number) * UNITS[text[len(number) :]]
    except ValueError, KeyError:
        seconds = -1.0
    if not 0 <= seconds < 1e9:
        if number == text:
            units = f"{number}ms, {number}s or {number}m"
        else:
            units = "60s, 10m or 5ms, for example"
        raise ValueError(
            f"{text!r} {'has no unit' if number == text else 'is not a valid duration'}; "
            f"write {units}"
        )
    return seconds


def shorten(text: str, width: int = SHOWN) -> str:
    """The text, cut to `width` characters with an ellipsis."""
    return text if len(text) <= width else text[: width - 1] + "…"


def shorten_apart(texts: Sequence[str], width: int) -> list[str]:
    """Cuts long strings to where each departs from the most similar one: ``…to ship on Friday``."""
    texts = [text.replace("\n", "\\n") or '""' for text in texts]
    shared = dict.fromkeys(texts, 0)
    for pair in pairwise(sorted(shared)):
        if max(map(len, pair)) > width:
            is_same = map(operator.eq, *pair, strict=False)
            length = sum(takewhile(bool, is_same))
            shared.update({text: max(shared[text], length) for text in pair})

    def show(text: str) -> str:
        difference = shared[text]
        if difference <= width // 2:
            return text
        start = difference - width * 2 // 5
        next_word = text.find(" ", start, difference) + 1
        return f"…{text[next_word or start :]}"

    return [shorten(show(text), width) for text in texts]


def shorten_within(text: str, width: int) -> str:
    """The text, cut to `width` characters by leaving out words in its middle."""
    if len(text) <= width:
        return text
    start = text[: width * 3 // 5]
    end = text[len(start) + len(" … ") - width :]
    start = re.sub(r" \S{0,12}$", "", start)
    end = re.sub(r"^\S{0,12} ", "", end)
    return f"{start} … {end}"


def as_int(text: str | None) -> int | None:
    """The integer that canonical JSON text spells; None if it is not one or exceeds 64 bits."""
    if (
        text is None
        or len(text) > 20
        or not text.isascii()
        or not text.removeprefix("-").isdecimal()
    ):
        return None
    number = int(text)
    return number if -(2**63) <= number < 2**63 else None


def clean(text: str, lines: bool = False) -> str:
    """Makes text from a trace safe for a terminal.

    It escapes control and format characters, such as bidi marks.

    lines: keep line feeds. Otherwise they are escaped too, so that a name cannot fake a line of
        output.
    """
    return "".join(_visible(c) if c != "\n" or not lines else c for c in text)


def _visible(character: str) -> str:
    category = unicodedata.category(character)
    hidden = category[0] == "C" or category in ("Zl", "Zp")
    return character.encode("unicode_escape").decode() if hidden else character


def as_json(value: Any) -> str:
    """Indented JSON, with control and format characters escaped as in `clean`."""
    return clean_json(json.dumps(value, ensure_ascii=False, indent=1))


def clean_json(text: str) -> str:
    """The same JSON, with control and format characters escaped."""
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() or c in "\n\r\t" else json.dumps(c)[1:-1] for c in text)


def wrapped(text: str, width: int) -> list[str]:
    """Wraps text to `width` columns, but at least 20. A longer word gets a line of its own."""
    return textwrap.wrap(text, max(width, 20), break_long_words=False, break_on_hyphens=False) or [
        ""
    ]
