"""Recognizes what Docker, Kubernetes, syslog and the shell put around the lines of a log.

A wrapper may say which container or host wrote each line, and when. Wrappers nest, as in
``docker compose logs -t`` shown by ``cat -n``. Many logs begin their own lines in a similar way, so
a match alone is often not enough.
"""

import re
from collections.abc import Callable, Sequence
from itertools import pairwise
from pathlib import Path

from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Key, Statement
from tracekit.inputs.open.escape_codes import has_escapes
from tracekit.inputs.open.text import HEAD, head_of
lazy from tracekit.english.lists import WORDS
lazy from tracekit.inputs.open.wrappers.otlp_requests import read_protobuf
lazy from tracekit.inputs.open.wrappers.otlp_values import occurs_in

SAMPLE = 400
"""A wrapper is recognized by this many lines, of which half must have it."""

ISO = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d)?"
YEARLESS = r"[A-Z][a-z]{2} [ \d]?\d \d\d:\d\d:\d\d(?:\.\d+)?"
OWN_TIME = (
    r'^[^={]{0,40}\d\d:\d\d:\d\d|^\W{0,2}1\d{9}|^\s*\{.*"(?i:@?timestamp|time|ts|t|time_[mnu]s)" ?:'
)
"""Matches a line that has a time of its own."""
NO_BREAK_SPACE = "\u00a0"
PASTED = r'(?m)^(?=.*(?:\D\xa0|\xa0(?!\d{3}\b)))[^{";\n]{0,80}\d\d:\d\d:\d\d[\d.,:+Z-]*[ \xa0\]]'
"""Matches a line of a text log that has a no-break space, as after copying it from a web page.
One that groups the digits of a number does not count."""
WRITER = r" (?P<host>\w[\w.-]*) (?P<program>[\w.@/()-]+)(?:\[(?P<pid>\d+)\])?:(?: |$)"
"""Matches what follows the time in a syslog header."""
ZONE_NAME = r"(?:[A-Z]{3,4}|[+-]\d{2,4})"
EXPORT = re.compile(rb"\s*(?:[A-Z0-9_]++=.*+\n)*?__REALTIME_TIMESTAMP=\d+\r?\n")
"""Matches the start of ``journalctl -o export``."""
JEPSEN_OPERATION = (
    r'^(?:#[\w.]+ ?)?\{.*(?::type\s+:|"type" ?: ?")(?:invoke|ok|fail|info)\b'
    r"|^(?:\d+|:nemesis)\s+:(?:invoke|ok|fail|info)\s"
)
LEVEL = r"(?i)trace|debug|info|notice|warn|warning|error|fatal|critical"
RUNNER = r"=== RUN |--- FAIL: |FAIL\t|=+ (?:test session starts|FAILURES) =|Ran \d+ tests? in "
OTLP_JSON = rb'\{\s*"resource_?(?i:logs|spans|metrics|profiles)"'
OTLP_PROTOBUF = rb"(?s)(?:[\x00-\x09]...)?\n[\x80-\xff]{0,4}[\x00-\x7f][\n\x12]"
"""These match the start of one of OpenTelemetry's export requests."""
ONLY_LOG_RECORDS = Statement(
    Assumed.READER,
    "only OpenTelemetry's log records are read, and numbered in the order of their times",
    key=Key.ONLY_LOG_RECORDS,
)
UNREAD_LOG_RECORDS = "OpenTelemetry log records are checked only with --line or --per"


@immutable
class Wrapper:
    """One way to wrap lines.

    Attributes
    ----------
    name: completes "removed from each line:".
    start: matches the start of a wrapped line, in Python and in RE2. Its groups are the fields:
        `source`, or `host` with `program` and `pid`; `time`; and `partial` for a line that goes on
        in the next of its `stream`.
    is_likely: whether some matches are this wrapper, and not a part of the program's own lines.
    certain: matches a line that shows this wrapper even if most lines lack it, as after the output
        of a build.
    """

    name: str
    start: str
    is_likely: Callable[[Sequence[re.Match[str]]], bool] = lambda matches: True
    certain: str = ""


def _rest(match: re.Match[str]) -> str:
    return match.string[match.end() :]


def _mostly(expression: str, matches: Sequence[re.Match[str]]) -> bool:
    """Whether half of the lines go on with an expression."""
    matching = sum(bool(re.search(expression, _rest(match)[:2000])) for match in matches)
    return 2 * matching >= len(matches)


def _are_line_numbers(matches: Sequence[re.Match[str]]) -> bool:
    numbers = [int(match[0]) for match in matches]
    return any(match[0].startswith(" ") for match in matches) and all(
        a < b for a, b in pairwise(numbers)
    )


def _are_containers(matches: Sequence[re.Match[str]]) -> bool:
    """Tells Compose's names from a log's own levels, and from the first column of a table."""
    names = {match["source"] for match in matches}
    if any(re.fullmatch(LEVEL, name) for name in names):
        return False
    are_numbered = all(re.search(r"[-_]\d+$", name) for name in names)
    if are_numbered and all("  |" in match[0] for match in matches):
        return True

    # The rows of a table all have the same number of further bars.
    bar_counts = {_rest(match).count("|") for match in matches}
    is_not_table = len(bar_counts) > 1 or bar_counts == {0}
    return is_not_table and (_mostly(OWN_TIME, matches) or _are_padded_names(names, matches))


def _are_padded_names(names: set[str], matches: Sequence[re.Match[str]]) -> bool:
    if all(re.search(r"[-_]\d+$", name) for name in names):
        return True
    return all("  |" in match[0] for match in matches) and not _are_actions(names)


def _are_actions(names: set[str]) -> bool:
    """Whether one of some names is a word for a call or for a kind of event.

    Examples are ``put`` and ``recv``.
    """
    words = {
        word
        for table in ("calls", "kinds")
        for line in WORDS[table].values()
        for word in line.split()
    }
    return not words.isdisjoint(name.lower() for name in names)


def _is_syslog(matches: Sequence[re.Match[str]]) -> bool:
    """Without a pid, ``TIME n1 vote: granted`` has the same form."""
    if any(re.fullmatch(LEVEL, match["host"]) for match in matches):
        return False
    long_pids = sum(len(match["pid"] or "") > 1 for match in matches)
    if _mostly(rf"{OWN_TIME}|^\{{", matches) or 2 * long_pids >= len(matches):
        return True
    programs = {match["program"] for match in matches}
    has_pids = 2 * sum(bool(match["pid"]) for match in matches) >= len(matches)
    is_one_daemon = len(programs) == 1 and matches[0].groupdict().get("time", "")[:1].isalpha()
    return (has_pids or is_one_daemon) and not _are_actions(programs)


def _is_added_time(matches: Sequence[re.Match[str]]) -> bool:
    """Whether a time was added by ``--timestamps``.

    It could also be a log's own time, or the start of a call whose end follows.
    """
    layout = re.sub(r"\d", r"\\d", re.escape(matches[0]["time"]))
    if _mostly(rf"^{layout} [^\s\[]", matches) and not _mostly(
        rf"^\S+\s+{LEVEL[4:].upper()}", matches
    ):
        return False
    has_nanoseconds = all(re.search(r"\.\d{9}", match["time"]) for match in matches)
    return has_nanoseconds or _mostly(rf"{OWN_TIME}|^\{{", matches)


def _is_runner_output(matches: Sequence[re.Match[str]]) -> bool:
    """A test runner puts no time before its own lines, so another program has added them."""
    return any(re.match(RUNNER, _rest(match)) for match in matches)


def _are_times_of_operations(matches: Sequence[re.Match[str]]) -> bool:
    """Small integers may be the numbers of the lines."""
    if all(re.fullmatch(r"\d{1,9}", match["time"]) for match in matches):
        return False
    return _mostly(JEPSEN_OPERATION, matches) and _mostly(r'^[^{]|^\{\s*:|"process" ?:', matches)


def _are_entries(matches: Sequence[re.Match[str]]) -> bool:
    return any('"__REALTIME_TIMESTAMP"' in match.string for match in matches)


DOCKER_JSON = Wrapper(
    "Docker's JSON",
    r'^\{(?:.*, ?)?"log": ?"',
    lambda matches: all(
        re.search(r'"(?:stream|source)": ?"std(?:out|err)"', m.string) for m in matches[:5]
    ),
)
JOURNAL_JSON = Wrapper("journald's JSON", r'^\{.*"__REALTIME_TIMESTAMP" ?:')
JOURNAL_PRETTY = Wrapper("journalctl's indentation", r'^\s+"__REALTIME_TIMESTAMP" ?:')
JOURNAL_EXPORT = Wrapper("journald's fields", r"^__REALTIME_TIMESTAMP=\d+$")
JOURNAL_VERBOSE = Wrapper(
    "journald's fields", rf"^[A-Z][a-z]{{2}} (?P<time>{ISO}) {ZONE_NAME} \[s=.*\]"
)
WRAPPERS = (
    Wrapper("the line number", r"^ {0,5}\d{1,9}\t", _are_line_numbers),
    DOCKER_JSON,
    JOURNAL_JSON,
    Wrapper("journalctl's separator", r"^(?:data: |\x1e)", _are_entries),
    Wrapper(
        "the container runtime's prefix",
        rf"^(?P<time>{ISO}) std(?P<stream>out|err) (?:F|(?P<partial>P))(?::\S*)?(?: |$)",
    ),
    Wrapper("kubectl's prefix", r"^\[pod/(?P<host>[^/\]]+)/(?P<program>[^/\]]+)\](?: |$)"),
    Wrapper(
        "Docker Compose's prefix",
        r"^(?P<source>[a-zA-Z][\w.@-]*) +\|(?: |$)",
        _are_containers,
        certain=r"(?m)^[a-z][\w.-]*[-_]\d+  +\| ",
    ),
    Wrapper(
        "the syslog header",
        rf"^(?:<\d+>)?(?:[A-Z][a-z]{{2}} )??(?P<time>{ISO}|{YEARLESS})(?: {ZONE_NAME})??{WRITER}",
        _is_syslog,
    ),
    Wrapper("the syslog header", rf"^(?P<seconds>\d{{10}}\.\d{{6}}){WRITER}", _is_syslog),
    # The time since a boot is left out, since it cannot be compared between hosts or boots.
    Wrapper("the syslog header", rf"^\[ *\d+\.\d{{6}}[ <>*\d.]*\]{WRITER}", _is_syslog),
    Wrapper(
        "the syslog header",
        rf"^<\d+>1 (?P<time>{ISO}) (?P<host>\S+) (?P<program>\S+) (?P<pid>\S+) \S+ (?:-|(?:\[[^\]]*\])+)(?: |$)",
    ),
    Wrapper(
        "the time added by --timestamps",
        r"^(?P<time>\d{4}-\d\d-\d\dT[\d:.]{8,18}(?:Z|[+-]\d\d:\d\d)) ",
        _is_added_time,
    ),
    Wrapper(
        "the time added by CI",
        rf"^\[?(?P<time>{ISO})\]?(?: |$)",
        _is_runner_output,
    ),
    Wrapper("the time added by CI", r"^(?P<time>\d\d:\d\d:\d\d)(?:  ?|$)", _is_runner_output),
    Wrapper(
        "the time",
        r"^\[? *(?P<time>(?:\d{4}[-/]\d\d[-/]\d\d[T ])?\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?"
        rf"|{YEARLESS}|\d+(?:\.\d+)?)s?\]?:?\s+",
        _are_times_of_operations,
    ),
    Wrapper(
        "grep's file name",
        r"^(?:\./)?(?P<source>[\w./-]+?)\.(?:log|txt|out|jsonl?)(?:\.\d+)?(?:\.gz)?:(?:\d+:)?",
    ),
)
FENCE = Wrapper("the fences of a code block", r"^(?:```|~~~)[\w+-]*\s*$")
HEADINGS = Wrapper(
    "the file names added by head or tail", r"^==> (?:\./)?(?P<source>.+?)(?:\.\w+)? <==$"
)


def wrapper_of(lines: Sequence[str]) -> Wrapper | None:
    """Returns the outermost wrapper of a log, given its first lines."""
    for heading in (FENCE, HEADINGS):
        if lines and re.match(heading.start, lines[0]):
            return heading
    if style := _style_with_long_entries(lines):
        return style
    majority = lines[: len(lines) // 2 + 1]
    for wrapper in WRAPPERS:
        match_start = re.compile(wrapper.start).match
        if not wrapper.certain and not any(map(match_start, majority)):
            continue
        matches = list(filter(None, map(match_start, lines)))
        is_common = 2 * len(matches) >= len(lines) or (
            wrapper.certain and re.search(wrapper.certain, "\n".join(lines))
        )
        if matches and is_common and wrapper.is_likely(matches):
            return wrapper
    return None


def _style_with_long_entries(lines: Sequence[str]) -> Wrapper | None:
    """Recognizes the output styles of journalctl that have a line for each field."""
    first = next((line for line in lines if not line.startswith("-- ")), "")
    if " [s=" in first and re.match(JOURNAL_VERBOSE.start, first):
        return JOURNAL_VERBOSE
    for start, style in ((r"\{$", JOURNAL_PRETTY), (r"[A-Z0-9_]+=", JOURNAL_EXPORT)):
        if re.match(start, first) and any(re.match(style.start, line) for line in lines):
            return style
    return None


def is_export(data: bytes) -> bool:
    """Whether a file is the output of ``journalctl -o export``, which may have any bytes in it."""
    return EXPORT.match(data[:HEAD]) is not None


def is_otlp_json(head: bytes) -> bool:
    """Whether a file starts with one of OpenTelemetry's export requests in JSON."""
    preamble = rb"(?:[\s\[]|(?:#|//|```).*\n)*+"
    return re.match(preamble + OTLP_JSON, head[:HEAD]) is not None


def is_otlp(head: bytes) -> bool:
    """Whether a file may start with such a request in either encoding."""
    # A text may start with blank lines, but it lacks the tag of a scope.
    is_protobuf = re.match(OTLP_PROTOBUF, head) is not None and b"\x12" in head
    return is_protobuf or is_otlp_json(head)


def has_log_records(path: Path) -> bool:
    """Whether a file has OpenTelemetry's log records. A file of spans is searched to its end."""
    head = head_of(path)
    if not is_otlp(head):
        return False
    if is_otlp_json(head):
        return occurs_in(path, re.compile(rb'"log(?:R|_r)ecords"\s*:'))
    return any(batch.records for batch in read_protobuf(path))


def is_pasted(data: bytes) -> bool:
    """Whether a text log has no-break spaces among its first lines."""
    head = data[:HEAD]
    return (
        NO_BREAK_SPACE.encode() in head
        and re.search(PASTED, head.decode("utf-8", "replace")) is not None
    )


def is_wrapped(head: bytes) -> bool:
    """Whether the lines of a file have a wrapper, escape sequences or no-break spaces.

    This looks at a few lines only.
    """
    if b"\0" in head[:HEAD]:
        return is_export(head)
    text = head[:HEAD].decode("utf-8", "replace")
    lines = [line.rstrip("\r") for line in text.split("\n", SAMPLE)[:SAMPLE] if line.strip()]
    return has_escapes(head[:HEAD]) or is_pasted(head) or wrapper_of(lines) is not None
