"""What clients got during partitions, by definition: one request, one partition, one read at a
time.

Times are `true_time_ns`; clients read and write single keys, no value is written twice, and no
write fails.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from statistics import median
from typing import Any

Row = Mapping[str, Any]


@dataclass(frozen=True)
class Operation:
    """A client's operation with all its client's rows from beginning to end."""

    rows: Sequence[Row]

    @property
    def start(self) -> int:
        return int(self.rows[0]["true_time_ns"])

    @property
    def end(self) -> Row | None:
        return self.rows[-1] if self.rows[-1]["kind"] in ("ok", "fail", "info") else None

    @property
    def answer(self) -> Row | None:
        """The last message before the end."""
        received = [row for row in self.rows if row["kind"] == "receive"] if self.end else []
        return received[-1] if received else None


def operations(rows: Sequence[Row]) -> list[Operation]:
    """Every operation; one that has not ended goes on until its client's next one."""
    found: list[list[Row]] = []
    for client in sorted({row["process"] for row in rows if row["kind"] == "invoke"}):
        for row in (row for row in rows if row["process"] == client):
            if row["kind"] == "invoke":
                found.append([row])
            elif found[-1][-1]["kind"] not in ("ok", "fail", "info"):
                found[-1].append(row)
    return [Operation(part) for part in found]


def partitions(rows: Sequence[Row]) -> Iterator[tuple[int, int, list[list[str]]]]:
    """Beginning, end and groups of each."""
    faults = [row for row in rows if row["kind"] == "fault"]
    last = max(row["true_time_ns"] for row in rows)
    for row, after in zip(faults, [*faults[1:], None], strict=True):
        if row["name"] == "fault.partition":
            end = after["true_time_ns"] if after else last
            yield row["true_time_ns"], end, [group.split() for group in row["fault.groups"]]


def patience(rows: Sequence[Row]) -> int:
    """Ten times what operations usually take outside of partitions, or at all."""
    ended = [o for o in operations(rows) if o.end and o.end["kind"] != "info"]
    calm = [
        o for o in ended if not any(begin <= o.start < end for begin, end, _ in partitions(rows))
    ]
    took = [int(o.end["true_time_ns"]) - o.start for o in calm or ended if o.end]
    return 10 * int(median(took)) if took else 0


def requests(rows: Sequence[Row]) -> list[str]:
    """For every partition, operation and side that was asked for it: whether it was answered, here
    or elsewhere.
    """
    time = {row["message"]: row["true_time_ns"] for row in rows if row["kind"] == "send"}
    arrived: dict[int, int] = {}
    for row in rows:
        if row["kind"] == "receive":
            arrived.setdefault(row["message"], row["true_time_ns"])
    receivers = {row["process"] for row in rows if row["kind"] == "receive"}
    found = []
    for begin, heals, groups in partitions(rows):
        for operation in operations(rows):
            for group in groups:
                asked = [
                    arrived.get(row["message"], row["true_time_ns"])
                    for row in operation.rows
                    if row["kind"] == "send" and row["peer"] in group
                    if row["message"] in arrived or row["peer"] not in receivers
                ]
                asked = [at for at in asked if begin <= at < heals]
                if asked:
                    found.append(_outcome(operation, group, asked[0], heals, time, patience(rows)))
    return found


def _outcome(
    operation: Operation,
    group: Sequence[str],
    asked: int,
    heals: int,
    time: Mapping[int, int],
    patience: int,
) -> str:
    end = operation.end
    answer = operation.answer
    if end is not None and end["kind"] == "info":
        at = end["true_time_ns"]
        waited = min(at, heals) - asked > patience
        return "unanswered" if at <= heals or waited else "waiting"
    if end is None:
        at = heals
    elif answer:
        at = time[answer["message"]]
    else:
        at = end["true_time_ns"]
    here = answer is None or answer["peer"] in group
    if end is not None and here and at <= heals:
        return "unanswered" if end["kind"] == "fail" else "answered"
    if min(at, heals) - asked > patience:
        return "unanswered"
    return "waiting" if at >= heals else "answered"


def stale(rows: Sequence[Row]) -> tuple[int, int]:
    """Reads that missed a write which was done before: those with a partition in between, and the
    others.
    """
    done: dict[int, int] = {}
    for operation in operations(rows):
        if (
            operation.end
            and operation.end["kind"] == "ok"
            and operation.end.get("value") is not None
        ):
            value = operation.end["value"]
            end = int(operation.end["true_time_ns"])
            done[value] = min(done.get(value, end), end)
    writes = {o.rows[0]["value"]: o for o in operations(rows) if o.rows[0]["f"] == "write"}
    counts = [0, 0]
    for read in operations(rows):
        if read.rows[0]["f"] != "read" or not read.end or read.end["kind"] != "ok":
            continue
        value = read.end.get("value")
        missed = [
            done[other]
            for other, write in writes.items()
            if write.rows[0]["key"] == read.rows[0]["key"]
            if other in done
            and done[other] < read.start
            and (value is None or write.start > done[value])
        ]
        if missed:
            between = any(
                begin <= read.start and min(missed) <= end for begin, end, _ in partitions(rows)
            )
            counts[0 if between else 1] += 1
    return counts[0], counts[1]
