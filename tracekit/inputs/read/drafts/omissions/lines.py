"""Finds what a draft leaves out although the log shows it. Such a line or field prevents a pass.

It is a call, an applied entry, a vote or a clock value, or it names a transaction, index, key or
request that the understood lines name too. Servers' lines that only repeat a client's call or its
replication are exempt. Another subject counts too, and so does the rest of a state with several keys.
"""

from collections.abc import Collection, Iterator, Sequence
from itertools import pairwise

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, concat
from tracekit.base.words import clean, shorten
from tracekit.inputs.parse.numbers import without_separators
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.leftovers import mask, mask_names_too, signs_in
from tracekit.inputs.read.accounts.naming import CLOCKS, REPLICATION, any_word, labels_of, naming
from tracekit.inputs.read.drafts.echoes import REQUEST_ID, is_client, request_ids
from tracekit.inputs.read.drafts.guesses import has_word, is_named, listed, words
from tracekit.inputs.read.drafts.log_columns import LogColumns, OpenQuestion
from tracekit.inputs.read.drafts.omissions.evidence import find_unread
from tracekit.inputs.read.drafts.parts import Part
from tracekit.inputs.read.drafts.subjects.labels import DROP, UNDER_WAY
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.trace.columns import matching, numbers_of

MAX_SHAPES = 5000
SIGNS = {"smr.command": "an applied entry", "raft.vote": "a vote", "f": "a call"}
NAMES = {
    "commit.txn": ("a transaction", "commit.decision"),
    "smr.index": ("an index", "smr.command"),
    "key": ("a key", "f"),
}
"""By field, what it names, and the field that a line with that name may have recorded."""
SUBJECT_WORDS = {
    "lock.name": ("locks", "@lock"),
    "commit.decision": ("commits", "@verbs.transaction.abort"),
    "raft.role": ("leaders", "@leads @election"),
    "broadcast.message": ("broadcasts", "@verbs.broadcast.deliver"),
}
"""By field, its subject and the words that show it, whatever the verb beside them."""
MAIN_FIELDS = ("f", "lock.name", "commit.decision", "smr.command", "raft.role")
"""For each subject but clocks, whose absence shows anyway, a field that its checks read."""
_INDEX = rf"""{labels_of("smr.index")}["'\s]*[=:# ]\s*\d"""
_IS_SET = r"""["']? ?[=:] ?[\w"']"""
_COMMAND = r"""(?i)(?:^|[^a-z])(?:command|cmd)["']?[=: ]"""


def _any_word(spec: str) -> str:
    return any_word(" ".join(listed(spec)))


def _with_labels(log: LogColumns, parts: Sequence[Part]) -> pa.Array:
    """Returns the rows' texts.

    A table has its labels in the header, so those of its unused columns are appended.
    """
    texts = log.table.texts.cast(pa.string())
    # Parquet gives each row the columns of all other kinds, and a state may have no vote.
    if parts[0].log.label or (log.is_table and "raft.vote" in parts[0].columns):
        texts = pc.replace_substring_regex(texts, r'"[^"]*": ?null', "")
    if parts[0].mapping is None or parts[0].mapping.layout.kind != "csv":
        return texts
    used = {path for part in parts for path in part.paths()}
    for path in (path for path in log.paths if path not in used):
        cells = pc.binary_join_element_wise(
            f" {' '.join(words(path))}=", log.table.column(path).texts(), ""
        )
        texts = pc.binary_join_element_wise(texts, cells.fill_null(""), "")
    return texts


def _is_no_further_amount(log: LogColumns, path: str, amounts: Collection[str], rows: Bool) -> bool:
    """Whether a column of recorded states repeats their amount, or is one that markers have too."""
    texts = log.table.column(path).texts().filter(rows)
    if any(texts.equals(log.table.column(amount).texts().filter(rows)) for amount in amounts):
        return True
    markers = log.meant(*(word for word in log.words(MEANING) if "marker" in word.split()))
    is_amount = is_named(path, "balance", "amount")
    return not is_amount and bool(markers.any() and log.present(path)[markers].all())


class Omissions:
    """The lines of a log, and what its draft takes from each.

    unmatched: the lines that are not rows, because they have another layout.
    """

    def __init__(self, log: LogColumns, parts: Sequence[Part], unmatched: Sequence[str]) -> None:
        self.log = log
        self.parts = parts
        self.padding = np.zeros(len(unmatched), np.bool_)
        others = pa.array(unmatched, pa.string())
        self.lines = pa.concat_arrays([log.table.texts.cast(pa.string()), others])
        self.texts = pa.concat_arrays([_with_labels(log, parts), others])
        self.left_out = ~self._padded(np.any([part.understood for part in parts], axis=0))

    def doubts(self) -> Iterator[OpenQuestion]:
        """Yields a question for each field that may have been left out."""
        is_asked = np.zeros_like(self.left_out)
        for doubt, rows in find_unread(self.log, self.parts):
            is_asked |= self._padded(rows)
            yield doubt
        for field, suspects, what in self._suspects():
            rows = suspects & ~is_asked
            if rows.any():
                example = shorten(" ".join(self.lines[int(rows.argmax())].as_py().split()), 160)
                evidence = clean(f"the guess leaves out {what}: `{example}`")
                yield OpenQuestion("unread", field, [{"if": "that matters", "because": evidence}])

    def _suspects(self) -> Iterator[tuple[str, Bool, str]]:
        """Yields a field that may be missing, the lines that may have it, and what those are."""
        without_clock = ~self._has(*CLOCKS) & ~self._meant("report", "summary")
        # Beside a table's subject, gaps in clocks block no pass.
        needs_clocks = not self.log.is_table or self.parts[0].subject.is_messages
        for field, expression in self.parts[0].log.clock_labels.items() if needs_clocks else ():
            # If the draft maps this clock, an understood line without it shows another's, such as a
            # message's.
            rows = without_clock & self.left_out if field in self._targets() else without_clock
            yield field, self._matching(rows, expression), "a clock value"

        for field in self._targets() & CLOCKS.keys() if needs_clocks else ():
            yield field, self._unread_receipts(), "what may be the receipt of a message"
        for part in self.parts:
            yield from self._spare_names(part)
            yield from self._rest_of_states(part)
            yield from self._torn_lines(part)
            yield "smr.command", self._longer_commands(part), "a part of a command"
        yield "f", self._with_several_keys(), "all keys of a line but the first"
        yield from self._other_subjects()
        requests = set(request_ids(self.texts.filter(self._has("f"))).labels)
        repeats = self._repeats(requests)
        suspects = self.left_out & ~repeats

        # A line that was understood as a role or a term may go on to say more.
        of_servers = self._has("raft.term", "raft.role") & ~self._has("smr.command") & ~repeats
        for field, rows in self._signs(suspects | of_servers):
            yield (
                field,
                rows if field == "raft.vote" else rows & suspects,
                f"what looks like {SIGNS[field]}",
            )

        entries = self._matching(self._matching(suspects | of_servers, _INDEX), _COMMAND)
        entries &= ~self._has("raft.log_from") & ~(
            self._meant("commit") & bool(self.parts[0].log.label)
        )
        yield (
            "smr.command",
            entries & ~self._matching(entries, _any_word("@talk")),
            "a command with its index",
        )
        yield "commit.decision", self._failed_steps(), "a line that names a transaction of the run"
        for target, (what, field) in NAMES.items():
            rows = self._naming(suspects, self._labels(target), target)
            yield field, rows, f"a line that names {what} of the run"
        yield "f", self._naming(suspects, requests, "op"), "a line that names a request of the run"

    def _other_subjects(self) -> Iterator[tuple[str, Bool, str]]:
        """Finds the subjects that the log speaks of, and that no part reads.

        A line's clock does not account for its words. Beside a protocol, a subject's word may be
        chatter, so several processes must seem to take or give up a lock.
        """
        topics = {part.subject.topic for part in self.parts}
        has_only_clocks = all(part.subject.is_messages for part in self.parts)
        kinds = self.parts[0].columns.get("kind", Values.absent(len(self.log.table)))
        is_local = self._padded(kinds.among(["internal"]))
        for field, (topic, spec) in SUBJECT_WORDS.items():
            if topic in topics or field in self._targets():
                continue
            if has_only_clocks:
                rows = self._saying(self.left_out | is_local, spec)
                yield field, rows, f"what a line says about {topic}"
            elif field == "lock.name":
                rows = self._saying(self.left_out, spec)
                [(_, has_sign)] = self._signs(rows, [field])
                rows = has_sign | self._saying(rows, "@starts")
                rows &= ~self._saying(rows, "@hedges @leadership")
                if len(self._writers().only(rows).labels) > 1:
                    yield field, rows, f"what a line says about {topic}"

    def _saying(self, rows: Bool, spec: str) -> Bool:
        """Returns the lines whose text has one of some words. A level or a name does not count."""
        saying = self.log.present(None)
        if not rows.any():
            return rows
        writers = {path for part in self.parts for path in part.paths("process")}
        for path in self.log.paths:
            column = self.log.table.column(path)
            if column.is_text and path not in writers and not is_named(path, "level"):
                shapes = mask_names_too(column.texts().fill_null("").filter(rows[: len(saying)]))
                chosen = [shape for shape in shapes.labels[:MAX_SHAPES] if has_word(shape, spec)]
                saying = saying | shapes.spread(rows[: len(saying)]).among(chosen)
        return self._padded(saying)

    def _with_several_keys(self) -> Bool:
        """Returns the calls that give values for two keys, as ``read x=1 y=2`` does."""
        names = (key for key in self._labels("key") if key.isidentifier())
        keys = sorted(key for key in names if len(key) == 1 or key not in listed("@columns"))
        if not 1 < len(keys) <= MAX_SHAPES or not any(part.log.templates for part in self.parts):
            return np.zeros_like(self.left_out)
        any_key = "|".join(keys)
        expression = rf"\b(?P<first>{any_key}){_IS_SET}.*\b(?P<last>{any_key}){_IS_SET}"
        rows = self._matching(self._has("f"), expression)
        pairs = pc.extract_regex(self.texts.filter(rows), expression)
        rows[rows.copy()] = numbers_of(pc.not_equal(*pairs.flatten()))
        return rows

    def _torn_lines(self, part: Part) -> Iterator[tuple[str, Bool, str]]:
        """Finds a sentence that breaks off where several others go on, in a word or before a field.

        A draft would give it a meaning of its own.
        """
        fields = [field for field in MAIN_FIELDS if field in part.columns]
        if not fields or not part.log.templates:
            return
        understood = self._padded(part.understood)
        shapes = mask(self.lines.filter(understood)).spread(understood)
        counts = np.bincount(shapes.codes[shapes.present], minlength=len(shapes.labels))
        ranked = sorted(zip(shapes.labels, counts.tolist(), strict=True))
        torn = []
        for (shape, number), (longer, others) in pairwise(ranked):
            if number == 1 and others > 1 and longer.startswith(shape):
                is_in_word = longer[len(shape) - 1 : len(shape) + 1].isalpha()
                own, usual = (
                    self._count_values(part, shapes.among([one])) for one in (shape, longer)
                )
                if is_in_word or own < usual:
                    torn.append(shape)
        yield fields[0], shapes.among(torn), "the end of a line that may be torn"

    def _count_values(self, part: Part, rows: Bool) -> int:
        """Counts the columns that a part reads from some lines."""
        own = rows[: len(part.drafted)][part.drafted]
        return sum(bool(part.log.present(path)[own].any()) for path in set(part.paths()))

    def _longer_commands(self, part: Part) -> Bool:
        """Returns the lines in which a skipped value follows the command at once."""
        rows = self.log.present(None)
        for column, templates in part.mapping.layout.templates.items() if part.mapping else ():
            for template in (one for one in templates if "{command} {}" in one.text):
                texts = self.log.table.column(column).texts().fill_null("")
                rows = rows | template.expression.found_in(texts)
        return self._padded(rows)

    def _rest_of_states(self, part: Part) -> Iterator[tuple[str, Bool, str]]:
        """Finds recorded states with more numbers than the one that the draft adds up."""
        if part.subject.topic != "snapshots" or "name" not in part.columns:
            return
        log = part.log
        records = log.meant(*(word for word in log.words(MEANING) if "record" in word.split()))
        used = set(part.paths())
        amounts = set(part.paths("snapshot.value"))
        parents = {path.rpartition(".")[0] for path in amounts} - {""}
        numbers = np.zeros(len(records), np.int64)
        for path in log.paths:
            is_part = is_named(path, "balance", "amount") or path.rpartition(".")[0] in parents
            is_part |= path in log.slots and path.startswith(("number", "subject"))
            if (
                log.label
                and path not in amounts
                and _is_no_further_amount(log, path, amounts, records)
            ):
                continue
            if is_part and (path in amounts or path not in used):
                texts = log.table.column(path).texts().fill_null("")
                if log.table.notation and log.table.notation.has_decimal_comma:
                    texts = without_separators(texts, log.table.notation)
                numbers += numbers_of(
                    pc.count_substring_regex(texts, r"\b\d+(?:\.\d+)?(?:[eE][-+]?\d+)?\b")
                )
        rows = np.zeros_like(part.drafted)
        rows[part.drafted] = records & (numbers > 1)
        yield "snapshot.value", self._padded(rows), "a part of a recorded state"

    def _signs(self, rows: Bool, wanted: Collection[str] = SIGNS) -> Iterator[tuple[str, Bool]]:
        """Judges the whole text of each shape, with the labels of its fields."""
        shapes = mask_names_too(self.texts.filter(rows)).spread(rows)
        signs = [signs_in(shape) for shape in shapes.labels[:MAX_SHAPES]]
        for field in wanted:
            with_sign = shapes.among(
                [
                    shape
                    for shape, fields in zip(shapes.labels, signs, strict=False)
                    if field in fields
                ]
            )
            with_sign &= ~self._has(field)
            if field == "raft.vote":  # A candidate's role shows its own vote.
                with_sign &= ~self._matching(with_sign, _any_word("@not_for_others"))
            yield field, with_sign

    def _repeats(self, requests: Collection[str]) -> Bool:
        """Returns the lines in which a server only repeats a client's call, or passes it on."""
        by_server = (self.left_out | self._has("raft.term", "raft.role")) & ~self._by_client()
        if "f" not in self._targets():
            is_replicated_log = not self._targets().isdisjoint(("raft.term", "smr.index"))
            return self._matching(
                by_server & is_replicated_log, _any_word("@talk @stages.received")
            )
        has_known_id = self._naming(by_server, requests, "op")
        has_other_id = self._matching(by_server & ~has_known_id & bool(requests), REQUEST_ID)
        has_served = by_server & self._writers().among(self._labels("replica.server"))
        return has_known_id | (
            (self._matching(by_server, REPLICATION) | has_served) & ~has_other_id
        )

    def _failed_steps(self) -> Bool:
        """Returns the rows of a table of which only the transaction is understood.

        Rows that only say that the transaction is under way are left out.
        """
        rows = self._has("commit.txn") & ~self._has("commit.vote", "commit.decision")
        is_undecided = self._matching(rows, _any_word("@undecided"))
        is_under_way = is_undecided & ~self._matching(rows, _any_word("@hedges"))
        is_under_way |= self._meant(UNDER_WAY, DROP, "send", "receive")
        return rows & ~is_under_way

    def _unread_receipts(self) -> Bool:
        """Returns the lines that name a message without being its send or its receive.

        Only messages that have no receive count.
        """
        unreceived = set[str]()
        for columns in (part.columns for part in self.parts if "message" in part.columns):
            sent, received = (
                columns["message"].only(columns["kind"].among([kind]))
                for kind in ("send", "receive")
            )
            unreceived |= set(sent.labels) - set(received.labels)
        return self._naming(~self._has("message"), unreceived, "message")

    def _by_client(self) -> Bool:
        """Returns the lines of processes that make calls, or are named like clients."""
        writers = self._writers()
        callers = set(writers.only(self._has("f")).labels) | set(filter(is_client, writers.labels))
        if len(writers.labels) > 1:
            return writers.among(callers)
        return np.zeros(len(self.texts), np.bool_)

    def _writers(self) -> Values:
        """Returns the process of each line, or else its file."""
        files = self.log.table.column(self.log.file)
        writers = self.parts[0].columns.get("process", files)
        if self.log.log.any():
            writers = writers.or_else(files)
        return writers.spread(self._padded(~self.log.present(None)))

    def _spare_names(self, part: Part) -> Iterator[tuple[str, Bool, str]]:
        """Finds unused columns in which an understood line names another key or transaction."""
        used = {path.partition("[")[0] for path in part.paths()}
        spare = [
            path
            for path in part.log.paths
            if path not in used and not is_named(path, "client", "process")
        ]
        for target, (what, field) in NAMES.items():
            names = {name for name in self._labels(target) if not name.isdecimal()}
            names -= self._labels("process")
            for path in spare if target in part.columns and len(names) > 1 else ():
                values = part.log.table.column(path).spread(part.drafted)
                if len(values.distinct) <= len(names) and names.issuperset(values.labels):
                    differs = pc.not_equal(values.texts(), part.columns[target].texts()).fill_null(
                        False
                    )
                    yield (
                        field,
                        self._padded(numbers_of(differs)),
                        f"`{path}`, which names {what} of the run",
                    )

    def _targets(self) -> set[str]:
        return {target for part in self.parts for target in part.columns}

    def _labels(self, target: str) -> set[str]:
        columns = (
            (part.columns[target], part.understood) for part in self.parts if target in part.columns
        )
        return {label for values, rows in columns for label in values.only(rows).labels}

    def _has(self, *targets: str) -> Bool:
        present = [
            part.columns[name].present
            for part in self.parts
            for name in targets
            if name in part.columns
        ]
        return self._padded(np.any([self.log.present(None), *present], axis=0))

    def _meant(self, *meanings: str) -> Bool:
        main = self.parts[0]
        rows = np.zeros_like(main.drafted)
        rows[main.drafted] = main.log.meant(*meanings)
        return self._padded(rows)

    def _padded(self, rows: Bool) -> Bool:
        return concat(rows, self.padding)

    def _matching(self, rows: Bool, expression: str) -> Bool:
        matches = rows.copy()
        matches[rows] = matching(self.texts.filter(rows), expression) if rows.any() else False
        return matches

    def _naming(self, rows: Bool, names: Collection[str], role: str) -> Bool:
        matches = rows.copy()
        matches[rows] = naming(self.texts.filter(rows), names, role)
        return matches
