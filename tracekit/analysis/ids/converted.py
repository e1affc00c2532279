"""Says what a converted trace lacks of the lines that a rule would have read."""

import re

from tracekit.base.statements import Key, has_key
from tracekit.base.words import count
from tracekit.trace.columns import Column, matching
from tracekit.trace.provenance.accounts import note_on_left_out_logs
from tracekit.trace.trace import Trace

LOSSLESS = ("parquet", "tracekit-jsonl", "tracekit-csv")
"""The readers that keep every field of a record."""


def describe_dropped(trace: Trace) -> str:
    """Names lines or logs that gave no events when a run was converted, if there were any."""
    for account in (one for one in trace.accounts if one.is_converted):
        if dropped := account.total - account.used:
            return f"converting left out {count(dropped, account.unit)} of {account.source}"
        if has_key(account.notes, Key.UNREAD_LOG_RECORDS):
            return f"converting left out the log records of {account.source}"
    return note_on_left_out_logs(trace.accounts)


def may_have_logged(trace: Trace, phrase: str) -> bool:
    """Whether a phrase that matches no event may have been in a line that one was made from."""
    readers = {account.reader for account in trace.accounts if account.is_converted}
    if trace.run.is_described or not readers.issubset(LOSSLESS):
        return True
    pattern = f"(?i){re.escape(phrase)}"
    for name, column in trace.columns.items():
        texts = column.texts if isinstance(column, Column) else None
        if re.search(pattern, name) or (texts is not None and matching(texts, pattern).any()):
            return True
    return False


def find_lost_wording(trace: Trace, phrase: str) -> str:
    """Returns a template whose lines had a phrase that their events lack, or an empty string."""
    uses = (use for account in trace.accounts if account.is_converted for use in account.templates)
    pattern = re.compile(rf"(?i)(?<!\w){re.escape(phrase)}(?!\w)")
    for use in uses:
        template, _, meaning = use.line.rpartition("=>")
        fixed_text = re.sub(r"\{[^{}]*\}", " ", template)
        if use.count and pattern.search(fixed_text) and not pattern.search(meaning):
            return template.strip()
    return ""
