"""A history of calls to single objects, in the formats of tracekit and of its peers."""

from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from benchmarks.workloads.schedule import Schedule
from benchmarks.workloads.transactions import Sessions
from benchmarks.workloads.writing import NOTHING, joined, named, text, write_lines, write_trace
from tracekit.base.arrays import Bool, Int64

_EVENT = """
[event]
process = "thread"
time_ns = { column = "time", unit = "iso" }
f = "op"
key = "key"
value = "value"
"""
NESTED = """[event]
process = "thread"
time_ns = { column = "time", unit = "iso" }
kind = "phase"
f = "request.op"
key = "request.key"
value = "request.value"
"""
_PATTERN = r"^(?<time>\S+ \S+) \w+ +\[(?<thread>[^\]]+)\] \S+ - "
PAIRS = f"""[text]
pattern = '{_PATTERN}(?<pairs>.*)$'
{_EVENT}kind = "phase"
"""
SENTENCES = f"""[text]
pattern = '{_PATTERN}(?<message>.*)$'

[templates.message]
"connected to {{server}}" = ""
"sending {{op}} of key {{key}} with value {{value}} to ..." = "invoke"
"the {{op}} of key {{key}} with value {{value}} failed ..." = "fail"
"the {{op}} of key {{key}} with value {{value}} succeeded ..." = "ok"
{_EVENT}kind = "meaning"
"""
LINES = """[lines]
"connected to {server}" = "ignore"
"[{process}] ... sending {f} of key {key} with value {value} to" = "call"
"[{process}] ... the {f} of key {key} with value {value} failed" = "fail?"
"[{process}] ... the {f} of key {key} with value {value} succeeded" = "ok"
"""


@dataclass(frozen=True)
class Calls:
    """A history of calls. Arguments and results are numbers or JSON."""

    model: str
    schedule: Schedule
    functions: tuple[str, ...]
    function: Int64
    key: Int64 | None
    argument: pa.Array
    result: pa.Array
    failed: Bool | None = None

    def columns(self) -> dict[str, pa.Array]:
        """The events, in the order of time.

        As in Jepsen, a completion without a result repeats the argument.
        """
        call, completes, time = self.schedule.events()
        failed = completes & (False if self.failed is None else self.failed[call])
        values = pa.concat_arrays([self.argument, pc.coalesce(self.result, self.argument)])
        columns = {
            "process": self.schedule.processes(call),
            "kind": named(completes.astype(np.int64) + failed, ["invoke", "ok", "fail"]),
            "time_ns": pa.array(time),
            "f": named(self.function[call], self.functions),
            "value": values.take(call + completes * self.function.size),
        }
        return columns if self.key is None else {**columns, "key": pa.array(self.key[call])}

    def parquet(self, path: Path) -> None:
        """Writes tracekit's trace."""
        write_trace(path, self.columns(), self.model)

    def edn(self, path: Path) -> None:
        """Writes Jepsen's history, with keys as jepsen.independent has them."""
        columns = self.columns()
        call, _, _ = self.schedule.events()
        value = text(columns["value"], "nil")
        if "key" in columns:
            value = joined("[", text(columns["key"]), " ", value, "]")
        write_lines(
            path,
            joined("{:index ", text(np.arange(call.size)), ", :time ", text(columns["time_ns"])),
            joined(
                ", :type :", text(columns["kind"]), ", :process ", text(self.schedule.client[call])
            ),
            joined(", :f :", text(columns["f"]), ", :value ", value, "}"),
        )

    def jsonl(self, path: Path) -> None:
        """Writes an object for each event."""
        parts: list[str | pa.Array] = []
        for name, column in self.columns().items():
            quote = '"' if pa.types.is_dictionary(column.type) else ""
            parts += ["," if parts else "{", f'"{name}":{quote}', text(column, "null"), quote]
        write_lines(path, *parts, "}")

    def csv(self, path: Path) -> None:
        """Writes a row for each event."""
        columns = self.columns()
        parts: list[str | pa.Array] = []
        for column in columns.values():
            cell = text(column)
            if pa.types.is_string(column.type):
                cell = joined('"', pc.replace_substring(cell, '"', '""'), '"')
            parts += [",", cell]
        write_lines(path, *parts[1:], header=",".join(columns) + "\n")

    def pairs(self, path: Path) -> None:
        """Writes a service's log with key=value pairs, and its mapping."""
        c = {name: text(column, "null") for name, column in self.columns().items()}
        fields = joined(
            " op=", c["f"], " key=", c["key"], " value=", c["value"], " region=eu-west-1 attempt=1"
        )
        self._write_log(path, joined("phase=", c["kind"], fields), PAIRS)

    def sentences(self, path: Path) -> None:
        """Writes a service's log in prose, a mapping with templates, and one with [lines]."""
        c = {name: text(column, "null") for name, column in self.columns().items()}
        call = joined(c["f"], " of key ", c["key"], " with value ", c["value"])
        started = joined("sending ", call, " to the leader")
        finished = joined("the ", call, " succeeded (1 attempt)")
        self._write_log(
            path, pc.if_else(pc.equal(c["kind"], "invoke"), started, finished), SENTENCES
        )
        path.with_suffix(".lines.toml").write_text(LINES)

    def nested(self, path: Path) -> None:
        """Writes a service's structured log, and its mapping."""
        c = {name: text(column, "null") for name, column in self.columns().items()}
        request = joined(
            '{"op":"', c["f"], '","key":', c["key"], ',"value":', c["value"], ',"attempt":1}'
        )
        start = joined(
            '{"level":"info","time":"', self._stamps(), '","thread":"', c["process"], '","phase":"'
        )
        write_lines(path, start, c["kind"], '","request":', request, "}")
        path.with_name(f"{path.name}.toml").write_text(NESTED)

    def _write_log(self, path: Path, messages: pa.Array, mapping: str) -> None:
        thread = text(self.schedule.processes(self.schedule.events()[0]))
        write_lines(path, self._stamps(), " INFO  [", thread, "] kv.StoreClient - ", messages)
        path.with_name(f"{path.name}.toml").write_text(mapping)

    def _stamps(self) -> pa.Array:
        return text(pa.array(self.schedule.events()[2] + 1_767_225_600 * 10**9, pa.timestamp("ns")))

    def porcupine(self, path: Path) -> None:
        """Writes a row for each call that did not fail.

        A cas has the argument `old new`; strings have no quotes.
        """
        when = self.schedule
        key = np.zeros_like(self.function) if self.key is None else self.key
        cells = [
            text(c)
            for c in (
                when.client,
                named(self.function, self.functions),
                key,
                self.argument,
                self.result,
            )
        ]
        if pa.types.is_string(self.argument.type):
            cells[3:] = [
                pc.replace_substring(pc.ascii_trim(cell, '"[]'), ",", " ") for cell in cells[3:]
            ]
        rows = joined(
            *(part for cell in cells for part in (cell, ",")), text(when.start), ",", text(when.end)
        )
        order = np.argsort(when.end)
        write_lines(path, rows.take(order if self.failed is None else order[~self.failed[order]]))

    def fastlin(self, path: Path) -> None:
        """Writes the history of a queue or a stack."""
        when = self.schedule
        method = text(
            named(self.function, ("enq", "deq") if self.model == "queue" else self.functions)
        )
        value = text(pc.coalesce(self.result, self.argument), "-1")
        rows = joined(method, " ", value, " ", text(when.start), " ", text(when.end))
        write_lines(path, rows.take(np.argsort(when.end)), header=f"# {self.model}\n")

    def plume(self, path: Path) -> None:
        """Writes the history of registers."""
        assert self.key is not None
        order = np.argsort(self.schedule.client, kind="stable")
        value = pc.coalesce(self.result, self.argument).fill_null(NOTHING).to_numpy()
        steps = (self.function[order, None] == 1, self.key[order, None], value[order, None])
        Sessions(self.schedule.client[order], *steps).plume(path)
