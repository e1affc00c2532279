"""Templates and lines for small logs of Raft and of atomic commit."""

COMMIT = [
    "{process} votes yes on {txn} => prepared",
    "{process} votes no on {txn} => refused?",
    "{process} commits {txn} => committed",
    "{process} aborts {txn} => aborted?",
]
LINES = [
    "{process} stands in term {term} => candidate?",
    "{process} leads term {term} => leader?",
    "{process} follows in term {term} => follower?",
    "{process} takes entry {index} => propose?",
    "{process} commits {index} => commit?",
    "test stops {process} => crash?",
    "=== RUN => new-run?",
]
HEARTBEAT = ["n1 sends a heartbeat", "n2 gets a heartbeat"]


def agree(index, servers=("n1", "n2", "n3")):
    return [f"n1 takes entry {index}", *(f"{name} commits {index}" for name in servers)]


START = ["n1 stands in term 1", "n1 leads term 1", *agree(1), *agree(2), *agree(3)]
WITHOUT_N3 = [*START, *agree(4, ("n1", "n2"))]
NO_COMMIT = [*START, "n1 takes entry 4"]


def quoted(result):
    return [quote.text for quote in result.stall.quotes]
