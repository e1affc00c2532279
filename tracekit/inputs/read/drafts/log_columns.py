"""A log's columns during drafting: which role each may have, and how to write it in the mapping."""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray
lazy import tomlkit

from tracekit.base.arrays import Bool, Int64, combine_codes, isin, unique
from tracekit.base.immutable import immutable_value
from tracekit.base.words import clean, shorten
from tracekit.english.labels import CLIENT
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.naming import CLOCKS, CLOCKS_BESIDE_RAFT
from tracekit.inputs.read.drafts.guesses import (
    CALLS,
    UNIT_WORDS,
    has_word,
    is_logical_clock,
    is_named,
    is_since_1970,
    lacks_unit,
    looks_like_raft,
    meaning,
    outcome_of,
    plain_numbers,
    rank,
    unit_of,
    words,
)
from tracekit.inputs.read.drafts.layout import PROCESS
from tracekit.inputs.read.language.message_templates import MEANING, Template
from tracekit.inputs.read.mappings.reader import count_values
from tracekit.inputs.read.mappings.rows.table import FILE
from tracekit.inputs.read.tables.table import LogTable

Source = dict[str, Any]
"""Where a column of the trace comes from, as a mapping says it."""
Strings = Sequence[str | None]

RARE = 0.1
"""If fewer than this share of rows have a column, another log of the same system may lack it."""
FEW = 50
"""A column of words has at most this many distinct values."""
SAMPLE = 5000
"""How many rows of a log a draft is tried on. Messages and clocks are looked for in four times as
many, in all."""
ONLY_EVENTS = "one line per event"
PRINTED = "printed = true    # the program logs only some sorts of events, in its own way"
"""A line of [run]."""
SHOWN = 3
WIDTH = 20
LIKE_A_PROCESS = re.compile(PROCESS + r"|(\d+ )?\d+\.\d+\.\d+\.\d+(:\d+)?|[\w.-]+:\d{2,5}")


@immutable_value
class Tables:
    """The tables of a mapping.

    Attributes
    ----------
    kind: what a line of the log represents, such as ``one line an operation``.
    checkable: whether the log has what a check needs to reach a verdict.
    partial: whether lines that matter were left out, which another layout may understand.
    topic, meant, unused: for a whole mapping, as in `Draft`.
    """

    kind: str
    lines: list[str]
    checkable: bool = True
    partial: bool = False
    topic: str = ""
    meant: tuple[int, ...] = ()
    unused: tuple[str, ...] = ()


class OpenQuestion(NamedTuple):
    """A question about the draft's line for `target`.

    sort: "unsure" if a reported violation may be false, or "unread" if a violation may be missed.
    question: a sentence, or other readings to try.
    """

    sort: str
    target: str
    question: str | list[dict[str, Any]]


def best_of[Other](candidates: Iterable[tuple[Tables, Other]]) -> tuple[Tables, Other] | None:
    """Returns the first tables that a check can use, or else the first of all.

    Partial ones give way to their like.
    """
    best: tuple[Tables, Other] | None = None
    for candidate in candidates:
        new = candidate[0]
        old = best[0] if best else None
        completes = old and not new.partial and old.kind in (new.kind, ONLY_EVENTS)
        if not old or (new.checkable and (completes or not old.checkable)):
            best = candidate
            if new.checkable and not new.partial:
                break
    return best


@dataclass
class LogColumns:
    """The columns of a log, and which of them already have a meaning.

    Attributes
    ----------
    paths: the columns that can be given a meaning.
    log: shape (n,): the file that each row comes from.
    file: the column that tells the files apart.
    templates: those of the log's messages. They created the column `MEANING` and the columns of
        their slots.
    text: the first lines of the logs, including those that are not rows.
    ignore: by column, the values that exclude rows. Rows that are not understood are not among
        them.
    needed: the columns without which a row is not an event.
    one_recorder: whether line order is to count as event order.
    is_table: whether the log has named its own columns, as CSV with a header and JSON do.
    label: the column that the templates match, if it has a table's kinds of rows and no sentences.
    may_be_queue: whether the user has asked for a queue or for unique ids. Any program sends,
        receives and generates things, so neither is guessed otherwise.
    """

    _: KW_ONLY
    table: LogTable
    paths: list[str]
    log: NDArray[np.int64]
    file: str = FILE
    text: str = ""
    templates: Sequence[Template] = ()
    used: set[str] = field(default_factory=set)
    ignore: dict[str, list[str]] = field(default_factory=dict)
    needed: set[str] = field(default_factory=set)
    one_recorder: bool = False
    is_table: bool = False
    label: str = ""
    may_be_queue: bool = False

    def select(self, rows: Bool) -> LogColumns:
        """Returns some rows as a log of their own."""
        table = self.table.select(rows)
        paths = [path for path in self.paths if table.column(path).present.any()]
        return LogColumns(
            table=table,
            paths=paths,
            log=np.unique(self.log[rows], return_inverse=True)[1],
            file=self.file,
            text=self.text,
            is_table=self.is_table,
            may_be_queue=self.may_be_queue,
        )

    def present(self, path: str | None) -> Bool:
        """Returns which rows have a value in a column."""
        return self.table.column(path).present if path else np.zeros(len(self.table), np.bool_)

    @cached_property
    def sample(self) -> Int64:
        """The first rows of each log."""
        within = np.arange(len(self.log)) - np.searchsorted(self.log, self.log)
        return np.flatnonzero(within < 4 * SAMPLE // (self.log[-1] + 1))

    @cached_property
    def strings(self) -> dict[str | None, Strings]:
        """What `cells` has returned so far."""
        return {}

    def cells(self, path: str | None) -> Strings:
        """Returns a column's values in the rows of `sample`."""
        if path not in self.strings:
            values = self.table.column(path or "").only(isin(np.arange(len(self.log)), self.sample))
            self.strings[path] = values.take(self.sample).texts().to_pylist()
        return self.strings[path]

    def examples(self, path: str, most: int = FEW) -> list[str]:
        """Returns a column's first distinct values, without converting the others to strings."""
        values = self.table.column(path)
        return Values(values.codes, values.distinct[:most]).labels

    @property
    def slots(self) -> set[str]:
        """The columns that the templates create."""
        return {
            MEANING,
            *(name for template in self.templates for name in template.expression.groups),
        }

    @property
    def is_raft_prose(self) -> bool:
        """Whether it is read as sentences, and some are about Raft."""
        has_sentences = any(" " in template.text for template in self.templates)
        return has_sentences and not self.table.typed and looks_like_raft(self.text)

    @property
    def clock_labels(self) -> Mapping[str, str]:
        """By field, an expression for a label with a logical clock's value."""
        return CLOCKS_BESIDE_RAFT if self.is_raft_prose else CLOCKS

    def meant(self, *meanings: str) -> Bool:
        """Returns which rows match a template with one of the meanings."""
        return self.table.column(MEANING).among(meanings) if self.templates else self.present(None)

    def labels(self, path: str, rows: Bool) -> set[str]:
        """Returns a column's distinct values in the given rows."""
        return set(self.table.column(path).only(rows).labels)

    def words(self, path: str) -> Counter[str]:
        """Counts a column's values if it has only a few distinct ones, or else returns nothing."""
        values = self.table.column(path)
        return count_values(values) if len(values.distinct) <= FEW else Counter()

    def label_columns(self) -> list[str]:
        """Returns the columns in which a table names its kinds of rows."""
        named = [path for path in self.paths if self.is_table and is_named(path, "label")]
        of_calls = self.of_words(CALLS, ("write",)) if self.is_table else None
        paths = dict.fromkeys(filter(None, [self.label, *named, of_calls]))
        return [path for path in paths if self.table.column(path).is_text and self.words(path)]

    def all_labels(self) -> list[str]:
        """Returns the names of a table's kinds of rows."""
        return [label for path in self.label_columns() for label in self.words(path)]

    def free(self) -> Iterator[str]:
        """Yields the columns that have no meaning yet."""
        return (path for path in self.paths if path not in self.used)

    def ranked(self, role: str) -> list[str]:
        """Returns the free columns whose names suggest a role, most likely first."""
        ranks = [(at, path) for path in self.free() if (at := rank(path, role)) is not None]
        by_name = [path for _, path in sorted(ranks)]
        return sorted(by_name, key=lambda path: path not in self.table.corrected)

    def named(self, role: str, of: Collection[str] | None = None) -> str | None:
        """Returns the column whose name best suggests a role."""
        return next((path for path in self.ranked(role) if of is None or path in of), None)

    def covering(self, rows: Bool, *roles: str, share: float = 1) -> str | None:
        """Returns the likeliest column for one of the roles with a value in a share of the rows."""
        paths = (path for role in roles for path in self.ranked(role))
        return next(
            (path for path in paths if rows.any() and self.present(path)[rows].mean() >= share),
            None,
        )

    def of_words(
        self, table: Mapping[str, str], least: Collection[str], share: float = 0
    ) -> str | None:
        """Returns the column in which `table` knows the values of the most rows.

        least: one of these meanings must occur.
        share: the share of the column's values that must be known. If it is 0, a fifth of all rows
            must be.
        """
        best = None
        most = (0 if share else len(self.table) // 5, True)
        for path in self.free():
            there = self.words(path)
            known = {word: number for word, number in there.items() if meaning(word, table)}
            number = sum(known.values())
            has_required = any(meaning(word, table) in least for word in known)
            fits = has_required and number >= share * there.total()
            # A logger named StoreClient is on every line too, but never changes.
            if fits and (number, len(there) > 1) > most:
                best = path
                most = (number, len(there) > 1)
        return best

    def refusals(self, rows: Bool) -> dict[str, list[str]] | None:
        """Finds the values in free columns that say that a row's event did not happen."""
        refusals = {}
        for path in self.free():
            if is_named(path, "outcome") or has_word(path, "@granted"):
                texts = sorted(self.labels(path, rows))
                refusals[path] = [
                    text
                    for text in texts
                    if outcome_of(text) in ("fail", "info") or text.lower() == "no"
                ]
        return {path: texts for path, texts in refusals.items() if texts} or None

    def take[PathT: str | None](self, path: PathT) -> PathT:
        """Marks a column as having a meaning, and returns it."""
        if path:
            self.used.add(str(path))
        return path

    @cached_property
    def units(self) -> dict[str, str]:
        """The columns that may hold times or durations, with their units."""
        texts = {path: self.examples(path) for path in self.paths}
        units = {path: unit for path in texts if (unit := unit_of(path, texts[path]))}
        clock = next((units[p] for p in units if is_named(p, "time", "start")), "ns")
        for path in (path for path, unit in units.items() if unit in UNIT_WORDS):
            if is_named(path, "duration") and words(path)[-1] not in UNIT_WORDS and clock != "ns":
                # The unit is not given, so choose the one in which a typical call has a plausible
                # length.
                numbers = (
                    re.match(r"\d{1,19}(\.\d+)?", text) for text in plain_numbers(texts[path])
                )
                typical = np.median([float(number[0]) for number in numbers if number] or 1)
                if 0 < typical < 1:
                    units[path] = "s"
                elif typical < 100_000:
                    units[path] = "ms"
                else:
                    units[path] = "ns"
        return units

    def has_guessed_unit(self, path: str) -> bool:
        """Whether a column may hold times, but does not show their unit."""
        return path in self.units and lacks_unit(path, self.examples(path))

    def time_column(self, role: str, rows: Bool) -> str | None:
        """Returns the column that has the start, end, duration or time of the given rows."""
        common = [
            path
            for path in self.free()
            if path in self.units and self.present(path)[rows].mean() > 0.6
        ]
        dates = [path for path in common if role == "time" and self.units[path] not in UNIT_WORDS]
        if role == "time" and self.is_table:
            dates += [path for path in common if "epoch" in words(path) and self._is_recent(path)]
        if role == "duration":
            common = [path for path in common if self.units[path] in UNIT_WORDS]
        return self.named(role, common) or next(iter(dates), None)

    def _is_recent(self, path: str) -> bool:
        return all(map(is_since_1970, plain_numbers(self.examples(path))))

    def time(self, target: str, path: str | None) -> list[str]:
        """Writes the line for a time or a duration."""
        if not path:
            return []
        note = [
            (
                f"# The log does not give the unit of `{clean(path)}`, so {self.units[path]} is a "
                "guess."
            )
        ]
        notes = note if self.has_guessed_unit(path) else []
        return notes + self.line(target, path, unit=self.units[path])

    def actors(self, rows: Bool, *roles: str) -> list[str]:
        """Returns the columns that may say who acts in the given rows.

        They are judged by name, and then by their values.
        """
        min_share = 0.99 if self.templates else 0.5
        common = [path for path in self.free() if self.present(path)[rows].mean() > min_share]
        by_name = [path for role in roles for path in self.ranked(role) if path in common]

        ends = [path for path in (self.named("to"), self.named("from")) if path]
        ends += [path for path in self.paths if self.is_table and is_named(path, "raft.vote")]
        peers = {name for path in ends for name in self.words(path)}

        like_peers = []
        like_processes = []
        from_prefix = []
        for path in common:
            if is_named(path, "to", "key", "argument", "answer") or path in (*ends, "code"):
                continue
            if is_logical_clock(path) or (
                self.is_table and words(path)[:1] in (["msg"], ["message"])
            ):
                continue
            values = self.words(path)
            if len(peers.intersection(values)) * 2 > len(values):
                like_peers.append(path)
            process_names = [value for value in values if LIKE_A_PROCESS.fullmatch(value)]
            if len(process_names) * 2 > len(values):
                like_processes.append(path)
            if path.startswith(("bracket", "logger")) and len(self.labels(path, rows)) > 1:
                from_prefix.append(path)

        candidates = [*by_name, *like_peers, *like_processes, *from_prefix]
        if not candidates:  # try a number before each message, or the address that a monitor polled
            for path in common:
                last_word = "".join(words(path)[-1:])
                is_number_or_address = has_word(last_word, "number @address")
                if is_number_or_address and 1 < len(self.words(path)) <= len(self.table) // 3:
                    candidates.append(path)

        others = [path for path in candidates if not self._numbers_rows(path)]
        some_vary = any(len(self.labels(path, rows)) > 1 for path in others)
        has_names = not set(like_processes) <= set(others)  # n1 and n2, unlike 1 and 2
        if self.log.any() or some_vary or (others and not has_names):
            candidates = others

        # Columns that never change come last.
        return sorted(dict.fromkeys(candidates), key=lambda path: len(self.labels(path, rows)) < 2)

    def _numbers_rows(self, path: str) -> bool:
        """Whether a column is an `id` that never repeats within a log."""
        if words(path)[-1:] != ["id"] or len(words(path)) > 1 + path.count("."):
            return False
        rows = self.present(path)
        ids = combine_codes(self.table.column(path).codes[rows], self.log[rows])
        return len(unique(ids)) == len(ids) > self.log[-1] + 1

    def process(self, rows: Bool, *roles: str, threads: bool = False) -> list[str]:
        """Writes the line that says who acts."""
        parts = [self.take(path) for path in self.actor(rows, *roles, threads=threads)]
        self.needed.update(parts)
        if len(parts) == 1:
            return self.line("process", parts[0])
        return [f'process = "{{{parts[0]}}}/{{{parts[1]}}}"']

    def actor(self, rows: Bool, *roles: str, threads: bool = False) -> list[str]:
        """Returns the one or two columns that say who acts.

        A name in several logs is that of a thread in each.

        threads: whether threads act independently, as clients do and a server's threads do not.
        """
        if "process" in self.table.corrected:
            return ["process"]
        actors = self.actors(rows, *roles)
        logs = len(np.unique(self.log))

        def separates_logs(path: str) -> bool:
            codes = self.table.column(path).codes
            named = rows & self.present(path)
            names = len(unique(codes[named]))
            if names < len(unique(combine_codes(codes[named], self.log[named]))):
                return False  # Several logs have the same name.
            return threads or logs == 1 or names <= logs

        def is_distinctive(path: str) -> bool:
            """A constant such as `component=election` would be the same in other nodes' logs."""
            labels = self.labels(path, rows)
            return threads or logs > 1 or len(labels) > 1 or not has_word(path, "@component")

        def names_servers(path: str) -> bool:
            """Several servers write to each log, which is then a run of its own."""
            labels = self.labels(path, rows)
            is_server = has_word(path, "@server") and not any(map(CLIENT.search, labels))
            if threads or not is_server or len(labels) < 2:
                return False
            return bool(self.present(path).mean() > 0.9)

        actor = next(
            (path for path in actors if separates_logs(path) and is_distinctive(path)), None
        )
        if not actor:
            actor = next(filter(names_servers, actors), None)
        if not threads:
            return [actor or self.file]

        if not actor:
            if (
                actors
                and len(self.labels(actors[0], rows)) > 1
                and not actors[0].startswith("logger")
            ):
                return [self.file, actors[0]]
            return [self.file]

        thread = self.covering(rows, "thread")
        if not thread:
            return [actor]
        hosts = [
            path for path in actors if is_named(path, "process") and not is_named(path, "thread")
        ]
        if not hosts:
            return [actor]

        host_and_thread = [hosts[0], thread]
        both_vary = all(len(self.labels(path, rows)) > 1 for path in host_and_thread)
        return host_and_thread if both_vary and actor in host_and_thread else [actor]

    def shared_object(self, first: Bool, second: Bool) -> str | None:
        """Finds the column of the object that processes share, whatever its name.

        The object may be a lock or a transaction, for example.

        Most of its values occur at several processes and in both sets of rows. Neither is true of a
        request id.
        """
        rows = first | second
        actors = self.actors(rows, "client", "process")
        who = self.log if self.log.any() or not actors else self.table.column(actors[0]).codes
        for path in self.free():
            known = is_named(path, "client", "process", "time", "duration", "outcome")
            if (
                known
                or path.startswith(("level", "logger", "bracket", "code"))
                or not self.present(path)[rows].all()
            ):
                continue
            if not self.table.column(path).is_text and "id" not in words(path):
                continue  # it is a count
            pairs = np.unique(np.stack([self.table.column(path).codes, who])[:, rows], axis=1)
            sharers = np.unique(pairs[0], return_counts=True)[1]
            both = self.labels(path, first) & self.labels(path, second)
            if len(sharers) > 1 and min(int((sharers > 1).sum()), len(both)) * 2 > len(sharers):
                return path
        return None

    def scoped(self, target: str, path: str | None, **options: Any) -> list[str]:
        """Writes the line for a name, prefixed with the table or tenant in which it is unique."""
        rows = self.present(path)
        scopes = []
        for scope in self.ranked("scope"):
            if not self.present(scope)[rows].all() or len(self.labels(scope, rows)) < 2:
                continue
            may_be_a_time = scope in self.units and "id" not in words(scope) and scope != "db"
            if not may_be_a_time:
                scopes.append(self.take(scope))

        if scopes:
            return assignment(target, [{"join": [*scopes, path]}])
        return self.line(target, path, **options)

    def lengths(self, path: str) -> set[int]:
        """Returns the lengths of a column's lists, with 0 for other values."""
        return {
            len(item) if isinstance(item, list) else 0 for item in self.table.column(path).items
        }

    def is_pair(self, path: str) -> bool:
        """Whether most values of a column appear in exactly two rows."""
        counts = np.bincount(self.table.column(path).codes + 1)[1:]
        return bool((counts == 2).mean() > 0.5) if len(counts) else False

    def translation(
        self, target: str, path: str | None, table: Mapping[str, str], **options: Any
    ) -> list[str]:
        """Writes the line for a column of words, translating those that differ from tracekit's."""
        there = self.words(path) if path else Counter[str]()
        known = {
            word: meant for word in there if (meant := meaning(word, table)) not in (None, word)
        }
        if set(there) <= set(table.values()):
            known = {}
        kept = {"keep": True} if known and len(known) < len(there) else {}
        return self.line(target, path, values=known or None, **kept, **options)

    def lacks(self, path: str) -> bool:
        """Whether one of the logs, or another log of the same system, may lack a column."""
        present = self.table.column(path).present
        several = len(unique(self.log[present])) < len(unique(self.log))
        return (
            path in self.paths and path not in self.slots and bool(several or present.mean() < RARE)
        )

    def source(self, path: str, **options: Any) -> dict[str, Any]:
        """Returns a source for a column with the given options."""
        given = {name: value for name, value in options.items() if value not in (None, "ns")}
        return {"column": path, **({"optional": True} if self.lacks(path) else {}), **given}

    def line(self, target: str, path: str | None, **options: Any) -> list[str]:
        """Writes a line of the mapping, with the first few values as a comment."""
        return self.lines(target, [self.source(path, **options)] if path else [])

    def lines(self, target: str, sources: Sequence[Mapping[str, Any]]) -> list[str]:
        """Does what `line` does for any number of sources."""
        lines = assignment(target, sources)
        path = sources[0].get("column") if len(sources) == 1 else None
        seen = [] if path in (None, self.file, MEANING) else self.examples(str(path), SHOWN)
        if not seen:
            return lines
        return [f"{lines[0]}    # {clean(', '.join(shorten(text, WIDTH) for text in seen))}"]


def assignment(target: str, sources: Sequence[Mapping[str, Any]]) -> list[str]:
    """Writes the lines that give a column of the trace its sources."""
    written = [
        inline(source["column"] if source.keys() == {"column"} else source) for source in sources
    ]
    if len(written) < 2:
        return [f"{as_key(target)} = {text}" for text in written]
    return [f"{as_key(target)} = [", *(f"    {text}," for text in written), "]"]


def inline(value: Any) -> str:
    """Formats a value as TOML on one line.

    Tables are laid out here as in the manual. tomlkit would write ``[{a = 1,b = 2}]``.
    """
    if isinstance(value, dict):
        return (
            "{ "
            + ", ".join(f"{as_key(key)} = {inline(item)}" for key, item in value.items())
            + " }"
        )
    if isinstance(value, list):
        return f"[{', '.join(map(inline, value))}]"
    return str(tomlkit.item(value).as_string())


def as_key(text: str) -> str:
    return tomlkit.key(text).as_string()
