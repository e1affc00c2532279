"""Reports of etcd's robustness tests: what each kind of request means for the verdict."""

import itertools
import json
import random
from pathlib import Path

import pytest
from hypothesis import given

from tests.inputs.read.formats.etcd.robustness import Call, get, put, txn
from tests.inputs.read.fuzz import damaged, survives
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze
from tracekit.errors import TracekitError
from tracekit.inputs.read.formats.etcd.robustness import FORMAT
from tracekit.inputs.whole.one_file import read_trace

LONG = "The quick brown fox jumps over the lazy dog"
ITS_HASH = 0x048FFF90


def delete(deleted: int, revision: int) -> Call:
    return txn({"Type": "delete-operation", "Delete": {"Key": "x"}}, revision, {"Deleted": deleted})


def operations(calls: list[Call], indent: int | None = None) -> list[str]:
    return [
        json.dumps(
            {"ClientId": k, "Input": i, "Call": 10 * k, "Output": o, "Return": 10 * k + 5},
            indent=indent,
        )
        for k, (i, o) in enumerate(calls)
    ]


def watch(*revisions: int) -> str:
    responses = [
        {"Events": [{"Key": "x", "Revision": revision}], "Time": 99} for revision in revisions
    ]
    return json.dumps(
        {"Request": {"Key": "", "Revision": 1, "WithPrefix": True}, "Responses": responses}
    )


REVOKE = {"Type": "leaseRevoke", "LeaseRevoke": {"LeaseID": 2**63 - 1}}, {"Revision": 4}
REFUSED = put("b", 0, 1)[0], {"Txn": {"Failure": True, "Results": None}, "Revision": 2}
AFTER_A_PUT = {
    "stale read": ([put("b", 3), get("a", 2)], 1),
    "stale list": ([put("b", 3), get("a", 2, End="y")], 1),
    "read of an old revision": ([put("b", 3), get("a", 3, Revision=2), get("b", 3)], 0),
    "lost write": ([get(None, 1)], 1),
    "deleted and created": ([delete(1, 3), get(None, 3), delete(0, 3), put("b", 4, expects=0)], 0),
    "read after its deletion": ([delete(1, 3), get("a", 3)], 1),
    "delete finds nothing": ([delete(0, 2)], 1),
    "condition holds": ([put("b", 3, expects=2), get("b", 3)], 0),
    "condition holds twice": ([put("b", 3, expects=2), put("c", 4, expects=2)], 1),
    "refused write is read": ([REFUSED, get("b", 2)], 1),
    "timeout takes effect late": (
        [(put("b", 0)[0], {"Error": "timeout"}), get("a", 2), get("b", 3)],
        0,
    ),
    "hashed value": ([put(LONG, 3), get(ITS_HASH, 3)], 0),
    "revoked": ([put("b", 3, lease=2**63 - 1), REVOKE, get(None, 4)], 0),
    "revoked after an overwrite": (
        [put("b", 3, lease=2**63 - 1), put("c", 4), REVOKE, get(None, 4)],
        1,
    ),
}


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("case", AFTER_A_PUT)
def test_each_kind_of_request_gets_its_verdict(tmp_path: Path, case: str) -> None:
    calls, exit_code = AFTER_A_PUT[case]
    for k, text in enumerate(operations([put("a", 2), *calls], indent=2)):
        (tmp_path / f"client-{k}").mkdir()
        (tmp_path / f"client-{k}/operations.json").write_text(text)
    assert analyze(tmp_path).exit_code == exit_code
    with pytest.raises(TracekitError, match="only one client"):
        read_trace(tmp_path / "client-1/operations.json")


RECORDS = operations([put("a", 2), delete(1, 3), put("b", 4, expects=0), get("b", 4)])


@pytest.mark.parametrize(
    ("lines", "exit_code"),
    [
        (["some other output", *RECORDS, watch(2, 3, 4), watch(2)], 0),
        ([*RECORDS, watch(2, 4)], 1),
        ([*RECORDS[:2], RECORDS[2][:90], RECORDS[3]], 3),
    ],
    ids=["dirt", "a deletion is not reported", "a write is cut off"],
)
def test_operations_in_one_file_get_their_verdict(
    tmp_path: Path, lines: list[str], exit_code: int
) -> None:
    (tmp_path / "all.json").write_text("\n".join(lines))
    assert analyze(tmp_path / "all.json").exit_code == exit_code


@examples(100)
@given(damaged("\n".join([*RECORDS, watch(2, 3), *operations([REVOKE, REFUSED], 2)]).encode()))
def test_fuzzed_input_does_not_crash_the_reader(
    tmp_path_factory: pytest.TempPathFactory, data: bytes
) -> None:
    survives(FORMAT, tmp_path_factory.getbasetemp(), data)


def has_valid_order(requests: list[tuple[bool, int, int, int]]) -> bool:
    """Whether some order respects real time and the revisions, by trying them all.

    requests: whether each is an update, its revision, its start and its end.
    """
    return any(
        all(
            later[3] >= earlier[2] and later[1] >= earlier[1] + later[0]
            for earlier, later in itertools.combinations(order, 2)
        )
        for order in itertools.permutations(requests)
    )


@pytest.mark.sweep(quick=4)
@pytest.mark.parametrize("seed", range(120))
def test_revisions_agree_with_a_search_of_all_orders(tmp_path: Path, seed: int) -> None:
    chance = random.Random(seed)
    requests = []
    records = []
    for client in range(4):
        is_update = chance.random() < 0.5
        revision = client + chance.randint(2, 4)
        start = 10 * client + chance.randrange(10)
        end = start + chance.randrange(1, 20)
        call, output = put("a", revision) if is_update else get(None, revision)
        record = {"ClientId": client, "Input": call, "Call": start, "Output": output, "Return": end}
        requests.append((is_update, revision, start, end))
        records.append(json.dumps(record).replace('"x"', f'"k{client}"'))
    (tmp_path / "all.json").write_text("\n".join(records))
    verdict = analyze(tmp_path / "all.json")["consistency.revisions"].verdict
    assert verdict == ("holds" if has_valid_order(requests) else "violated")


def test_the_updates_of_one_transaction_share_a_revision(tmp_path: Path) -> None:
    call, output = put("a", 2)
    [step] = call["Txn"]["OperationsOnSuccess"]
    call["Txn"]["OperationsOnSuccess"].append(step | {"Put": step["Put"] | {"Key": "y"}})
    output["Txn"]["Results"].append({})
    (tmp_path / "all.json").write_text("\n".join(operations([(call, output), get("a", 2)])))
    assert analyze(tmp_path / "all.json").exit_code == 0


@pytest.mark.parametrize(("second", "culprit"), [(2, "consistency.revisions"), (3, "watch.unique")])
def test_a_watch_is_not_blamed_for_wrong_revisions(
    tmp_path: Path, second: int, culprit: str
) -> None:
    lines = [*operations([put("a", 2), put("b", second)]), watch(2, 2)]
    (tmp_path / "all.json").write_text("\n".join(lines))
    result = analyze(tmp_path / "all.json")
    assert [check.check for check in result.checks if check.violations] == [culprit]
