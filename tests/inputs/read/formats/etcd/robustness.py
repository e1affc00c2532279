"""Builds the requests and responses of etcd's robustness tests."""

from typing import Any

Call = tuple[dict[str, Any], dict[str, Any]]


def txn(
    step: dict[str, Any], revision: int, result: dict[str, Any], expects: int | None = None
) -> Call:
    conditions = None if expects is None else [{"Key": "x", "ExpectedRevision": expects}]
    request = {"Conditions": conditions, "OperationsOnSuccess": [step], "OperationsOnFailure": None}
    return {"Type": "txn", "Txn": request}, {
        "Txn": {"Results": [result]},
        "Revision": revision,
        "Error": "",
    }


def put(value: str, revision: int, expects: int | None = None, lease: int = 0) -> Call:
    step = {
        "Type": "put-operation",
        "Put": {"Key": "x", "Value": {"Value": value, "Hash": 0}, "LeaseID": lease},
    }
    return txn(step, revision, {}, expects)


def get(value: str | int | None, revision: int, **options: Any) -> Call:
    pairs = value and [
        {"Key": "x", "Value": {"Hash" if isinstance(value, int) else "Value": value}}
    ]
    return {"Type": "range", "Range": {"Start": "x", **options}}, {
        "Range": {"KVs": pairs},
        "Revision": revision,
    }
