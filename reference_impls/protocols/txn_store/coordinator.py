"""Runs clients' transactions: reads from the shards, buffers writes, and commits in two phases."""

import json
from collections.abc import Generator, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from reference_impls.protocols.txn_store.disk import Disk
from reference_impls.protocols.txn_store.messages import (
    Answer,
    Begin,
    Call,
    Certify,
    Finish,
    Prepare,
    Read,
    Refusal,
    Span,
)
from reference_impls.runtime.effects import CancelTimer, Effect, Reply, Send, SetTimer
from reference_impls.runtime.network import MILLISECOND
from reference_impls.workloads.kv_store import Command
from reference_impls.workloads.store_messages import Response

RETRY = 60 * MILLISECOND
TRIES = 5
"""A transaction aborts after a call was sent this many times without a response. Outcomes are
resent forever."""

Procedure = Generator[dict[str, Call], list[Any], Any]
"""Yields calls by destination node, and is resumed with their results once all have arrived."""


class Decision(NamedTuple):
    """How a transaction ends.

    It is an abort until a commit replaces it, so a crash leaves nothing undecided.
    """

    client: str
    response: Response
    shards: tuple[str, ...]
    commit: int | None = None


@dataclass
class Round:
    """The calls that a procedure waits for."""

    procedure: Procedure
    calls: dict[str, Call]
    results: list[Any] = field(default_factory=list)
    tries: int = 0

    @property
    def decided(self) -> bool:
        """Whether the calls only announce the outcome."""
        return any(isinstance(call, Finish) for call in self.calls.values())


class Coordinator:
    """Coordinates the transactions that clients sent to one node.

    Each timer is named after its transaction.
    """

    def __init__(self, members: Sequence[str], disk: Disk, effects: list[Effect]) -> None:
        self.members = members
        self.oracle = members[0]
        self.disk = disk
        self.effects = effects
        self.decisions: dict[str, Decision] = disk.table("decisions")
        self.rounds: dict[str, Round] = {}

    def recover(self) -> None:
        """Finishes what a crash interrupted."""
        for txn in self.disk.table("unfinished"):
            self._run(txn, self._finish(txn))

    def on_request(self, command: Command) -> None:
        """Runs a transaction once, however often the client asks."""
        txn = f"{command.client}#{command.number}"
        if txn not in self.decisions:
            steps = json.loads(command.value or "[]")
            shards = self._shards(key for _, keys, _ in steps for key in _span(keys).keys)
            self.disk.put(
                "decisions",
                txn,
                Decision(command.client, Response(command.number, None, "fail"), shards),
            )
            self.disk.put("unfinished", txn, True)
            self._run(txn, self._transaction(txn, steps))
        elif txn not in self.rounds or self.rounds[txn].decided:
            self.effects.append(Reply(command.client, self.decisions[txn].response))

    def on_answer(self, sender: str, answer: Answer | Refusal) -> None:
        """Resumes the transaction once all calls of the round have returned.

        It aborts the transaction if one is refused.
        """
        txn = answer.call.txn
        current = self.rounds.get(txn)
        if current is None or current.calls.get(sender) != answer.call:
            return
        if isinstance(answer, Refusal):
            self._run(txn, self._finish(txn))
            return
        del current.calls[sender]
        current.results.append(answer.result)
        if not current.calls:
            self._run(txn, current.procedure, current.results)

    def on_timer(self, txn: str) -> None:
        """Retries the calls, or gives up."""
        if self.rounds[txn].tries < TRIES or self.rounds[txn].decided:
            self._call(txn)
        else:
            self._run(txn, self._finish(txn))

    def _transaction(self, txn: str, steps: list[list[Any]]) -> Procedure:
        start = yield from self._begin(txn)
        reads: list[Span] = []
        writes: dict[int, int] = {}
        for step in steps:
            f, key, value = step
            if f == "w":
                writes[key] = value
                continue
            span = _span(key)
            reads.append(span)
            parts = yield dict.fromkeys(self._shards(span.keys), Read(txn, start, span))
            rows = dict(row for part in parts for row in part) | writes
            step[2] = rows.get(key) if f == "r" else [[k, rows[k]] for k in span.keys if k in rows]

        if writes:
            prepares: dict[str, Any] = {}
            for shard in self._shards(writes):
                own_writes = tuple(row for row in writes.items() if self._shard(row[0]) == shard)
                prepares[shard] = Prepare(txn, start, own_writes)
            yield prepares

        (commit,) = yield {self.oracle: Certify(txn, start, tuple(reads), tuple(writes.items()))}
        decision = self.decisions[txn]
        response = Response(decision.response.number, json.dumps(steps))
        self.disk.put("decisions", txn, decision._replace(response=response, commit=commit))
        yield from self._finish(txn)

    def _begin(self, txn: str) -> Procedure:
        (start,) = yield {self.oracle: Begin(txn)}
        return start

    def _finish(self, txn: str) -> Procedure:
        """Announces the outcome.

        The client need not wait for the shards, whose locks block stale reads.
        """
        decision = self.decisions[txn]
        self.effects.append(Reply(decision.client, decision.response))
        yield dict.fromkeys(decision.shards, Finish(txn, decision.commit))
        self.disk.put("unfinished", txn, None)

    def _run(self, txn: str, procedure: Procedure, results: list[Any] | None = None) -> None:
        """Starts or resumes a procedure, up to its next round."""
        try:
            self.rounds[txn] = Round(
                procedure, next(procedure) if results is None else procedure.send(results)
            )
        except StopIteration:
            del self.rounds[txn]
            self.effects.append(CancelTimer(txn))
        else:
            self._call(txn)

    def _call(self, txn: str) -> None:
        self.rounds[txn].tries += 1
        self.effects += [
            *(Send(node, call) for node, call in self.rounds[txn].calls.items()),
            SetTimer(txn, RETRY),
        ]

    def _shard(self, key: int) -> str:
        return self.members[key % len(self.members)]

    def _shards(self, keys: Iterable[int]) -> tuple[str, ...]:
        return tuple(dict.fromkeys(map(self._shard, keys)))


def _span(key: int | list[int]) -> Span:
    """The keys of a step: a single key, or the range of a scan."""
    return Span(key, key) if isinstance(key, int) else Span(*key)
