"""The bank of `printed_bank` as rows."""

import re
from collections import Counter

from tests.laws.printed_bank import BUGS, LINES, Bank
from tests.laws.proofs.views import Proof, Recorder, Subject, View, select

COLUMNS = {
    "process": "node",
    "peer": "other",
    "value": "amount",
    "message": "ref",
    "snapshot": "audit",
}
PATTERNS = {
    event: re.sub(r"{(\w+)}", lambda name: rf"(?P<{COLUMNS[name[1]]}>\w+)", line.split(" =>")[0])
    for event, line in LINES.items()
}
TOTAL = 300


def simulate(seed, bug, restarts):
    """The algorithm tolerates no restarts, so there are none."""
    recorder = Recorder()
    for line in Bank(seed, bug=bug).lines:
        event = line.split()[1]
        cells = re.fullmatch(PATTERNS[event], line).groupdict()
        row = {name: int(cell) if cell.isdigit() else cell for name, cell in cells.items()}
        if event == "notes":  # It is about the receipt just before it.
            row["ref"] = recorder.rows[-1]["ref"]
        recorder.log(event=event, total=TOTAL, **row)
    return recorder.rows


def judge(rows):
    for snapshot in sorted({row["audit"] for row in select(rows, "saves")}):
        own = [row for row in rows if row.get("audit") == snapshot]
        states = select(own, "saves")
        notes = select(own, "notes")
        if "total" in states[0]:
            held = sum(row["amount"] for row in states + notes)
            if held != TOTAL:
                yield Proof("a wrong total", needs_all_rows=held < TOTAL)

        ends = {row["node"]: rows.index(row) for row in states}
        cut = [row for position, row in enumerate(rows) if position < ends[row["node"]]]
        if select(rows, "pays"):
            yield from _judge_messages(cut, notes if select(rows, "notes") else None)


def _judge_messages(cut, notes):
    sent = select(cut, "pays")
    received = select(cut, "gets")
    if all("ref" in row for row in sent + received):
        sent_ids = {row["ref"] for row in sent}
        received_ids = {row["ref"] for row in received}
        if received_ids - sent_ids:
            yield Proof("a receipt without its send")
        if notes is not None and all("ref" in row for row in notes):
            listed = {row["ref"] for row in notes}
            if listed - (sent_ids - received_ids):
                yield Proof("a recorded message was not in flight")
            if sent_ids - received_ids - listed:
                yield Proof("a message in flight is not recorded", needs_all_rows=True)

    if notes is not None and all("amount" in row for row in sent + received + notes):
        unrecorded = Counter()
        for row in sent:
            unrecorded[row["other"]] += row["amount"]
        for row in received + notes:
            unrecorded[row["node"]] -= row["amount"]
        if any(unrecorded.values()):
            yield Proof("the recorded amount was not in flight", needs_all_rows=True)


def messages(fields):
    return {"pays": f"send peer={{other}} {fields}", "gets": f"receive peer={{other}} {fields}"}


STATES = {"saves": "record snapshot={audit}"}
BALANCES = {"saves": "record snapshot={audit} value={amount} total={total}"}
MARKERS = {
    "marks": "send-marker snapshot={audit} peer={other}",
    "sees": "receive-marker snapshot={audit} peer={other}",
}
IDS = messages("message={ref}")
AMOUNTS = messages("value={amount}")
TRANSFERS = messages("message={ref} value={amount}")
LISTS = {"notes": "in-flight snapshot={audit} peer={other} message={ref}"}
SUMS = {"notes": "in-flight snapshot={audit} peer={other} value={amount}"}
POOLED_LISTS = {"notes": "in-flight snapshot={audit} message={ref}"}
COMPLETE = {"complete": True}

SNAPSHOTS = Subject(
    simulate,
    judge,
    BUGS,
    {
        "cut": View(STATES | IDS),
        "totals": View(BALANCES | SUMS),
        "lists": View(STATES | IDS | LISTS),
        "complete-lists": View(STATES | IDS | LISTS, COMPLETE),
        "pooled-lists": View(STATES | IDS | POOLED_LISTS | MARKERS),
        "amounts": View(STATES | AMOUNTS | SUMS),
        "all": View(BALANCES | TRANSFERS | SUMS | MARKERS, COMPLETE),
    },
)
