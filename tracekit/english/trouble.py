"""How logs spell trouble, in RE2 expressions, and how bad it sounds."""

import re
from enum import IntEnum


class Gravity(IntEnum):
    """How bad a line sounds, by its level and its words."""

    ROUTINE = 0
    NEGATIVE = 1
    """It has words such as "still" or "not"."""
    REFUSAL = 2
    """It has words such as "rejects", or is a failure at the level DEBUG."""
    COMPLAINT = 3
    """It has words of failure, but its level is INFO."""
    WARNING = 4
    FAILURE = 5
    """It has words of failure, and no level."""
    ERROR = 6
    FATAL = 7
    PANIC = 8
    TESTER = 9


FAILURE = (
    r"(?i)(?:^|[^\w./-])(?:fail(?:s|ed|ing|ure)?|errors?|err|fatal|exception|refused|denied|cannot"
    r"|can't|could ?n[o']t|unable to|timed out|unreachable|unavailable|corrupt\w*|deadlock\w*)"
    r"(?:$|[^\w./-]|\.\W|\.$)|[a-z](?-i:Exception|Error): "
)
"""Matches a word of failure, unless it is part of a name such as ``failure_detector``."""
NO_FAILURE = (
    r"(?i)\b(?:no|0|without) (?:errors?|fail\w+)"
    r"""|\b(?:err\w*|fail\w*)["']? ?(?:[=:]| is) ?"""
    r"""(?:["'<]?(?:nil|null|none|false|ok|0)\b|""|''|\[\]|[,}])"""
)
"""Matches such a word where it is denied, as in ``err=<nil>``."""
NO_CONTACT = (
    r"(?i)connect(?:ion|ing)?\b.{0,80}\b(?:refused|reset|closed|lost|fail|not be|timed? ?out)"
    r"|(?:to|not|n't|error|fail\w*) (?:connect|reach|contact|dial|open channel|heartbeat)"
    r"|unreachable|no route|i/o timeout|deadline exceeded|broken pipe|\bEOF\b|is (?:not up|down)"
    r"|heartbeat fail|unhealthy status"
)
"""Matches a failure that says no more than that a peer does not answer."""
SIGNAL = r"(?i:(?:received|caught) (?:\w+ )?sig(?:nal|term|int)|graceful\w* shut)"
CTRL_C = r"^\^C|^signal: interrupt|^KeyboardInterrupt"

# Panics

ABORT = (
    r"(?:^|\| |\]: |\dZ |std(?:err|out) F |\"(?:log|MESSAGE)\" ?: ?\")"
    r"(?:panic: |fatal error: |terminate called |Segmentation fault|Aborted \(core)"
    r"|Assertion [`'].*' failed"
)
"""Matches what a runtime prints when it ends a program."""
UNCAUGHT = r"Exception in thread \"|thread '.*' (?:\(\d+\) )?panicked at"
TRACEBACK = r"Traceback \(most recent call last\)"
CHAINED = "another exception occurred:$|following exception:$"
HANG = "test timed out after|all goroutines are asleep"
GO_SIGNAL = r"SIG(?:QUIT: quit|ABRT: abort|SEGV: segmentation|BUS: bus|ILL: illegal|TRAP: trace)"
GOROUTINE = r"goroutine \d+ [^\[]*\[.*\]:"
RACE = "WARNING: DATA RACE"
CRASH = f"{ABORT}|{UNCAUGHT}|{GO_SIGNAL}|{RACE}|^{TRACEBACK}|crashed by signal"
STOPPED_BY_USER = "KeyboardInterrupt|SystemExit|CancelledError"

# Stack traces

EXCEPTION = r"^(?:[\w$]+\.)*(?:[\w$]*Exception|[\w$]+(?:Error|Interrupt|Exit))[\w$]*(?::|$)"
GO_FRAME = r"^\s+\S+\.(?:go|s):\d+(?: \+0x|$)"
IN_STACK = (
    rf'{GO_FRAME}|^\s*(?:$|Caused by:)|^\s+(?:at \S|File "|\.\.\. \d+ )|^goroutine \d+ [^\[]*\['
    r"|^(?:During handling of|The above exception|\[signal |stack backtrace:|note: run with `RUST)"
    r"|^PC=0x\w+ m=|^(?:r\w{1,5}|[cfg]s|lr|sp|pc|fault) +0x[0-9a-f]+$|^={18}$|^> {3}"
    r"|^(?:Previous )?(?i:(?:atomic )?(?:read|write)) at 0x\w+ by |^Goroutine \d+ .* created at:$"
)

# Lines around a stall

FATAL = (
    r"ERROR\b.{0,80}[^-]\b[Ff]atal (?:error|fault|exception)"
    r"|(?:^|[\s\[])(?:FATAL|PANIC)[\s\]:]|level(?:=|\": ?\")(?:fatal|panic)"
    r"|^F\d{4,6} \d\d:|\d C \| "
)
SOUNDS_BAD = rf"{FAILURE}|\b(?:erro|severe|critical|reject|abort)"
"""Matches the lines whose endless repetition can show that a run is stuck."""
MAY_WARN = r"(?i:\bwa?rn)|\d W |^W\d{4}|\d # |\"W\"|Exception|Error\b"
MAY_BE_ERROR = (
    r"(?i:(?:^|[\[<\t|\"=]) ?(?:err(?:or?)?|fatal|panic|crit\w*)(?: ?[\]>\t|\"]|[ :]))"
    r"|\b(?:ERR|ERRO|ERROR|FATAL|PANIC|SEVERE|CRIT|CRITICAL)\b"
    r'|\d +[EFC] |^[EF]\d{4}|"s": ?"[EF]"'
)
"""These two match at least the lines with such a level. They are cheaper than reading levels."""
GO_REMARK = r"^\s+\w+\.go:\d+: "
"""Matches what a Go test says itself, as opposed to the program."""
GIVES_REASON = r"(?i)\berr(?:or)?[=:]|exception|caused by"
TESTER_SHAPE = re.compile(r"(?:TEST )?(?:FAIL|PASS)\b|exit status|$")
"""Matches the shape of a tester's verdict, which is no evidence, and one without words."""
REFUSAL_SHAPE = (
    r"(?i)\b(?:fail(?:$|[^o])|abort|reject|refus|den[yi]|can t\b|could ?n|unable"
    r"|mismatch|conflict(?:s|ed|ing)?\b|invalid|unreach|unavail|corrupt|inconsisten|exceed)"
)
NEGATIVE_SHAPE = (
    r"(?i)\b(?:not|no|(?:success|ok|result|\w*granted) false"
    r"|still|stale|timed? out|retry\w*|lost|ignor\w+|drop\w*)\b"
    r"|(?-i:n t\b)|\bwarn"
)
"""These two match shapes, which have only a line's words."""
