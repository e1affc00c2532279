"""The pages on the trace format and on each domain's fields and events."""

from collections.abc import Iterator, Mapping

from docs.generate.markdown import inline, table, template
from tracekit.trace.schema import FIELDS, NEMESIS, VERSION, Field
from tracekit.vocabulary import vocabularies
from tracekit.vocabulary.domain import Vocabulary

VOCABULARY = """# Fields and events

These are the fields and event names that each family of checks reads, in addition to the columns of the
[trace format](trace-format.md). [What to log](../guides/what-to-log.md) shows which ones to start with.

A protocol's *life cycle* events say that a process starts (`init`), stops (`crash`, of kind crash), or restarts from
stable storage (`restart`, of kind restart). Its *messages* are recorded where they are sent, and where they are
received. A fault's *end* says that it is over. Messages that only the reference protocols send are left out."""

LIFE_CYCLE = {
    "commit": "init crash restart",
    "consensus": "init crash restart",
    "dht": "init crash restart",
    "generals": "init crash restart",
    "lock": "init crash restart",
    "paxos": "crash restart",
    "pbft": "init crash restart",
    "raft": "crash restart",
    "smr": "crash",
}
MESSAGES = {
    "commit": "vote pre_commit_ack state_response",
    "lock": "release_request release_message",
    "paxos": "promise chosen heartbeat",
    "pbft": "request pre_prepare reply checkpoint view_change new_view send_state",
    "raft": (
        "request_vote_response pre_vote_response append_entries_response "
        "install_snapshot_response timeout_now client_request client_response"
    ),
    "smr": "client_request client_response",
}
ENDS = {
    "fault": (
        "disconnect-end slow-end pause-end kill-end delay-end send-omission-end receive-omission-end"
    )
}
NAMED_ONLY = {"Life cycle": LIFE_CYCLE, "Messages": MESSAGES, "Ends": ENDS}
"""The events that mean no more than their names and the introduction say."""
LEFT_OUT = {
    "commit": "request ack decision_request state_request outcome message_recovering",
    "consensus": "coordinate report propose tell message_round message_value",
    "dht": "find links notify keep compare fetch dropped answer order",
    "lock": (
        "write written extend_request answer acknowledge prepare promise store stored "
        "message_version"
    ),
    "paxos": "answer catch_up missed",
    "pbft": "status",
    "raft": "admin_request admin_response",
}
"""The messages that no check reads by name, and their fields."""
EXPLAINED_ELSEWHERE = {
    "server": "These mean the same as the [verbs for outages](progress.md#mark-your-servers-lines)"
}


def format_page() -> str:
    """The columns and the metadata of a trace."""
    return template("trace-format").format(
        version=VERSION, nemesis=NEMESIS, columns=_fields(FIELDS)
    )


def vocabulary_page() -> str:
    """A section for each domain."""
    parts = [VOCABULARY]
    for entry in vocabularies().values():
        parts += [f"## {entry.domain}", f"{entry.summary}."]
        left_out = _full_names(entry, LEFT_OUT)
        if fields := tuple(field for field in entry.fields if field.name not in left_out):
            parts.append(_fields(fields))
        parts += _events(entry)
    return "\n\n".join(parts)


def _full_names(entry: Vocabulary, groups: Mapping[str, str]) -> list[str]:
    return [f"{entry.domain}.{name}" for name in groups.get(entry.domain, "").split()]


def _events(entry: Vocabulary) -> Iterator[str]:
    """A table of the events that need explaining, and the names of the others."""
    left_out = _full_names(entry, LEFT_OUT)
    meanings = {name: text for name, text in entry.events.items() if name not in left_out}
    lists = {title: _full_names(entry, groups) for title, groups in NAMED_ONLY.items()}
    if entry.domain in EXPLAINED_ELSEWHERE:
        lists[EXPLAINED_ELSEWHERE[entry.domain]] = list(meanings)
    for names in lists.values():
        for name in names:
            del meanings[name]

    if meanings:
        rows = ((f"`{name}`", inline(text)) for name, text in meanings.items())
        yield table(("Event", "Meaning"), rows)
    for title, names in lists.items():
        if names:
            yield f"{title}: {', '.join(f'`{name}`' for name in names)}."


def _fields(fields: tuple[Field, ...]) -> str:
    def meaning(field: Field) -> str:
        required = " Required." if field.required else ""
        is_unit_in_name = field.name.endswith(f"_{field.unit}")
        unit = f" Unit: {field.unit}." if field.unit and not is_unit_in_name else ""
        return inline(f"{field.meaning}{required}{unit}")

    return table(
        ("Column", "Type", "Meaning"),
        ((f"`{field.name}`", inline(field.type), meaning(field)) for field in fields),
    )
