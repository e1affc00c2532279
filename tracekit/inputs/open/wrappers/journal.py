"""Reads the entries that journalctl prints, and works out whose messages journald has dropped."""

import re
from collections.abc import Iterator

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64
from tracekit.inputs.open.text import valid_utf8
from tracekit.inputs.open.wrappers.lines import (
    Fields,
    concatenate,
    json_fields,
    matches,
    prefix_fields,
)
from tracekit.inputs.open.wrappers.losses import BLOB, SUPPRESSED, Loss
from tracekit.inputs.open.wrappers.prefixes import JOURNAL_VERBOSE
from tracekit.trace.columns import numbers_of
from tracekit.trace.trace import DROPPED

DAMAGED_ENTRY = "the entry cannot be read"
NAMES = (
    "MESSAGE", "__REALTIME_TIMESTAMP", "_HOSTNAME", "_PID", "CONTAINER_NAME", "SYSLOG_IDENTIFIER", "_COMM",
    "_SYSTEMD_UNIT", "PRIORITY", "_STREAM_ID", "_LINE_BREAK", "CONTAINER_PARTIAL_MESSAGE", "CONTAINER_PARTIAL_ID",
    "CONTAINER_PARTIAL_ORDINAL", "CONTAINER_PARTIAL_LAST",
)  # fmt: skip
"""The fields of an entry that are read."""
BINARY_FIELD = re.compile(rb"\n(?P<name>[A-Z0-9_]++)\n(?P<size>.{4}\0{4})", re.DOTALL)
"""Matches the start of an exported field that is not plain text: its name, and its size in 64 bits,
little-endian."""
FIELD = r"^(?:    )?(?P<name>[A-Z0-9_]+)="
MESSAGE_INDENT = " " * len("    MESSAGE=")

# Entries


def read_json(texts: pa.Array) -> Fields:
    """Reads ``-o json``. A line that is not an entry stays as it is."""
    entries = json_fields(texts, NAMES)
    messages = _decode_byte_lists(entries["MESSAGE"], matches(texts, r'"MESSAGE" ?: ?\[\s*\d'))
    if messages.null_count:  # Without --all, a field of 4 KiB or more is printed as null.
        messages = pc.if_else(
            matches(texts, r'"MESSAGE" ?: ?null'), messages, pc.coalesce(messages, texts)
        )
    return _describe_entries(entries | {"MESSAGE": messages})


def _decode_byte_lists(texts: pa.Array, are_lists: Bool) -> pa.Array:
    """A message with control characters is written as the list of its bytes."""
    are_lists = are_lists & numbers_of(texts.is_valid())
    lists = texts.filter(are_lists).to_pylist()
    messages = (
        bytes(int(number) % 256 for number in re.findall(r"\d{1,3}", text)) for text in lists
    )
    return pc.replace_with_mask(texts, are_lists, pa.array(map(valid_utf8, messages), texts.type))


def spell_out_binary_fields(data: bytes) -> bytes:
    """Rewrites each binary field of ``-o export`` as one text field for each of its lines.

    Line numbers stay the same.

    Only its size says where such a field ends, so this must come before anything else that reads
    the bytes.
    """
    parts = []
    copied = searched = 0
    while field := BINARY_FIELD.search(data, searched):
        searched = field.end()
        end = field.end() + int.from_bytes(field["size"], "little")
        if data[end : end + 1] != b"\n":  # It is cut off or corrupt, which `read_fields` reports.
            continue
        start_of_line = b"\n" + field["name"] + b"="
        filler = b"\n_=" * (1 + field["size"].count(b"\n"))
        value = data[field.end() : end].replace(b"\n", start_of_line)
        parts += [data[copied : field.start()], filler, start_of_line, value]
        copied = searched = end
    return b"".join([*parts, data[copied:]])


def read_fields(numbers: Int64, texts: pa.Array) -> tuple[Int64, Fields, list[Loss]]:
    """Reads ``-o export`` or ``-o verbose``, which have a line for each field.

    Returns the rows that hold messages, the fields of their entries, and the lines that belong to
    no field.
    """
    heading_times = prefix_fields(JOURNAL_VERBOSE.start, texts)["time"]
    is_heading = numbers_of(heading_times.is_valid())
    fields = prefix_fields(FIELD, texts)
    names = fields["name"]
    values = fields["text"]
    is_understood = numbers_of(names.is_valid()) | is_heading | matches(texts, r"^-- .* --$|^\s*$")
    if is_heading.any():
        starts_entry = is_heading
        is_continued = matches(texts, "^ {5}")
        is_understood |= is_continued
        names = pc.if_else(is_continued, pc.fill_null_forward(names), names)
        values = pc.if_else(
            is_continued, pc.replace_substring_regex(texts, f"^{MESSAGE_INDENT}", ""), values
        )
    else:
        follows_blank_line = np.diff(numbers, prepend=0) > 1
        starts_entry = follows_blank_line | matches(texts, "^__CURSOR=")

    entry = np.cumsum(starts_entry)
    name_codes = numbers_of(pc.index_in(names, pa.array(NAMES, names.type)).fill_null(-1))
    messages = np.flatnonzero(name_codes == NAMES.index("MESSAGE"))

    def of_each_message(column: pa.Array, is_chosen: Bool) -> pa.Array:
        row_of_entry = np.full(entry[-1] + 1, -1)
        row_of_entry[entry[is_chosen]] = np.flatnonzero(is_chosen)
        rows = row_of_entry[entry[messages]]
        return column.take(pa.array(rows, mask=rows < 0))

    entries = {name: of_each_message(values, name_codes == code) for code, name in enumerate(NAMES)}
    described = _describe_entries(entries | {"MESSAGE": values.take(messages)})
    described["time"] = pc.coalesce(described["time"], of_each_message(heading_times, is_heading))
    strays = zip(
        numbers[~is_understood].tolist(), texts.filter(~is_understood).to_pylist(), strict=True
    )
    return messages, described, [Loss(line, 1, DAMAGED_ENTRY, text) for line, text in strays]


def _describe_entries(entries: Fields) -> Fields:
    """Translates journald's fields.

    It cuts the lines of a service at 48 KiB, and Docker cuts them at 16 KiB.
    """
    cut_by_journald = matches(entries["_LINE_BREAK"], "^line-max$")
    cut_by_docker = matches(entries["CONTAINER_PARTIAL_MESSAGE"], "^true$")
    is_last_part = matches(entries["CONTAINER_PARTIAL_LAST"], "^true$")
    continues = (cut_by_journald | cut_by_docker) & ~is_last_part
    return {
        "text": entries["MESSAGE"],
        "time": format_microseconds(entries["__REALTIME_TIMESTAMP"]),
        "host": entries["_HOSTNAME"],
        "pid": entries["_PID"],
        "program": pc.coalesce(
            entries["CONTAINER_NAME"], entries["SYSLOG_IDENTIFIER"], entries["_COMM"]
        ),
        "unit": entries["_SYSTEMD_UNIT"],
        "partial": pa.array(continues, mask=~continues),
        # Without an id, only the priority tells a container's stdout from its stderr.
        "stream": pc.coalesce(
            entries["CONTAINER_PARTIAL_ID"], entries["_STREAM_ID"], entries["PRIORITY"]
        ),
        "ordinal": entries["CONTAINER_PARTIAL_ORDINAL"],
    }


def format_microseconds(texts: pa.Array) -> pa.Array:
    """Writes microseconds since 1970 in ISO 8601."""
    times = (
        pc.if_else(matches(texts, r"^\d{1,17}$"), texts, None)
        .cast(pa.int64())
        .cast(pa.timestamp("us"))
    )
    return concatenate(pc.replace_substring(times.cast(pa.large_string()), " ", "T"), "Z")


# Losses


def without_blobs(texts: pa.Array) -> pa.Array:
    """Makes the messages null in whose place journalctl has printed their size."""
    is_blob = matches(texts, f"^{BLOB}$")
    return pc.if_else(is_blob, None, texts) if is_blob.any() else texts


def find_notices(fields: Fields) -> Bool:
    """Returns which lines are journald's own notices that it has dropped messages."""
    is_notice = matches(fields["text"], rf"^{SUPPRESSED}\s*$")
    if not is_notice.any():
        return is_notice
    return is_notice & matches(fields["program"].fill_null("journal"), "journal")


def locate_drops(fields: Fields, numbers: Int64, is_notice: Bool) -> Iterator[tuple[Loss, Int64]]:
    """Yields the loss of each notice, with the lines of each writer that may have suffered it.

    The lines are given by the first and the last one.

    A notice comes only when its unit may write again. The loss began right after that unit's
    previous line.
    """
    rows = np.flatnonzero(~is_notice)
    if not len(rows):
        return
    hosts = fields["host"].fill_null("")
    units = fields.get("unit", pa.nulls(len(hosts), hosts.type)).fill_null("")
    programs = fields["program"].fill_null("")
    named = rows[matches(programs, ".")[rows]]
    if len(named):
        rows = named

    columns = {"host": hosts, "unit": units, "program": programs, "row": np.arange(len(hosts))}
    groups = pa.table(columns).take(rows).group_by(["host", "unit", "program"], use_threads=False)
    writers = groups.aggregate([("row", "list")])
    rows_of_writer = [numbers_of(own.values) for own in writers["row_list"]]
    identities = writers.select(["host", "unit", "program"]).to_pylist()

    for row in np.flatnonzero(is_notice).tolist():
        notice = re.match(SUPPRESSED, fields["text"][row].as_py(), re.ASCII)
        if notice is None:
            continue
        suspects = _find_writers(identities, hosts[row].as_py(), notice["unit"])
        affected = [rows_of_writer[writer] for writer in suspects]
        previous_rows = [own[np.searchsorted(own, row) - 1] for own in affected if own[0] < row]
        start = min(previous_rows, default=-1) + 1
        loss = Loss(int(numbers[start]), int(notice["count"]), DROPPED, notice[0])

        first_rows = [own[0] for own in affected]
        last_rows = [own[-1] for own in affected]
        yield loss, numbers[first_rows + last_rows]


def _find_writers(writers: list[dict[str, str]], host: str, unit: str) -> list[int]:
    """Returns the writers that may belong to a unit.

    The short styles show only programs, which may have any name.
    """
    unit = unit.rpartition("/")[2]
    on_host = {
        k: writer for k, writer in enumerate(writers) if not host or writer["host"] in (host, "")
    }
    if not unit.endswith((".service", ".scope")):
        return list(on_host)
    members = [k for k, writer in on_host.items() if writer["unit"] == unit]
    unknown = [k for k, writer in on_host.items() if not writer["unit"]]
    namesakes = [k for k in unknown if writers[k]["program"] in (unit, unit.rpartition(".")[0])]
    return members + namesakes or unknown
