"""Recognizes the lines that a test runner writes, also behind the time that a CI service adds."""

import re
from collections.abc import Iterable
from functools import cache
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import concat
from tracekit.inputs.parse.lines import lines_by_number, offsets_of, with_line_feeds
from tracekit.trace.columns import matching

CI_TIME = r"\[?(?:\d{4}-\d\d-\d\d[T ])?\d\d:\d\d:\d\d(?:\.\d+)?Z?\]? "
"""Matches what a CI service puts before each line. Jenkins may add a second space."""
MARGIN = f"(?:{CI_TIME} ?)?"
END = r"[ \t\r]*$"
UNITTEST = r"(?:test\w*|setUp\w*|tearDown\w*) \(\w+\.[\w.]+\)|\w+ \(unittest\.[\w.]+\)"
PYTEST_COUNT = r"\d+ (?:passed|failed|errors?|skipped|x?passed|xfailed|deselected|warnings?)"
PYTEST_NAME = r"(?:[\w:]|[^\x00-\x7f])+"
PYTEST_ID = r"\[(?:[^\[\]]|\[(?:[^\[\]]|\[[^\[\]]*\])*\])*\]|\[.*?\]"
"""Matches a test's parameters, such as ``[[1, 2]]``. Output may follow them on their line, so they
end where their brackets balance, or failing that at the first one before a space."""
HEADERS = {
    "go": rf"=== RUN +(\S+){END}",
    "go resumes": rf"=== CONT +(\S+){END}",
    "go pauses": r"=== PAUSE +(\S*).*",
    "go speaks": r"=== NAME +(\S*).*",
    "go ends": rf" *--- (?:PASS|FAIL|SKIP): (\S+) \([\d.]+s\){END}",
    "package ends": (
        r"(?:ok|FAIL)(?: *\t| +)(\S+)(?:\t|\s+(?:[\d.]+s\b|\(cached\)|\[\w+ failed\])).*"
    ),
    "course": rf"Test \(\d[A-D]?\): (.+)\.\.\.{END}",
    "course step": rf"Test: (.+)\.\.\.{END}",
    "course ends": rf" +\.\.\. (Passed)(?: --.*)?{END}",
    "pytest": rf"[\w./\\-]+\.py::({PYTEST_NAME}(?:{PYTEST_ID})?)(?: |{END})",
    "pytest report": rf"_+ ((?:\w+\.)?test\w*(?:\[.*\])?) _+{END}",
    "pytest capture": rf"-+ Captured (\w+) \w+ -+{END}",
    "unittest": rf"(test\w*) \(\w+\.[\w.]+\)(?: \.\.\. |{END})",
    "cargo begins": rf"running ([2-9]|\d\d+) tests{END}",
    "cargo begins alone": rf"running (1) test{END}",
    "cargo ends": rf"test ([\w:]+) \.\.\. (?:ok|FAILED|ignored.*){END}",
    "cargo": r"test ([\w:]+) \.\.\. ",
    "cargo report": rf"---- ([\w:]+) stdout ----{END}",
    "maven": rf"(?:\[INFO\] )?Running ((?:\w+\.)*(?:[A-Z]\w*(?:Tests?|TestCase|IT)|Test[A-Z]\w*)){END}",
    "gradle": rf"([\w.$]+ > .+) STANDARD_(?:OUT|ERROR){END}",
    "verdict": rf"(PASS(?:ED)?|FAIL(?:ED)?){END}",
}
"""By sort, a pattern for the start of a line. Some runners print a test's first output on the same
line."""
REMARKS = {
    "pytest heading": r"=+ (test session starts|FAILURES|ERRORS|PASSES|X\w+|\w+ (?:test )?summary).*=$",
    "pytest workers": r"([2-9]|\d\d+) workers \[\d+ items\]",
    "pytest error": rf"_+ ERROR (?:at \w+ of|collecting) (.+) _+{END}",
    "pytest fails": r"(?:\[gw\d+\] (?:\[ *\d+%\] )?)?(?:FAILED|ERROR) [\w./\\-]+\.py::(.+?)(?: - .*| *)$",
    "pytest ends": rf"(?:=+ )?({PYTEST_COUNT}(?:, \d+ [\w ]+)*) in [\d.]+ ?s",
    "pytest timeout": rf"\++ (Timeout) \++{END}",
    "unittest fails": rf"(?:FAIL|ERROR): ({UNITTEST})",
    "unittest ends": r"Ran (\d+) tests? in [\d.]+s",
    "crash": r"(?:[\d/:. ]+ )?((?:panic|fatal error|apply error|SIG[A-Z]{3,4}): .+)",
    "frame": r"[\w./-]+\.(Test\w+)\(0x",
    "gotestsum": r"(DONE) \d+ (?:runs, \d+ )?tests?\b.* in [\dm.]+s",
    "exits": rf"(exit status \d+|signal: \w+){END}",
}
"""Like `HEADERS`, for the lines that only tell how tests end. A mapping may still read them."""
SORTS = HEADERS | REMARKS
BANNERS = ("course", "course step")
BEGINNINGS = (
    "go", "go resumes", *BANNERS, "pytest", "pytest report", "unittest", "cargo begins",
    "cargo begins alone", "cargo", "cargo report", "maven", "gradle",
)  # fmt: skip
ENDINGS = (
    "go ends", "package ends", "course ends", "pytest error", "pytest fails", "pytest ends",
    "pytest timeout", "unittest fails", "unittest ends",
)  # fmt: skip


def at_start(*patterns: str) -> str:
    """Returns an expression that matches any of some patterns at the start of a line."""
    return f"^{MARGIN}(?:{'|'.join(patterns)})"


def any_of(sorts: Iterable[str]) -> str:
    """Returns an expression that matches the lines of some sorts."""
    return at_start(*(SORTS[sort] for sort in sorts))


BANNER = any_of(BANNERS)
BOUNDARY = any_of((*BEGINNINGS, *ENDINGS))
"""Matches a line with which a test begins or ends. A log without one is not a runner's output."""
OPENING = rf"=== RUN   \S+{END}|=+ test session starts =+{END}|test\w* \(\w+\.[\w.]+\) \.\.\. "
"""Matches the lines that are surely a runner's, whatever precedes them."""
ANY_SORT = any_of(SORTS)
FAILURE_REPORT = at_start("=+ (?:FAILURES|ERRORS) =+$", SORTS["unittest fails"])
"""Matches the line from which pytest or unittest reports the failures."""

JUNIT_FAILS = r"\d+\) \w+(?:\[.*\])?\((?:\w+\.)*[A-Z][\w$]*\)$|  JUnit (?:Jupiter|Vintage):\w+:"
"""Matches the heading of a failure in the console of JUnit 4 or 5. Its exception follows."""
JUNIT_PASSES = at_start(rf"OK \([1-9]\d* tests?\){END}")
"""This is not among `PASSES`, since a test that reproduces a bug may end so too."""

# These tell where a log is worth reading, and take in testers that have no more than a verdict.
# Behind a time, a bare PASS or FAIL may be the program's own word.
FAILS = rf"\bTEST FAIL(?:ED)?\b|^FAIL: |{FAILURE_REPORT}|" + at_start(
    r"\s*--- FAIL: |FAIL\s+\S+\s+(?:[\d.]+s$|\[\w+ failed\])|test \S+ \.\.\. FAILED",
    r"(?:=+ )?\d+ (?:failed|(?:\w+, \d+ )*errors?)\b.* in [\d.]+ ?s",
    SORTS["pytest fails"],
    SORTS["pytest timeout"],
    JUNIT_FAILS,
)
PASSES = r"\bTEST PASS(?:ED)?\b|^\s*PASS$|" + at_start(r"\s*(?:--- PASS: |\.\.\. Passed\b)")
ALL_PASS = "^PASS$|" + at_start(
    r"ok\s+\S+\s+(?:[\d.]+s|\(cached\))|test result: ok\.",
    r"(?:=+ )?\d+ passed(?:, \d+ [sdxw]\w+)* in [\d.]+ ?s",
)
PROGRESS = at_start(
    r"(?:FAIL|FAILED|ERROR)$|exit status \d+$|=== (?:RUN|PAUSE|CONT|NAME) |Test(?: \(\w+\))?: ",
    r"\S+\.py(?:::.+)? (?:[A-Z]+|[.sFEx]+) +\[ *\d+%\]$|FAILED \(\w+=\d",
    *(
        SORTS[sort]
        for sort in ("pytest heading", "pytest report", "pytest capture", "unittest ends")
    ),
)
OF_TESTER = f"{FAILS}|{PASSES}|{ALL_PASS}|{PROGRESS}"


class Header(NamedTuple):
    """A line of a test runner. `sort` is a key of `SORTS`, and `span` the runner's part of `text`."""

    line: int
    sort: str
    name: str
    text: str
    span: tuple[int, int]


@cache
def _compile(sorts: tuple[str, ...]) -> re.Pattern[str]:
    alternatives = "|".join(SORTS[sort] for sort in sorts)
    return re.compile(f"({MARGIN})(?:{alternatives})", re.ASCII)


def read_header(text: str, line: int = 1, sorts: tuple[str, ...] = (*HEADERS,)) -> Header | None:
    """Returns a line as a header, if it is of one of some sorts."""
    match = _compile(sorts).match(text)
    if match is None:
        return None
    # The first group is the time, and each sort has one more.
    group = match.lastindex or 0
    return Header(line, sorts[group - 2], match[group], text, (match.end(1), match.end()))


def find_headers(texts: pa.Array, sorts: tuple[str, ...]) -> list[Header]:
    """Returns the lines of some sorts. The first text is line 1."""
    rows = np.flatnonzero(matching(texts, any_of(sorts)))
    raw = texts.take(rows).cast(pa.large_binary()).to_pylist()
    headers = (
        read_header(text.decode(errors="replace"), row + 1, sorts)
        for row, text in zip(rows.tolist(), raw, strict=True)
    )
    return list(filter(None, headers))


def strip_headers(data: bytes) -> tuple[bytes, list[Header]]:
    """Returns a text without its `HEADERS`, and those. The text keeps its line numbers."""
    headers = find_headers(lines_by_number(data), (*HEADERS,))
    if not headers:
        return data, []
    data = with_line_feeds(data)
    feeds = concat(-1, offsets_of(b"\n", data + b"\n"))
    kept = []
    done = 0
    for header in headers:
        start, stop = header.span
        time = header.text[:start]
        output = header.text[stop:]
        kept.append(data[done : feeds[header.line - 1] + 1])
        kept.append((time + output).encode() if output else b"")
        done = feeds[header.line]
    return b"".join([*kept, data[done:]]), headers


def announces_test(headers: list[Header]) -> bool:
    """Whether some of these lines begin a test."""
    return any(header.sort in BEGINNINGS for header in headers)
