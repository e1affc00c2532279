"""Reports of etcd's robustness tests.

The files are ``client-N/operations.json`` (Porcupine operations) and ``client-N/watch.json``.

The layout is that of ``tests/robustness/report`` in etcd-io/etcd. A request becomes one operation
for each key that it reads or writes. That only drops constraints: if one key is not linearizable,
neither is the whole store.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
lazy import msgspec

from tracekit.base import shell
from tracekit.base.nesting import parse_json
from tracekit.errors import TracekitError
from tracekit.inputs.open.text import first_line, read_text
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.parse.json.fields import MALFORMED, natural, typed
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.inputs.read.tables.dialect import BROKEN_JSON
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.provenance.accounts import Account
from tracekit.trace.provenance.marks import ONE_REVISION
from tracekit.trace.run import Run
from tracekit.trace.trace import NOT_AN_EVENT, SetAsides, Trace

Row = dict[str, Any]

NAME = "etcd-robustness"
EXAMPLE = (
    '{"ClientId":1,"Input":{"Type":"range","Range":{"Start":"x"}},"Call":10,'
    '"Output":{"Range":{"KVs":[]},"Revision":1},"Return":20}'
)
SIGNATURE = (
    rb'"ClientId": ?\d+,\s*"Input": ?\{\s*"Type": ?"(?:range|txn|lease[GR]\w+|defragment|compact)"'
    rb'|"Request": ?\{\s*"Key":[^{}]{0,2000}\},\s*"Responses":'
)
TYPES = {"put-operation": "put", "delete-operation": "delete", None: None}
HASHED_FROM = 20
"""The recorder replaces values of at least this many bytes by their hash, except in the requests of
transactions."""
INFERRED = (
    "requests are checked key by key, so the atomicity of transactions and ranges, "
    "and reads of old revisions, are not checked"
)


class Access(NamedTuple):
    """What a request does to one key.

    value: None if the key is absent.
    expects: the required revision of the key's last change. 0 requires the key to be absent, and
        None accepts any.
    """

    f: str
    key: str
    value: str | None
    expects: int | None = None
    lease: int = 0


class Request(NamedTuple):
    """One Porcupine operation.

    `origin` has its client, file and line, and `end` is None if it got no response.
    """

    origin: Row
    start: int
    end: int | None
    revision: int | None
    accesses: list[Access]
    revokes: int


def can_read(path: Path, head: bytes) -> bool:
    """Whether an etcd operation or a watch starts within the first bytes."""
    return re.search(SIGNATURE, head[: 1 << 16]) is not None


def _files(folder: Path) -> list[Path]:
    names = ("operations.json", "operations.json.gz", "watch.json", "watch.json.gz")
    return sorted(file for name in names for file in folder.glob(f"client-*/{name}"))


def read(path: Path) -> list[Trace]:
    """Reads the run in a report's folder, or in one file with the records of all clients.

    O(n log n).

    Raises
    ------
    TracekitError: TK201 if there is no record, TK236 if the file holds only one client of a report.
    """
    # A test starts with an empty store, but a single file may be only a part of it.
    model = "cas-register:initial=nil" if path.is_dir() else "cas-register"
    builder = TraceBuilder(run=Run().inferring(model).with_mark(ONE_REVISION, True))
    requests: list[Request] = []
    texts = {file: read_text(file) for file in (_files(path) if path.is_dir() else [path])}

    # Old reports lack the flag, and new ones leave it out where it is false.
    flags_creation = any(b'"IsCreate"' in data for data in texts.values())
    with collector_paused():
        settled = [
            _read_file(file, data, path.is_dir(), flags_creation, requests, builder)
            for file, data in texts.items()
        ]
        for row in _history(requests):
            builder.add(row)

    if not requests and not len(builder):
        found = "no usable record" if path.is_dir() else first_line(read_text(path))
        raise wrong_format(path, NAME, found, f"records such as  {EXAMPLE}")
    if requests and path.is_file() and path.absolute().parent.name.startswith("client-"):
        raise TracekitError(
            "TK236",
            "this file holds only one client of a robustness report",
            at=str(path),
            found="operations that may read what other clients wrote",
            help=(
                "name the report's folder: "
                f"{shell.command('analyze', path.absolute().parent.parent)}"
            ),
        )
    if all(access.f == "write" for request in requests for access in request.accesses):
        # only watches saw the writes
        builder.run = replace(builder.run, undecidable=("consistency.linearizable",))
    inferred = (INFERRED,) if requests else ()
    set_aside = sum((skipped for _, skipped in settled), SetAsides())
    trace = builder.build(at=str(path), path=str(path), set_aside=set_aside, inferred=inferred)
    if path.is_dir():  # a report has all clients of its test
        whole = {name: {"start": True, "end": True} for name in trace.processes}
        trace = replace(trace, run=replace(trace.run, coverage=whole))
    return [replace(trace, accounts=tuple(account for account, _ in settled))]


def _read_file(
    file: Path,
    data: bytes,
    in_folder: bool,
    flags_creation: bool,
    requests: list[Request],
    builder: TraceBuilder,
) -> tuple[Account, SetAsides]:
    """Adds a file's requests to a list, and its watches to the trace."""
    source = f"{file.parent.name}/{file.name}" if in_folder else file.name
    ledger = Ledger(source, NAME, data)
    ranges = []
    watcher = file.parent.name if file.parent.name.startswith("client-") else "watcher"
    seen: set[bytes] = set()
    for line, text in _records(data):
        origin = {"source": source, "line": line}
        try:
            record = parse_json(text)
            if "Request" in record:
                for row in list(_watch(record, flags_creation)):
                    builder.add({"process": watcher, "kind": "internal", **origin, **row})
            elif text.strip() not in seen:
                # a client cannot make one call twice in the same nanosecond
                requests.append(_request(record, origin))
                seen.add(text.strip())
            ranges.append((line, line + text.rstrip().count(b"\n")))
        except MALFORMED:
            if b'":' in text or b"{" in text:
                why = "a record that is cut off or lacks a field"
            else:
                why = NOT_AN_EVENT
            ledger.add(line, why, " ".join(text[:400].decode("utf-8", "replace").split()))
    ledger.use_between(*np.array(ranges, np.int64).reshape(-1, 2).T)
    return ledger.settle(Clues(suspect=BROKEN_JSON))


def _records(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yields each record with its line number.

    Whether on one line or indented, a record starts in the first column.
    """
    line = 1
    for text in re.split(rb"\n(?=[^\s}])", data):
        if text.strip():
            yield line, text
        line += text.count(b"\n") + 1


def _watch(record: Any, flags_creation: bool) -> Iterator[Row]:
    request = record["Request"]
    yield {
        "name": "watch.create",
        "watch.key": typed(request.get("Key", ""), str),
        "watch.prefix": typed(request.get("WithPrefix", False), bool),
        "watch.revision": natural(max(request.get("Revision", 0), 0)),
    }
    for number, response in enumerate(record.get("Responses") or (), 1):
        time = natural(response.get("Time", 0))
        for event in response.get("Events") or ():
            yield {
                "name": "watch.event",
                "time_ns": time,
                "watch.response": number,
                **_change(event, flags_creation),
            }
        if response.get("IsProgressNotify") and not response.get("Error"):
            yield {
                "name": "watch.progress",
                "time_ns": time,
                "watch.revision": natural(response["Revision"]),
            }


def _change(event: Any, flags_creation: bool) -> Row:
    """Returns the fields of a watch event.

    flags_creation: whether a missing ``IsCreate`` means false.
    """
    kind = TYPES[event.get("Type")]
    has_value = kind == "put" and "Value" in event
    before = event.get("PrevValue")
    return {
        "watch.key": typed(event["Key"], str),
        "watch.revision": natural(event["Revision"]),
        "watch.type": kind,
        "watch.value": msgspec.json.encode(_value(event)).decode() if has_value else None,
        "watch.created": typed(event.get("IsCreate", False), bool) if flags_creation else None,
        "watch.previous_revision": natural(before.get("ModRevision", 0)) if before else None,
        "watch.previous_value": msgspec.json.encode(_value(before)).decode() if before else None,
    }


def _request(record: Any, origin: Row) -> Request:
    request = record["Input"]
    output = record["Output"]
    responded = not any(map(output.get, ("Error", "ClientError", "PartialResponse", "Persisted")))
    kind = request["Type"]

    accesses = []
    revoked_lease = 0
    if kind == "txn" and responded:
        accesses = list(_transaction(request["Txn"], output["Txn"]))
    elif kind == "txn":
        accesses = list(_possible_writes(request["Txn"]))
    elif kind == "range":
        # A range with a revision reads an old state, which is not checked.
        if responded and not request["Range"].get("Revision"):
            accesses = list(_reads(request["Range"], output["Range"]))
    elif kind == "leaseRevoke":
        revoked_lease = typed(request["LeaseRevoke"]["LeaseID"], int)
    elif kind not in ("leaseGrant", "defragment", "compact"):
        raise ValueError(kind)

    client = natural(record["ClientId"])
    return Request(
        origin={"process": f"c{client}", **origin},
        start=natural(record["Call"]),
        end=natural(record["Return"]) if responded else None,
        revision=natural(output["Revision"]) if responded and accesses else None,
        accesses=accesses,
        revokes=revoked_lease,
    )


def _transaction(txn: Any, response: Any) -> Iterator[Access]:
    """Yields the accesses of the branch that was taken."""
    failed = response.get("Failure")
    expected = {} if failed else _conditions(txn)
    steps = txn.get("OperationsOnFailure" if failed else "OperationsOnSuccess") or ()
    for step, result in zip(steps, response.get("Results") or (), strict=True):
        if step["Type"] == "range-operation":
            yield from _reads(step["Range"], result)
        elif step["Type"] == "delete-operation" and not result.get("Deleted"):
            yield Access("read", typed(step["Delete"]["Key"], str), None)
        else:
            yield _write(step, expected)


def _possible_writes(txn: Any) -> Iterator[Access]:
    """Yields the writes that a transaction without a response may have made."""
    for branch, expected in (
        ("OperationsOnSuccess", _conditions(txn)),
        ("OperationsOnFailure", {}),
    ):
        yield from (
            _write(step, expected)
            for step in txn.get(branch) or ()
            if step["Type"] != "range-operation"
        )


def _conditions(txn: Any) -> dict[str, int]:
    conditions = txn.get("Conditions") or ()
    return {
        c["Key"]: natural(c.get("ExpectedRevision", 0))
        for c in conditions
        if not c.get("ExpectedVersion")
    }


def _write(step: Any, expected: dict[str, int]) -> Access:
    """Returns a write.

    A condition refers to the state before the transaction, so only a key's first write gets it.
    """
    kind = {"put-operation": "Put", "delete-operation": "Delete"}[step["Type"]]
    key = typed(step[kind]["Key"], str)
    value = _value(step[kind]) if kind == "Put" else None
    return Access(
        "write", key, value, expected.pop(key, None), typed(step[kind].get("LeaseID", 0), int)
    )


def _reads(asked: Any, result: Any) -> Iterator[Access]:
    for pair in result.get("KVs") or ():
        yield Access("read", typed(pair["Key"], str), _value(pair))
    if not result.get("KVs") and not asked.get("End"):
        yield Access("read", typed(asked["Start"], str), None)


def _value(pair: Any) -> str:
    value = pair.get("Value", {})
    text = typed(value.get("Value", ""), str)
    digest = natural(value.get("Hash", 0))
    if len(text.encode()) >= HASHED_FROM:
        digest = 0x811C9DC5  # FNV-1a, 32 bits
        for byte in text.encode():
            digest = (digest ^ byte) * 0x01000193 & 0xFFFFFFFF
    return f"hash {digest}" if digest else text


def _history(requests: list[Request]) -> Iterator[Row]:
    """Yields the invocations and completions of each request."""
    requests = sorted(requests, key=lambda request: request.start)
    writes = [
        (request, access)
        for request in requests
        for access in request.accesses
        if access.f == "write"
    ]
    values: dict[tuple[str, int | None], str | None]
    values = {
        (access.key, request.revision): access.value
        for request, access in writes
        if request.revision
    }
    values |= {(access.key, 0): None for _, access in writes}
    op = 0
    for request in requests:
        completions = []
        for f, key, value, expects, _ in request.accesses:
            cas = (key, expects) in values
            op += 1
            row = {**request.origin, "op": op, "f": "cas" if cas else f, "key": key}
            text = msgspec.json.encode([values[key, expects], value] if cas else value).decode()
            yield {
                **row,
                "kind": "invoke",
                "time_ns": request.start,
                "value": None if f == "read" else text,
            }
            response = {"kind": "ok", "time_ns": request.end, "history.revision": request.revision}
            completions.append({**row, **response, "value": text})
        if request.end is not None:
            yield from completions

    # A revocation deletes a key only if it still has the lease's value, and the response does not
    # say whether it did.
    revocations = {request.revokes: request for request in reversed(requests) if request.revokes}
    for number, (_, access) in enumerate(writes):
        if revocation := revocations.get(access.lease):
            yield {
                **revocation.origin,
                "process": "leases",
                "op": number,
                "kind": "invoke",
                "time_ns": revocation.start,
                "f": "cas",
                "key": access.key,
                "value": msgspec.json.encode([access.value, None]).decode(),
            }


FORMAT = Format(
    name=NAME,
    summary="report of etcd's robustness tests: Porcupine operations and watches",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
    can_read_folder=lambda folder: bool(_files(folder)),
)
