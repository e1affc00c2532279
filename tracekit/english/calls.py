"""What a call does, judging by its name."""

import re

WRITES = "w|write|put|update|set|setnx|getset|replace|cas|append|add|broadcast|enq|enqueue|send|publish|push|insert"
"""Matches the calls that store their argument."""
READS = "r|read|get"
REGISTER_WRITES = "write|put|set|cas"
DELETES = r"del|delet\w*|remov\w*|rm|unset|evict\w*|invalidat\w*|clear\w*|expir\w*|unlink"
"""Matches the words that explain why a write has no value."""
ARITHMETIC = r"inc\w*|dec\w*|transfer|poll"
"""Matches the calls that add up or rank their values, which must then stay numbers."""
MAY_REFUSE = re.compile(r"(?i)cas$|compare|setnx|acquire|lock|^(?:deq|pop|poll|peek|drain|consume)")
"""Finds the names of calls that a healthy service may refuse for as long as its data stays as is."""
