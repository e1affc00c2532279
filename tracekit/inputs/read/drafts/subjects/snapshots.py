"""Drafts the mapping for a log of Chandy and Lamport's algorithm.

It covers markers, recorded states, channels and amounts.
"""

import math
import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from contextlib import suppress
from functools import cached_property
from typing import Any

import pyarrow as pa

from tracekit.base.exact_json import whole
from tracekit.inputs.parse.numbers import without_separators
from tracekit.inputs.read.drafts.guesses import any_of, has_word, is_named
from tracekit.inputs.read.drafts.log_columns import (
    PRINTED,
    SAMPLE,
    LogColumns,
    Source,
    Tables,
    assignment,
    inline,
)
from tracekit.inputs.read.drafts.subjects.exchange import BESIDE, Exchange
from tracekit.inputs.read.drafts.subjects.parties import MOST, RECEIVE, SEND
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.inputs.read.mappings.events.channels import EVERYONE, channel_contents
from tracekit.trace.run import DEFAULTS

Condition = dict[str, list[str]]
"""By column, the values that select rows, as in the option `when`."""

DECIMAL = r"-?\d{1,15}(?:\.\d+)?(?:[eE][-+]?\d\d?)?"
AMOUNT = re.compile(rf"\$?({DECIMAL})\.?\$?")
WHOLE_AMOUNT = re.compile(r"^\$?(-?\d{1,15})(?:\.0*)?\$?$")
FRACTION = re.compile(r"\$?-?\d+(?:\.0*[1-9]|,\d|[.\d]*[eE][-+]?\d)")
IDLE = ("record", "channel", "marker", "initiate", "init", "done", "summary", "note")
"""The meanings of lines that may print a clock without advancing it."""


def snapshots(log: LogColumns) -> Tables | None:
    """Drafts tables for a log in which processes receive markers.

    A sentence, a value or a flag may say so.
    """
    values = (
        {path: [word for word in log.words(path) if has_word(word, "@marker")]}
        for path in (MEANING, *log.free())
    )
    flags = ({path: ["true", "True", "1"]} for path in log.free() if has_word(path, "@marker"))
    if not log.templates or not (
        marker := next((c for c in (*values, *flags) if all(c.values())), None)
    ):
        return None
    drafter = _Snapshots(log, Exchange(log, log.present(MEANING) & ~log.meant("summary")), marker)
    return drafter.tables() if drafter.arrivals else None


def cuts(log: LogColumns) -> Tables | None:
    """Drafts tables for a table in which processes record their states, and no marker is logged."""
    if not log.label or any(has_word(label, "@marker") for label in log.all_labels()):
        return None
    exchange = Exchange(log, log.present(MEANING) & ~log.meant("summary"))
    drafter = _Snapshots(log, exchange, marker={})
    return drafter.tables() if drafter.has_cuts else None


class _Snapshots:
    """A log of snapshots. Rows are numbered as in `LogColumns.sample`.

    Attributes
    ----------
    marker: selects the sends and receives of markers. It is empty if they are not logged.
    arrivals, transfers: the rows that receive a marker, and those that send or receive another
        message.
    events: by the name of an event, the meanings of the lines that record it.
    listing, lists: the column that lists the messages in channels, and its contents by row.
    notes, noted: the rows that add one message to a channel's state, and the column that names it.
    sender, amount: the columns for the other end of a recorded channel, and for what a message
        carries.
    """

    def __init__(self, log: LogColumns, exchange: Exchange, marker: Condition) -> None:
        self.log = log
        self.exchange = exchange
        self.marker = marker
        self.kind = str(exchange.kind)
        self.markers = markers = {*self.where(marker)} if marker else set[int]()
        self.arrivals = [k for k in exchange.rows[RECEIVE] if k in markers]
        self.transfers = [
            k for act in (SEND, RECEIVE) for k in exchange.rows[act] if k not in markers
        ]
        self.processes = self._find_processes()
        self.broadcasts = [
            k
            for k in exchange.rows[SEND]
            if k in markers and exchange.peer[k] not in self.processes
        ]
        if not exchange.peers and self.id_in([*markers]):  # The ids say where each marker went.
            self.broadcasts = []
        self.events = {"record": self.meanings("record"), "channel_state": [], "in_channel": []}
        if {exchange.who[k] for k in self.rows("initiate")} - {
            exchange.who[k] for k in self.rows("record")
        }:
            # initiators log nothing else when they record
            self.events["record"] += self.meanings("initiate")

        self.records = self.where({MEANING: self.events["record"]})
        self.listing, self.lists = self._find_lists()
        single = [k for k in self.rows("channel") if not isinstance(self.lists.get(k), dict)]
        self.sender = exchange.find_process(single, RECEIVE, [*exchange.peers.values()])
        senders = exchange.resolved(self.sender) if self.sender else exchange.peer
        self.channel = [
            (who, sender or peer)
            for who, sender, peer in zip(exchange.who, senders, exchange.peer, strict=True)
        ]
        self.amount = self.number_in(self.transfers, "amount")
        self._sort_channel_lines()
        self.notes = self.where({MEANING: self.events["in_channel"]})
        self.noted = next(iter(self.naming(self.notes)), None)

    @property
    def has_cuts(self) -> bool:
        """Whether the recorded states are meant to form snapshots, and something can refute one.

        Checkpoints that each process takes by itself need not be consistent.
        """
        states = Counter(self.exchange.who[k] for k in self.records)
        if len(states) < 2:
            return False
        if "column" not in self._snapshot_id():
            are_checkpoints = any(has_word(one, "checkpoint") for one in self.log.all_labels())
            if are_checkpoints or len(set(states.values())) > 1:
                return False
        return bool(self.transfers or self.in_flight or any(self.exchange.clocks.vectors))

    def where(self, condition: Condition) -> list[int]:
        ((path, wanted),) = condition.items()
        return [k for k, cell in enumerate(self.log.cells(path)) if cell in wanted]

    def meanings(self, part: str) -> list[str]:
        return [word for word in self.log.words(MEANING) if part in word.split()]

    def rows(self, part: str) -> list[int]:
        return self.where({MEANING: self.meanings(part)})

    def of_markers(self, *acts: str) -> Condition:
        """Selects the sends or receives of markers."""
        words = self.exchange.words(*acts)
        return self.marker | {
            self.kind: [word for word in words if word in self.marker.get(self.kind, words)]
        }

    def number_in(self, rows: Sequence[int], *roles: str) -> str | None:
        """Finds a column with one of some roles in which most of these rows have a number."""
        for path in (path for role in roles for path in self.log.paths if is_named(path, role)):
            cells = list(filter(None, self.plain(path, rows)))
            if len(cells) * 2 > len(rows) and all(map(AMOUNT.fullmatch, cells)):
                return path
        return None

    def plain(self, path: str | None, rows: Sequence[int]) -> list[str]:
        """Returns cells without the signs around an amount."""
        cells = [self.log.cells(path)[k] or "" for k in rows]
        notation = self.log.table.notation
        if notation and notation.has_decimal_comma:
            cells = without_separators(pa.array(cells, pa.string()), notation).to_pylist()
        amount = AMOUNT if path in self.with_fractions else WHOLE_AMOUNT
        return [amount.sub(r"\1", cell) for cell in cells]

    @cached_property
    def with_fractions(self) -> set[str]:
        """The columns in which some number has more than its first digits and zeros after them."""
        return {
            path
            for path in self.log.paths
            if any(map(FRACTION.match, self.log.table.column(path).labels))
        }

    def number(self, path: str, **options: Any) -> Source:
        """Returns the source for a column of amounts, without the signs around them."""
        pattern = r"-?\d(?:[\d.,eE+-]*\d)?" if path in self.with_fractions else r"-?\d+"
        is_plain = all(map(re.compile(pattern).fullmatch, self.log.table.column(path).labels))
        return self.log.source(
            self.log.take(path), pattern=None if is_plain else pattern, **options
        )

    def id_in(self, rows: Sequence[int]) -> str | None:
        path = self.exchange.ids.get(RECEIVE)
        if path == self.exchange.ids.get(SEND) and rows and all(self.plain(path, rows)):
            return path
        return None

    def naming(self, rows: Sequence[int]) -> list[str]:
        """Returns the columns that may name each of these rows' messages, by an id or an amount."""
        paths = [
            path
            for role in ("message", "amount")
            for path in self.log.paths
            if is_named(path, role) and not self._names_something_else(path)
        ]
        return [
            path
            for path in (self.id_in(rows), *paths)
            if path and rows and all(self.plain(path, rows))
        ]

    def _names_something_else(self, path: str) -> bool:
        """Whether a column such as `node_id` or `event_id` has only the name of a message's id."""
        exchange = self.exchange
        if path in (*exchange.actor.values(), *exchange.peers.values()):
            return True
        has_all_rows = self.log.is_table and len(self.log.examples(path, SAMPLE)) == len(
            self.log.table
        )
        return has_all_rows or is_named(path, "snapshot.id")

    def name_source(self, path: str) -> Source:
        if self.number_in(self.transfers, "amount") == path:
            return self.number(path)
        return self.log.source(path)

    # Channel states

    def _find_lists(self) -> tuple[str | None, dict[int, Any]]:
        log = self.log
        rows = self.rows("channel") + self.rows("done")
        for path in log.free():
            text = " ".join(log.cells(path)[k] or "" for k in rows)
            if "[" in text or (
                is_named(path, "contents") and not all(map(AMOUNT.fullmatch, text.split()))
            ):
                keys = re.findall(r'"(\w+)": ?[^\[{ ]', text)  # the messages are objects
                inner = next(
                    (
                        f"[].{k}"
                        for role in ("amount", "message")
                        for k in keys
                        if is_named(k, role)
                    ),
                    "",
                )
                cells = log.cells(log.take(path) + inner)
                with suppress(ValueError):
                    return path + inner, {k: channel_contents(cells[k]) for k in rows if cells[k]}
        return None, {}

    def _sort_channel_lines(self) -> None:
        """A line gives a channel's whole state if it has a list or follows the marker.

        Else it may note one message.
        """
        arrived = {
            (self.exchange.who[k], self.exchange.peer[k]): k for k in reversed(self.arrivals)
        }
        for word in self.meanings("channel") + self.meanings("done"):
            rows = self.where({MEANING: [word]})
            is_early = any(k < arrived.get(self.channel[k], 0) for k in rows)
            if self.lists.keys() & rows or not (is_early or word.endswith(("done", "start"))):
                self.events["channel_state"].append(word)
            elif word != "done" and self.naming(rows):
                self.events["in_channel"].append(word)

    @cached_property
    def in_flight(self) -> dict[int, list[int]]:
        """For each channel state's row, the channel's receives since its process last recorded."""
        who = self.exchange.who
        since = defaultdict[object, list[int]](list)
        by_row = {}
        records = {*self.records}
        states = {*self.where({MEANING: self.events["channel_state"]})}
        for k, act in enumerate(self.exchange.acts):
            if act == RECEIVE and k not in self.markers:
                since[who[k]].append(k)
            if k in records:
                since[who[k]] = []
            if k in states:
                by_row[k] = [
                    r for r in since[who[k]] if self.channel[k][1] in (self.exchange.peer[r], None)
                ]
        return by_row

    def listed(self, row: int) -> list[str]:
        held = self.lists.get(row, [])
        return [name for some in held.values() for name in some] if isinstance(held, dict) else held

    @cached_property
    def item(self) -> str | None:
        """The column by which channel states list messages: their ids, or their amounts."""

        def matches(path: str) -> int:
            return sum(
                len({*self.listed(k)} & {*self.plain(path, rows)})
                for k, rows in self.in_flight.items()
            )

        noted = {*self.plain(self.noted, self.notes)}
        paths = [
            path
            for path in self.naming(self.transfers)
            if noted <= {*self.plain(path, self.transfers)}
        ]
        return max(paths, key=matches, default=None)

    @cached_property
    def summary(self) -> tuple[str | None, bool]:
        """The column with a number for a channel without a list.

        It also returns whether the number counts messages instead of adding them up.
        """
        rows = [k for k in self.in_flight if k not in self.lists]
        path = self.number_in(rows, "amount", "balance", "contents")
        if self.log.label and not self.transfers:
            return path, bool(path) and not is_named(str(path), "amount", "balance")

        matching_sums = 0
        matching_counts = 0
        for row, stated in zip(rows, self.plain(path, rows), strict=True):
            messages = self.in_flight[row]
            amounts = [float(text) for text in self.plain(self.amount, messages) if text]
            if stated and math.isclose(float(stated), sum(amounts)):
                matching_sums += 1
            if stated and float(stated) == len(messages):
                matching_counts += 1

        is_count = not self.amount or matching_counts > matching_sums
        if not self.amount and matching_counts < len(rows):
            # One unreadable cell does not turn the amounts into counts.
            named = [other for other in self.log.paths if is_named(other, "amount")]
            cells = [cell for other in named for cell in self.plain(other, self.transfers)]
            is_count = not any(map(AMOUNT.fullmatch, cells))
        return path, bool(path) and is_count

    def _find_processes(self) -> set[str]:
        """Returns the names that mean one process, even if its log is missing.

        Any other receiver of a marker, such as "all", means everyone.
        """
        exchange = self.exchange
        names = {*exchange.names, *(exchange.peer[k] for k in exchange.rows[RECEIVE])}

        # Markers that are sent in a row to different receivers each go to one.
        previous_peer: dict[str | None, str | None] = {}
        for k, who in enumerate(exchange.who):
            sends_marker = k in self.markers and exchange.acts[k] == SEND
            peer = exchange.peer[k] if sends_marker else None
            if peer and previous_peer.get(who) not in (None, peer):
                names |= {peer, previous_peer[who]}
            previous_peer[who] = peer
        return set(filter(None, names))

    # The lines of the mapping

    def tables(self) -> Tables:
        """Writes a table for each line's first event, and one for each event that it may add."""
        log = self.log
        exchange = self.exchange

        # A line that sends or receives has that as its first event, and the snapshot step later.
        first: Condition = {}
        later: dict[str, Condition] = {}
        for name, meanings in self.events.items():
            first[name] = [word for word in meanings if word not in exchange.kinds]
            later[name] = {MEANING: [word for word in meanings if word in exchange.kinds]}

        lines = self._first_table(first)
        if self._leaves_out_channels():
            later["channel_state"] = self.of_markers(RECEIVE)
        later["marker"] = {MEANING: self.meanings("broadcast")}
        for name, condition in later.items():
            if all(condition.values()):
                lines += ["", *self._later_table(name, condition)]

        run = exchange.run_lines(always=bool(self.broadcasts or self.meanings("broadcast")))
        check = "snapshot.chandy-lamport" if self.marker else "snapshot.consistent"
        claims = [check, *exchange.claims]
        if log.label and not (self.marker and self.transfers):
            claims = list(dict.fromkeys([*claims, "snapshot.consistent"]))
            run.append(PRINTED)
        run += [BESIDE] if log.is_table and exchange.claims else []
        run.append(f"claims = {inline([*claims, DEFAULTS])}")
        if log.meant("summary").any() and not exchange.claims:
            log.ignore[MEANING] = ["summary"]
        return Tables(
            "one line per message or snapshot step",
            [*lines, "", "[run]", *run],
            partial=self._misses_snapshot_lines(),
        )

    def _first_table(self, events: Condition) -> list[str]:
        """Writes the table for the first event of each line."""
        log = self.log
        exchange = self.exchange
        names: list[Source] = []
        if self.marker:
            names.append({"constant": "snapshot.marker", "when": self.of_markers(SEND, RECEIVE)})
        for name, meanings in (events | {"init": self.meanings("init")}).items():
            if meanings:
                names.append({"constant": f"snapshot.{name}", "when": {MEANING: meanings}})

        lines = ["[[event]]", *exchange.process_lines(), *exchange.kind_lines()]
        lines += assignment("name", names)
        lines += self._messages()
        lines += self._fields(events)
        lines += exchange.clock_lines(IDLE, is_beside=log.is_table)
        lines += self._questions()
        time = log.take(log.time_column("time", log.present(MEANING)))
        return lines + log.time("time_ns", time)

    def _later_table(self, name: str, condition: Condition) -> list[str]:
        """Writes the table for an event that follows the first one of its line."""
        kind = {"constant": SEND if name == "marker" else "internal", "when": condition}
        return [
            "[[event]]",
            *self.exchange.process_lines(),
            *assignment("kind", [kind]),
            f'name = {{ constant = "snapshot.{name}" }}',
            *self._fields({name: self.meanings(RECEIVE)}),
        ]

    def _misses_snapshot_lines(self) -> bool:
        """Whether a line about the snapshot did not become a row."""
        log = self.log
        if "text" not in log.paths or len(log.sample) >= SAMPLE:
            return False
        rows = log.table.texts.take(log.sample).to_pylist()
        missed = set(log.text.splitlines()) - set(rows)
        return any(has_word(line, "@snapshot @channel @total") for line in missed)

    def _leaves_out_channels(self) -> bool:
        """Whether some channels have no line for their state.

        That happens because they are empty, or because their messages are noted.
        """
        stated = {self.channel[k] for k in self.in_flight}
        last = {self.exchange.who[k]: k for k in self.records}
        silent = {self.channel[k]: k for k in self.arrivals if self.channel[k] not in stated}
        received = (k for k in self.transfers if self.exchange.acts[k] == RECEIVE)
        missed = any(
            last.get(self.exchange.who[k], k) < k < silent.get(self.channel[k], 0) for k in received
        )
        return bool(silent and (self.notes or (stated and not missed)))

    def _messages(self) -> list[str]:
        """Writes the peers and the ids.

        Without ids, equal messages on a channel are matched in order.
        """
        log = self.log
        exchange = self.exchange
        needs_order = len(exchange.peers) == 2 and not any(exchange.clocks.vectors)
        if not self.marker and (exchange.ids or not needs_order):
            return exchange.message_lines()
        peers = exchange.peer_sources()
        if self.broadcasts:
            path = exchange.peers.get(SEND, "")
            named = {
                log.cells(path)[k] or ""
                for k in exchange.rows[SEND]
                if exchange.peer[k] in self.processes
            }
            unless = {"unless": {path: sorted(named)}} if named else {}
            peers.insert(0, {"constant": EVERYONE, "when": self.of_markers(SEND), **unless})
        elif self.id_in(self.arrivals + self.transfers) and not self.meanings("broadcast"):
            peer_lines = log.lines("peer", peers)
            return peer_lines + log.lines(
                "message", exchange.sources(exchange.ids, per=exchange.per)
            )

        ids = map(self.name_source, self.naming(self.transfers)[:1])
        markers = [{"constant": "marker", "when": self.marker}] if self.marker else []
        sources = [*markers, *ids, {"constant": "message"}]
        note = (
            "# Identical messages on one channel are matched in the order in which they were sent."
        )
        return [
            *log.lines("peer", peers),
            note,
            *assignment("message", [s | {"per": "channel"} for s in sources]),
        ]

    def _fields(self, events: Condition) -> list[str]:
        """Writes the fields of the given events, each with the meanings of its lines.

        Several make the first table.
        """
        log = self.log
        exchange = self.exchange
        is_first = len(events) > 1
        fields = defaultdict[str, list[Source]](list, {"snapshot.id": [self._snapshot_id()]})

        summed, counts = self.summary
        balance = None if counts else self.number_in(self.records, "balance", "amount")
        values = {"record": balance, "channel_state": summed}
        for name, path in values.items():
            if path and events.get(name):
                fields["snapshot.value"].append(self.number(path, when={MEANING: events[name]}))

        about_channels = events.get("channel_state", []) + events.get("in_channel", [])
        if about_channels:
            peer = None if is_first else exchange.peers.get(RECEIVE)
            fields["snapshot.channel_from"] = [
                exchange.name_source(log.source(path, when={MEANING: about_channels}))
                for path in dict.fromkeys([self.sender, peer])
                if path
            ]

        if self.item and (self.listing or self.notes) and (is_first or "in_channel" in events):
            fields["snapshot.item"] = [
                self.name_source(path) for path in dict.fromkeys([self.item, self.noted]) if path
            ]

        if self.listing and events.get("channel_state"):
            blank_is_empty_list = is_first and not (summed or self.notes or log.table.typed)
            absent: list[str] | None = [] if blank_is_empty_list else None
            when = {MEANING: events["channel_state"]}
            fields["snapshot.messages"] = [log.source(self.listing, absent=absent, when=when)]

        if "marker" in events:
            fields["peer"] = [{"constant": EVERYONE}]
            fields["message"] = [{"constant": "marker", "per": "channel"}]

        transfers = {"when": {self.kind: exchange.words(SEND, RECEIVE)}}
        transfers |= {"unless": self.marker} if self.marker else {}
        if is_first and log.label and not self.transfers:
            fields |= self._totals(balance, transfers) if balance else {}
        elif is_first and counts:
            fields["snapshot.value"].append({"constant": 1, **transfers})
        elif is_first and self.amount:
            fields["snapshot.value"].append(self.number(self.amount, **transfers))
            fields |= self._totals(balance, transfers)
        return [line for target, sources in fields.items() for line in log.lines(target, sources)]

    def _snapshot_id(self) -> Source:
        """Without an id, there is one snapshot, unless every channel has several markers."""
        log = self.log
        rows = [*self.arrivals, *self.records, *self.in_flight]

        # Exclude the other messages by the values that only they have.
        unless: Condition = {}
        for column in (*self.marker, MEANING):
            in_transfers = {log.cells(column)[k] or "" for k in self.transfers}
            if in_transfers and in_transfers.isdisjoint(log.cells(column)[k] for k in rows):
                unless[column] = sorted(in_transfers)

        for path in log.paths:
            if is_named(path, "snapshot.id") and all(self.plain(path, rows)):
                return log.source(log.take(path), unless=unless or None)

        source: Source = {"constant": 1}
        if unless:
            source["unless"] = unless
        markers_by_channel = Counter(self.channel[k] for k in self.arrivals)
        states_by_process = Counter(self.exchange.who[k] for k in self.records)
        if min((markers_by_channel or states_by_process).values()) > 1:
            source["per"] = "channel"
        return source

    def _totals(self, state: str | None, messages: dict[str, Any]) -> dict[str, list[Source]]:
        """Finds the processes' balances, or a stated total near the sum of the recorded states."""
        log = self.log
        balances = []
        if initial := self.number_in(self.rows("init"), "balance", "amount"):
            balances.append(self.number(initial, when={MEANING: self.meanings("init")}))
        balance = self.number_in(self.transfers, "balance")
        if balance and balance != self.amount:
            balances.append(self.number(balance, **messages))
        held = {
            self.exchange.who[k]: float(text or 0)
            for k, text in zip(self.records, self.plain(state, self.records), strict=True)
        }
        for spec in ("@expected_total", "@total")[: 1 if balances else 2]:
            stated = re.findall(
                rf"(?i)(?:{any_of(spec).pattern})[^\d\n]{{0,30}}(\d{{1,15}}(?:\.\d+)?)", log.text
            )
            stated += [
                text
                for path in log.paths
                if has_word(path, spec)
                for text in log.words(path)
                if re.fullmatch(DECIMAL, text)
            ]
            totals = {
                total
                for total in map(whole, map(float, stated))
                if 0.8 < total / (sum(held.values()) or -1) < 2
            }
            if len(totals) == 1:
                paths = [path for path in log.paths if has_word(path, spec)]
                log.used.update(paths)
                when = {MEANING: self.events["record"]}
                # Other files that share this draft may have another total in that column.
                if log.is_table and len(paths) == 1 and all(self.plain(paths[0], self.records)):
                    return {"snapshot.total": [self.number(paths[0], when=when)]}
                return {"snapshot.total": [{"constant": totals.pop(), "when": when}]}
        return {"snapshot.balance": balances}

    def _questions(self) -> list[str]:
        """Asks about what would be a bug in every process, and so is more likely a misreading."""
        questions = {}
        if self.marker and self._may_be_reports():
            questions["name"] = (
                "Is each of these lines the moment at which a state is recorded, or a later report?"
            )
        if (self.transfers or not self.log.label) and self._lists_unknown_messages():
            questions["snapshot.item"] = (
                "The channel states use different names for messages. "
                "Which column holds those names?"
            )
        if self._receives_more_than_sent():
            questions["message"] = (
                "More messages arrive than were sent. Does the log cover the start of the run?"
            )
        return [
            f"unsure.{inline(target)} = {inline(question)}"
            for target, question in questions.items()
        ]

    def _may_be_reports(self) -> bool:
        """Whether the lines about states seem to be printed after the states were recorded."""
        who = self.exchange.who
        acts = self.exchange.acts

        # After the last marker, a process or channel has more states than there are snapshots.
        states = Counter[object](who[k] for k in self.records)
        states += Counter(self.channel[k] for k in self.in_flight)
        snapshots = max(Counter(self.channel[k] for k in self.arrivals).values())
        last_arrival = self.arrivals[-1]
        trailing: list[object] = [who[k] for k in self.records if k > last_arrival]
        trailing += [self.channel[k] for k in self.in_flight if k > last_arrival]
        if any(states[owner] > snapshots for owner in trailing):
            return True

        # Every process logs its first state only after its first marker.
        first_marker = {who[k]: k for k in sorted(self.markers, reverse=True) if acts[k] == SEND}
        is_late = {who[k]: k > first_marker.get(who[k], k) for k in reversed(self.records)}
        return bool(is_late) and all(is_late.values())

    def _lists_unknown_messages(self) -> bool:
        """Whether too few of the names in channel states are those of transfers."""
        known = set(self.plain(self.item, self.transfers))
        listed = [name for k in self.lists for name in self.listed(k)]
        needed = MOST * len(listed)
        if all(map(AMOUNT.fullmatch, listed)):
            needed -= 1
        return sum(name in known for name in listed) < needed

    def _receives_more_than_sent(self) -> bool:
        """Whether some channel of a fully sampled log without ids delivers more than was sent."""
        who = self.exchange.who
        peer = self.exchange.peer
        acts = self.exchange.acts
        received = Counter((peer[k], who[k]) for k in self.transfers if acts[k] == RECEIVE)
        sent = Counter((who[k], peer[k]) for k in self.transfers if acts[k] == SEND)
        surplus = received - sent
        is_fully_sampled = len(self.log.sample) == len(self.log.table)
        return bool(surplus) and is_fully_sampled and not self.id_in(self.transfers)
