"""The small words that negate a statement, add a detail to it, or mark it as prose."""

import re

NEGATION = r"(?i:\bnot|\bnever|\bcannot|n't|\bwill be|\bto be|\bto get)(?: (?:be|been|yet))* "
"""Matches the words before a step that has not happened, as in ``not yet charged``."""
DONE_BEFORE = r"(?i:\balready)(?: been)? "
IS_FALSE = r"""(?:["']: ?|=)(?:(?i:false|null|none|nil)\b|0(?:$|[\s,;}])|""|<nil>)"""
"""Matches what follows such a step, as in ``charged=false``."""
PREPOSITION = "as|at|by|for|from|in|into|of|on|to|via|with|after"
UP_TO = re.compile(r"(?i)(?:through|up ?to|until|\{\} ?(?:to|\.\.|- ))(?: \w+)?\W*\{index\}")
"""Finds the end of a range in a template, as in ``applied through {index}``."""
LAST_APPLIED = re.compile(r"(?i)last[ _-]?applied")
"""Finds Raft's name for how far a server has come, which may grow by several entries at once."""
PROSE = r"(?i)\b(?:we|you|our|my|it|then|here|see|which|why|that|but|after|when)\b"
"""Finds a word of a report's own sentences. It counts only in a line without a time, among lines
that have one."""
