"""Questions a table's draft by the names of the columns that it uses, and of those that it leaves."""

import re
from collections.abc import Iterator, Sequence

from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.drafts.guesses import has_word, is_named, name_clock
from tracekit.inputs.read.drafts.log_columns import LogColumns, OpenQuestion
from tracekit.inputs.read.drafts.omissions.evidence import unused_columns
from tracekit.inputs.read.drafts.parts import Part
from tracekit.inputs.read.drafts.subjects.meanings import LIST
from tracekit.inputs.read.mappings.events.column_reader import VALUE_TARGETS

STATES = {
    "raft.entry_terms": ("log entries", "@raft.log"),
    "snapshot.messages": ("channel states", "@channel @in_flight inflight"),
    "replica.value": ("the states of replicas", "state"),
}
"""By field, what it holds, and the words in the name of a column that has it."""
OWN_ROLES = {
    "process": ("process", "client"),
    "lamport": ("lamport",),
    "vclock": ("vclock",),
    **dict.fromkeys(VALUE_TARGETS, ("argument", "answer", "new", "member")),
}
OTHER_ROLES = {
    "peer": "the other process",
    "to": "a recipient",
    "message": "a message",
    "op": "a request",
    "from": "a sender",
    "raft.term": "a term",
}


def question_columns(log: LogColumns, parts: Sequence[Part]) -> Iterator[OpenQuestion]:
    """Yields the questions of the gate's first and third rule, and those about corrections."""
    unused = unused_columns(log, parts)
    targets = {target for part in parts for target in part.columns}
    for path in unused:
        if path in log.table.corrected:
            question = f"The guess cannot use the column that you gave as `{path}`."
            yield from (OpenQuestion(sort, "kind", question) for sort in ("unsure", "unread"))
        elif len(log.table.column(path).distinct) > 1:
            yield from _question_unused(log, path, unused, targets)
        yield from _question_flag(log, path, parts)
    for part in parts:
        yield from _question_roles(part)


def _question_unused(
    log: LogColumns, path: str, unused: Sequence[str], targets: set[str]
) -> Iterator[OpenQuestion]:
    cells = log.examples(path)
    clock = name_clock(path, cells)
    # A store's clock may be a version, which no check of clocks fits.
    is_store = not targets.isdisjoint(("f", "replica.value", "replica.digest"))
    if clock and clock not in targets and not is_store:
        yield OpenQuestion("unread", clock, f"`{path}` is named like a clock, but is not checked.")

    # An object is a column for each of its members, and none of them may be read.
    parent = path.rpartition(".")[0]
    is_object = parent and all(one in unused for one in log.paths if one.startswith(f"{parent}."))
    are_collections = all(cell.startswith("{") or re.fullmatch(LIST, cell) for cell in cells)
    if not are_collections and not is_object:
        return
    name = path if are_collections else parent
    for field, (what, spec) in STATES.items():
        if field not in targets and has_word(name, spec):
            yield OpenQuestion("unread", field, f"`{name}` seems to have {what}, but is not read.")


def _question_flag(log: LogColumns, path: str, parts: Sequence[Part]) -> Iterator[OpenQuestion]:
    """A compare-and-set may fail without an error, and its response is then true or false.

    A flag that is always true counts too, because the saved mapping will meet a run where it is not.
    """
    has_cas = any(part.columns["f"].among(["cas"]).any() for part in parts if "f" in part.columns)
    cells = {cell.lower() for cell in log.words(path)} if has_cas else set()
    if cells and cells <= {"true", "false"}:
        question = f"Does `{path}` say whether a cas succeeded? If so, map it as the outcome."
        yield from (OpenQuestion(sort, "kind", question) for sort in ("unsure", "unread"))


def _question_roles(part: Part) -> Iterator[OpenQuestion]:
    """A name need not fit its role, since `agent` and `lc` are right. It must not fit another."""
    for source in part.mapping.sources if part.mapping else ():
        # A table with both ends of each message takes the process from either, by the kind of row.
        has_two_ends = source.target == "process" and len(set(part.paths("process"))) > 1
        if source.target not in OWN_ROLES or has_two_ends:
            continue
        for path in source.columns:
            other = next((name for role, name in OTHER_ROLES.items() if is_named(path, role)), None)
            if source.target == "process":
                is_fine = _may_be_process(part, path)
            else:
                is_fine = is_named(path, *OWN_ROLES[source.target])
            if other and not is_fine:
                field = "value" if source.target in VALUE_TARGETS else source.target
                question = (
                    f"`{path}` is named like {other}, but was taken for the {field}. "
                    f"Name the right column with --line '* => {field}={{COLUMN}}'."
                )
                yield OpenQuestion("unsure", source.target, question)


def _may_be_process(part: Part, path: str) -> bool:
    """Whether a name only seems to be for another role, as `zone_id` does, or a lone `peer`."""
    if not has_word(path, "@peer dst dest destination receiver recipient term"):
        return not has_word(path, "msg message request req rpc")
    log = part.log
    kinds = part.columns.get("kind", Values.absent(0))
    has_messages = kinds.among(("send", "receive")).any()
    names = set(log.words(path))
    has_rival = any(not names.isdisjoint(log.words(one)) for one in log.paths if one != path)
    return not has_messages and not has_rival
