"""Answers questions about a run that has been analyzed.

why/          why a response is allowed (``tracekit why``)
paths/        where the time of a call went (``tracekit show --path``)
shrinking/    the smallest excerpt that still shows a violation (``tracekit shrink``)
queries/      SQL over events, operations and violations (``tracekit sql``)
"""
