"""The page on JSON results, with the codes that `tracekit.base.statements` defines."""

from __future__ import annotations

import inspect
import re

from docs.generate.markdown import inline, table
from tracekit.base.statements import Assumed, Code, Link, Why

TEXT = """# JSON results

`tracekit analyze --format json` prints one of these documents. The package contains their JSON Schema,
`tracekit/result.schema.json`.

| `schema` | Printed for |
| --- | --- |
| `tracekit.result/1` | One run |
| `tracekit.results/1` | Several runs. Each result is in `runs`, and each unreadable file is in `errors`. |
| `tracekit.finding/1` | Each violation that `--follow --format jsonl` finds. The last line is the result. |

The keys of a check and of a violation follow the attributes of [CheckResult](api.md#checkresult) and
[Violation](api.md#violation). `trace.inputs` counts the lines of each file, and `guesses` names the option that declares
each guess.

Sentences may be reworded in any release, so match on codes. A list of codes has the same order as its list of sentences.
A plugin's sentence without a code gets the code `other`.

## Why a check is unknown

These codes appear in a check's `reason_codes`.

{why}

## Assumptions

These codes appear in `rests_on_codes` and `broken_assumption_codes`.

{assumed}

## Links between events

Each of a violation's `edges` has one of these as its `code`.

{links}

## Causes

A stale read may have a [cause](../guides/what-to-log.md#to-find-the-cause-of-a-stale-read), with its own `summary`,
`server`, `events`, `edges` and `steps`. Its `code` says what the server that served the read had done.

| Code | Meaning |
| --- | --- |
| `late-write` | It received the write only after the read. |
| `applied-late` | It had received the write, but applied it after the read. |
| `not-applied` | It had received the write, but never applied it. |
| `missing-write` | It has no record of the write, although it records others. |
| `had-write` | It had the write, but returned the older value anyway. |
| `overwritten` | It had the write, and then applied the older one. |
| `restart` | It had the write, and then restarted. |
| `no-overlap` | It heard from none of the servers that took part in the write. |
| `server` | The server is known, but the run does not show what it had. |

## Certificates

A check that holds may have a `certificate`: an order that another program can replay to confirm the verdict.

For an isolation level, `commit_order` names each transaction by its response, or by its invocation if only that lists
the steps. If a serializable history is replayed in this order, every read returns the recorded value. Under snapshot
isolation, `snapshots` says how many of the first transactions each one sees. Histories of more than 100,000 transactions
have no certificate.
"""


def page() -> str:
    """The text with its tables of codes."""
    return TEXT.format(why=_codes(Why), assumed=_codes(Assumed), links=_codes(Link))


def _codes(codes: type[Code]) -> str:
    meanings = dict(re.findall(r'= "(.+)"\n +"""(.+)"""', inspect.getsource(codes)))
    return table(("Code", "Meaning"), ((f"`{code}`", inline(meanings[code])) for code in codes))
