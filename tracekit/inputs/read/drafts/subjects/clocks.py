"""Finds a log's logical clocks.

Names help, but a clock is what grows by one with each event of its process.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import product
from typing import NamedTuple

import pyarrow as pa

from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.naming import SPELLED_OUT
from tracekit.inputs.read.drafts.guesses import KINDS, has_word, is_named, meaning, words
from tracekit.inputs.read.drafts.log_columns import LogColumns, Source, inline
from tracekit.inputs.read.drafts.prose.messages import COMPONENT
from tracekit.inputs.read.drafts.subjects.parties import (
    ACTS,
    INTERNAL,
    MOST,
    RECEIVE,
    SEND,
    Parties,
)
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.trace.building.assemble import assemble
from tracekit.trace.building.components import count_components, find_owners, name_components
from tracekit.trace.building.printed import parse_clock
from tracekit.trace.columns import ListColumn, from_values, matching
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import Trace
from tracekit.vocabulary.expected import HYBRID

Stamps = Sequence[list[int] | dict[str, int] | None]
"""By row, a vector, or a Lamport timestamp as a list of one number."""

OTHER_SORTS = {
    "vclock": {"if": "it is a version vector", "because": "it never ticks on receipt"},
    "lamport": {"if": "it is half of a hybrid clock", "because": "it often fails to tick by 1"},
}
MAX_OPTIONS = 4
MAX_SCORED = 2000
COUNT = re.compile(r"[0-9]{1,9}(?:\.0+)?")
_ENTRY = re.compile(r"[\w.-]+:\d+")
_SERIES = re.compile(r"\{([a-z]+)\d+\}(?:[\s,;|/]+\{\1\d+\})+")
"""Matches slots of one kind with only separators between them, as in ``{time1}, {time2}``."""


class Step(NamedTuple):
    """How much a clock grew at a row, and whether its process had an event before."""

    row: int
    size: int
    is_later: bool


def labels_lamport(log: LogColumns) -> bool:
    """Whether a line calls a number its Lamport timestamp."""
    return bool(matching(log.table.texts, log.clock_labels["lamport"]).any())


class Clocks:
    """The logical clocks of a log.

    Attributes
    ----------
    own: by `vclock` and `lamport`, if the log has them, and then by act: the column with the
        process's own clock.
    stamps: all columns that could hold a clock, parsed.
    carried: by `vclock` and `lamport`, the column in which a receive has its message's clock.
    groups: the columns that were put together from one column per process, with these.
    """

    def __init__(self, parties: Parties) -> None:
        self.parties = parties
        self.log = parties.log
        self.own: dict[str, dict[str, str]] = {}
        self.stamps: dict[str, Stamps] = {}
        self.carried: dict[str, str] = {}
        self.groups = self._join_components()
        for target, find in (("vclock", self._vectors), ("lamport", self._counts)):
            self.stamps |= (mended := find())
            if own := self._choose(target, list(mended)):
                self.own[target] = own
                parts = (part for path in own.values() for part in self.groups.get(path, [path]))
                self.log.used |= {
                    *parts,
                    *(p for p in self.log.paths if p.rpartition(".")[0] in own.values()),
                }
        self.vectors = self._own_stamps("vclock")
        keys = {key for clock in self.vectors if isinstance(clock, dict) for key in clock}
        self._keys = {name: key for key, name in parties.translation(keys).items()}

    def spell(self, process: str) -> str:
        """Returns a process's name as the vectors have it. The trace uses that."""
        return self._keys.get(process, process)

    def find_carried(self) -> None:
        """Finds the clocks that receives copy from their messages, unless they serve as ids."""
        for target in self.own if self.log.is_table else ():
            paths = (path for path in self._named_carried(target) if self._fits_sends(path, target))
            if path := next(paths, None):
                self.carried[target] = self.log.take(path)

    def _named_carried(self, target: str) -> list[str]:
        """Returns the unused columns of receives that are named like a message's clock."""
        receives = self.parties.rows[RECEIVE]
        paths = []
        for path, stamps in self.stamps.items():
            filled = [stamp for k in receives if (stamp := stamps[k]) is not None]
            are_vectors = any(isinstance(stamp, dict) or len(stamp) > 1 for stamp in filled)
            if path in self.log.used or not filled or are_vectors != (target == "vclock"):
                continue
            if path.rpartition(".")[0] in self.stamps or not has_word(path, "@carried @envelope"):
                continue
            # `sent_time` may be a time of day, which is far above any counter.
            is_small = max(map(_total, filled)) <= 10 * self._highest(target)
            if has_word(path, "@logical") or (has_word(path, "@stamp @lamport") and is_small):
                paths.append(path)
        return paths

    def _own_stamps(self, target: str) -> Stamps:
        own = self.own.get(target, {})
        return self.parties.by_act({act: self.stamps[path] for act, path in own.items()})

    def _highest(self, target: str) -> int:
        return max((_total(stamp) for stamp in self._own_stamps(target) if stamp), default=0)

    def _fits_sends(self, path: str, target: str) -> bool:
        """Whether most of a column's clocks are those of some send, if the log has sends."""
        parties = self.parties
        if not parties.rows[SEND] or len(parties.names) == 1:
            return has_word(path, "@logical clock") or words(path)[-1:] != ["time"]
        own = self._own_stamps(target)
        sent = {_total(stamp) for k in parties.rows[SEND] if (stamp := own[k])}
        received = [_total(stamp) for k in parties.rows[RECEIVE] if (stamp := self.stamps[path][k])]
        return sum(total in sent for total in received) >= MOST * len(received)

    def _join_components(self) -> dict[str, list[str]]:
        """Adds a column for each group of columns that may be the components of a vector.

        Their names end in numbers or process names, or they follow each other in a sentence.
        """
        log = self.log
        groups: dict[str, list[str]] = {}
        ending = re.compile(
            rf"(?i)(.*?)(?:{'|'.join(map(re.escape, self.parties.names[:99]))}|\d+)\W?"
        )
        for path in sorted({*log.free()} - log.slots, key=lambda path: (len(path), path)):
            if match := ending.fullmatch(path):
                groups.setdefault(f"{match[1]}*", []).append(path)
        groups = {name: paths for name, paths in groups.items() if len(paths) > 1}
        for template in log.templates:
            for series in _SERIES.finditer(template.text):
                if slots := self._find_components(re.findall(r"\w+", series[0])):
                    groups.setdefault(f"{slots[0]}*", slots)
        log.table.columns |= {
            name: Values.listed([*map(log.table.column, paths)]) for name, paths in groups.items()
        }
        return groups

    def _find_components(self, series: list[str]) -> list[str]:
        """Returns the slots of a series that may make up a vector, like ``n1:3 n2:1`` or ``3 1``."""
        entries = [slot for slot in series if self._holds_only(slot, _ENTRY)]
        if len(entries) > 1:
            return entries
        if not all(self._holds_only(slot, COUNT) for slot in series):
            return []
        return series if series[0].startswith(COMPONENT) or self._ticks_in_turn(series) else []

    def _holds_only(self, path: str, value: re.Pattern[str]) -> bool:
        examples = self.log.examples(path)
        return bool(examples) and all(map(value.fullmatch, examples))

    def _has_entries(self, path: str) -> bool:
        """Whether a column was put together from entries such as ``n1:3``."""
        return path in self.groups and self._holds_only(self.groups[path][0], _ENTRY)

    def _ticks_in_turn(self, slots: Sequence[str]) -> bool:
        """Whether each process advances another one of some numbers.

        That tells a vector such as ``clock 3,1`` from a Lamport timestamp with a process's id.
        """
        rows = zip(*map(self.log.cells, slots), strict=True)
        vectors = [[int(float(n)) for n in row if n and COUNT.fullmatch(n)] for row in rows]
        whole = [vector if len(vector) == len(slots) else None for vector in vectors]
        return len(find_owners(*self._as_events(whole))) == len(self.parties.names) > 1

    def _vectors(self) -> dict[str, Stamps]:
        objects = (path.rpartition(".")[0] for path in self.log.free() if "." in path)
        grouped_slots = self.log.slots & {path for group in self.groups.values() for path in group}
        single = (path for path in self.log.free() if path not in grouped_slots)
        paths = dict.fromkeys([*single, *objects, *self.groups])
        return {path: stamps for path in paths if (stamps := self._parse(path))}

    def _parse(self, path: str) -> Stamps | None:
        """Parses a column if it has lists with a number per process or objects keyed by process."""
        parsed: dict[str | None, list[int] | dict[str, int]] = {}
        cells = self.log.cells(path)
        names = self._processes()
        distinct = dict.fromkeys(filter(None, cells))
        if all(map(str.isdecimal, distinct)):
            return None
        for number, cell in enumerate(distinct, 1):
            try:
                parsed[cell] = parse_clock(cell)
            except ValueError, TypeError:
                if len(parsed) < MOST * number - 1:
                    return None
        if keys := {key for clock in parsed.values() if isinstance(clock, dict) for key in clock}:
            fits = not keys.isdisjoint(names) or bool(self.parties.translation(keys))
        else:
            sizes = Counter(map(len, parsed.values()))
            # A list that is named a vector clock may lack its final zeros.
            size = max(sizes, key=int if is_named(path, "vclock") else sizes.__getitem__, default=0)
            fits = size >= max(len(names), 2)
        return [parsed.get(cell) for cell in cells] if fits else None

    def _processes(self) -> list[str]:
        return [name for name in self.parties.names if name != NEMESIS]

    def _counts(self) -> dict[str, Stamps]:
        counts: dict[str, Stamps] = {}
        for path in self.log.free():
            cells = self.log.cells(path)
            texts = set(filter(None, cells))
            is_component = path in self.log.slots and path.startswith(COMPONENT)
            numbers = set(filter(COUNT.fullmatch, texts))
            if is_named(path, "lamport") and len(texts - numbers) <= 1 < len(numbers):
                # Reading reports a cell such as n/a, but it would take -1 for a time.
                texts = {text for text in texts if re.fullmatch(r"-?\d+(?:\.0+)?", text)}
            if texts == numbers and not is_component:
                parsed: dict[str | None, list[int]] = {text: [int(float(text))] for text in texts}
                counts[path] = list(map(parsed.get, cells))
        return counts

    def _choose(self, target: str, paths: list[str]) -> dict[str, str]:
        """Finds the process's own clock among those before an event, after it, and in its message.

        The less a column's name says, the more of its steps must be those of a clock.
        """
        if target == "lamport":
            paths = [path for path in paths if path in self.log.slots or not _has_other_role(path)]
        named = [path for path in paths if self._is_named(path, target)]
        plain = [path for path in named if not has_word(path, "@carried")]
        if self.log.is_table and any(None not in self.stamps[path] for path in plain):
            named = plain  # A faulty clock may look less like one than the stamps that it receives.
        others = (path for path in paths if path not in named)
        likely = [path for path in others if is_named(path, "time") or self._has_entries(path)]
        if not self.parties.kind:
            return self._best(
                named or [path for path in paths if target == "vclock" and self._grows(path)]
            )
        for some, least in ((named, 0), (named + likely, 0.7), (paths, MOST)):
            own = self._best(some)
            ticks, steps, jumps = self._ticks(own)
            # A counter of events never jumps, and a balance only jumps.
            is_unnamed = target == "lamport" and least == MOST
            ever_ticks = is_unnamed and any(step.size == 1 for step in self._steps(own))
            is_other_number = is_unnamed and not (jumps and ever_ticks)
            if (
                own
                and not self._lacks_messages(own)
                and (not least or ticks >= least * steps > 0)
                and not is_other_number
            ):
                return own
        return self._best(named)

    def _is_named(self, path: str, target: str) -> bool:
        first = self.groups.get(path, [path])[0]
        if target == "vclock" and first in self.log.slots:
            if path in self.groups and not self._has_entries(path):
                return first.startswith(COMPONENT)  # After a plain "clock", the steps must tell.
            return any(has_word(template.text, "@vclock @time") for template in self.log.templates)
        if target == "lamport" and len(path) < SPELLED_OUT and self.log.is_raft_prose:
            return False
        if target == "lamport" and not self.parties.kind:  # a plain `clock` may be a processor's
            return is_named(path, target) and words(path) != ["clock"]
        return is_named(path, target)

    def _best(self, paths: Sequence[str]) -> dict[str, str]:
        """Returns the column for each act with which most steps are right.

        A tie goes to the later clock.
        """
        options = {}
        for act in ACTS:
            rows = self.parties.rows[act]
            stamped = {path: sum(self.stamps[path][k] is not None for k in rows) for path in paths}
            most_stamped = max(stamped.values(), default=0)
            candidates = [path for path in paths if stamped[path] * 2 > most_stamped]
            if candidates:
                options[act] = candidates[:MAX_OPTIONS]

        def score(own: Mapping[str, str]) -> tuple[int, int]:
            right_steps, _, _ = self._ticks(own)
            growth = sum(step.size for step in self._steps(own))
            return right_steps, growth

        choices = (dict(zip(options, choice, strict=True)) for choice in product(*options.values()))
        return max(choices, key=score)

    def _steps(self, own: Mapping[str, str]) -> list[Step]:
        who = self.parties.who
        last: dict[object, int] = {}
        steps = []
        for k, act in enumerate(self.parties.acts[:MAX_SCORED]):
            if act in own and (clock := self.stamps[own[act]][k]) is not None:
                total = _total(clock)
                steps.append(Step(k, total - last.get(who[k], 0), who[k] in last))
                last[who[k]] = total
        return steps

    def _ticks(self, own: Mapping[str, str]) -> tuple[int, int, int]:
        """Counts the steps that are right for a clock, all steps, and the receives that jump."""
        acts = self.parties.acts  # not every recorder advances its clock at other events than sends
        steps = [
            step
            for step in self._steps(own)
            if step.is_later and (step.size or acts[step.row] == SEND)
        ]
        jumps = sum(step.size > 1 and acts[step.row] == RECEIVE for step in steps)
        return jumps + sum(step.size == 1 for step in steps), len(steps), jumps

    def _grows(self, path: str) -> bool:
        sizes = [step.size for step in self._steps(dict.fromkeys(ACTS, path)) if step.is_later]
        increases = sum(size > 0 for size in sizes)
        return sizes.count(1) * 3 > len(sizes) and increases >= MOST * len(sizes)

    def _lacks_messages(self, own: Mapping[str, str]) -> bool:
        for act in (SEND, RECEIVE):
            rows = self.parties.rows[act]
            stamped = sum(self.stamps[own[act]][k] is not None for k in rows) if act in own else 0
            if stamped * 2 < len(rows):
                return True
        return False

    def order(self) -> list[str]:
        """Returns the processes in the order of a list's components.

        Each advances its own at every event.
        """
        names = self._processes()
        silent = sorted({*filter(None, self.parties.peer)} - {*self.parties.names})
        events, clocks = self._as_events(self.vectors)
        width = max(count_components(events, clocks), len(names))
        return name_components(events, clocks, [*names, *silent][:width])

    def _as_events(self, vectors: Stamps) -> tuple[Trace, ListColumn]:
        """Returns the rows that have a process and a list, and their lists."""
        parties = self.parties
        rows = [k for k, clock in enumerate(vectors) if parties.who[k] and isinstance(clock, list)]
        columns = {
            "process": from_values((parties.who[k] for k in rows), pa.string()),
            "kind": from_values((parties.acts[k] for k in rows), pa.string()),
        }
        clocks = from_values((vectors[k] for k in rows), pa.list_(pa.int64()))
        assert isinstance(clocks, ListColumn), "clocks are lists"
        return assemble(columns, at="the guess"), clocks

    def lines(self, idle: Collection[str], *, matched: bool, is_beside: bool) -> list[str]:
        """Writes the lines for the clocks, and asks about those that cannot be judged in full.

        idle: words in the meanings of lines that may only print a clock. They do if it never grows
            there.
        matched: whether ids say which receive belongs to which send.
        is_beside: whether the log has another subject. Then any line may only print the clock, and
            nothing is asked.
        """
        lines = []
        label = MEANING if self.log.templates else self.parties.kind
        meanings = self.log.cells(label)
        for target, own in self.own.items():
            steps = self._steps(own)
            sources = self.parties.sources(own)
            ticking = {meanings[step.row] for step in steps if step.size > 0}
            messages = self.parties.words(SEND, RECEIVE) if label != MEANING else []
            still = {meanings[step.row] for step in steps} - {*ticking, *messages}
            printing = sorted(
                word for word in still if word and (is_beside or {*words(word)} & {*idle})
            )
            for source in sources:
                if printing:
                    source.setdefault("unless", {}).setdefault(label, []).extend(printing)
                if source["column"] in self.groups:
                    source["list"] = self.groups[source.pop("column")]
            if not is_beside and (stamp := self._unread_stamp(target, matched=matched)):
                question = f"`{stamp}` looks like the clock of a received message, but is not read."
                lines.append(f'unread."carried.{target}" = {inline(question)}')
            if not is_beside and (question := self._question(target, steps, matched=matched)):
                lines.append(f"unread.{target} = {inline(question)}")
            is_other_sort = self._may_be_versions if target == "vclock" else self._may_be_hybrid
            if is_other_sort(steps):
                lines.append(f"unsure.{target} = {inline(OTHER_SORTS[target])}")
            lines += self.log.lines(target, sources)
            if target in self.carried:
                carried = self.parties.sources({RECEIVE: self.carried[target]})
                lines += self.log.lines(f"carried.{target}", carried)
        return lines

    def _may_be_versions(self, steps: Sequence[Step]) -> bool:
        """Whether no process advances its own component when it receives or merges."""
        names = self.order()
        owns = Counter[str]()
        ticks = []
        for step in steps:
            who = self.parties.who[step.row]
            vector = self.vectors[step.row] or {}
            entries = vector if isinstance(vector, dict) else dict(zip(names, vector, strict=False))
            growth = entries.get(self.spell(who), 0) - owns[who]
            owns[who] += growth
            if step.is_later and (self.parties.acts[step.row] == RECEIVE or step.size > growth):
                ticks.append(growth > 0)
        return bool(ticks) and not any(ticks)

    def _may_be_hybrid(self, steps: Sequence[Step]) -> bool:
        """Whether a clock that is not called Lamport's behaves like a half of a hybrid clock.

        The counter keeps returning to 0. The physical half leaps, or stands still beside a counter.
        """
        names = {*self.own["lamport"].values()} - self.log.slots
        if "lamport" in (" ".join(names) or self.log.text).lower():
            return False

        later = [step for step in steps if step.is_later]
        unused = (stamps for path, stamps in self.stamps.items() if path not in self.log.used)
        is_counter, *are_counters = (
            sum(stamps[step.row] == [0] for step in later) > 1
            for stamps in (self._own_stamps("lamport"), *unused)
        )
        own = [step.size for step in later if self.parties.acts[step.row] != RECEIVE]
        stands_still = 10 * sum(step.size == 0 for step in later) > len(later)
        seldom_ticks = own.count(1) < len(own) // 4
        return is_counter or seldom_ticks or (stands_still and any(are_counters))

    def name_lines(self) -> list[str]:
        """Writes a line that names the rows which only show the clock, such as those of a start-up.

        The checks can then tell them apart.
        """
        for path, idle in self._idle_words():
            printing = {word for word in idle if has_word(word, "@reports")}
            if self._has_kinds(path):
                printing |= {word for word, steps in idle.items() if len(steps) > 1}
            if printing:
                return self.log.line("name", path, when={path: sorted(printing)})
        return []

    def pause_sources(self) -> list[Source]:
        """Returns the sources of `kind` for crashes and restarts, if some of them keep the clock."""
        for path, idle in self._idle_words():
            kinds = {word: meaning(word, KINDS) for word in self.log.words(path)}
            pauses = [word for word in kinds if kinds[word] in ("crash", "restart")]
            keeps_clock = any(0 in idle[word].values() for word in pauses if word in idle)
            if keeps_clock and self.parties.kind != path and self._has_kinds(path):
                return [{"constant": kinds[word], "when": {path: [word]}} for word in pauses]
        return []

    def _idle_words(self) -> Iterator[tuple[str, dict[str, dict[int, int]]]]:
        """Yields each column of words, with those that never tick and their steps' sizes by row."""
        log = self.log
        acts = self.parties.acts
        steps = [step for own in self.own.values() for step in self._steps(own)]
        for path in (path for path in log.paths if steps and path != MEANING and log.words(path)):
            cells = log.cells(path)
            events = {
                cells[step.row] for step in steps if step.size > 0 or acts[step.row] != INTERNAL
            }
            idle: dict[str, dict[int, int]] = {}
            for step in steps:
                if (word := cells[step.row]) and word not in events:
                    idle.setdefault(word, {})[step.row] = step.size
            yield path, idle

    def _has_kinds(self, path: str) -> bool:
        """Whether a column has other words for sends, receives and internal events."""
        cells = self.log.cells(path)
        pairs = set(zip(cells, self.parties.acts, strict=True))
        return len(pairs) == len(set(cells)) and len({act for _, act in pairs}) > 1

    def _unread_stamp(self, target: str, *, matched: bool) -> str | None:
        """With ids, each receive is compared with its send, so only a clear name raises a doubt."""
        if not self.log.is_table or target in self.carried:
            return None
        paths = self._named_carried(target)
        return next((path for path in paths if has_word(path, "@logical") or not matched), None)

    def keep_event_clocks(self, *, has_data: bool, is_store: bool) -> None:
        """Forgets the clocks that may be the versions of a store's data.

        A version stands still at reads, or merges when an update is applied and not when it
        arrives. The rules for the clocks of events would accuse it.

        has_data: whether some rows read values, whose versions may also fall.
        is_store: whether there may be versions at all. A table of locks has none.
        """
        acts = self.parties.acts
        for target, own in list(self.own.items()):
            steps = [step for step in self._steps(own) if step.is_later]
            internal = [step.size for step in steps if acts[step.row] == INTERNAL]
            received = [step.size for step in steps if acts[step.row] == RECEIVE]
            stands_still = 0 in internal or 0 in received
            falls = sum(size < 0 for size in internal)
            often_falls = has_data and falls > max(1, len(internal) / 10)
            merges_late = max(internal, default=0) > 1 == max(received, default=0)
            has_name = all(is_named(path, target) for path in own.values())
            if not has_name or (is_store and (stands_still or often_falls or merges_late)):
                del self.own[target]

    def _question(self, target: str, steps: Sequence[Step], *, matched: bool) -> str:
        parties = self.parties
        own = self.own[target]
        needs_messages = "vclock" not in self.own or any(
            map(self.log.named, ("message", "to", "from", "peer"))
        )
        if needs_messages and not parties.rows[RECEIVE]:
            return (
                "No receives were recognized, so no clock is compared with the sender's clock. "
                "Map `kind`."
            )
        senders = {parties.who[k] for k in parties.rows[SEND]}
        silent = {parties.peer[k] for k in parties.rows[RECEIVE]} & {*parties.names} - senders
        # A vector shows by itself which event a receive follows.
        lacks_sends = not senders and len(parties.names) > 1 and "vclock" not in self.own
        is_unsent = bool(silent) or lacks_sends
        if needs_messages and is_unsent and parties.rows[INTERNAL] and target not in self.carried:
            return "Some receives come from a process with no recognized sends. Map `kind`."
        if self._lacks_messages(own):
            return (
                "Some sends or receives lack their own process's clock. "
                "Is it in another column or on another line?"
            )

        is_blind = any(parties.acts[step.row] == RECEIVE and step.size <= 1 for step in steps)
        is_compared = matched or RECEIVE in parties.peers or target in self.carried
        if is_blind and not is_compared:
            return (
                "Some receives merge nothing into their clock, and no column names the sender. "
                "Map `peer` or `message`."
            )
        return ""


def _has_other_role(path: str) -> bool:
    """Whether a column's name says that its numbers are no Lamport times, however they grow."""
    if is_named(path, "lamport", "time"):
        return path in HYBRID or has_word(path, "@unit_words")
    roles = ("message", "process", "to", "from", "key", "raft.term", "raft.index")
    return has_word(path, "@envelope") or is_named("".join(words(path)[-1:]), *roles)


def _total(clock: list[int] | dict[str, int]) -> int:
    return sum(clock.values() if isinstance(clock, dict) else clock)
