"""Times tracekit beside other tools that do the same work:
``python -m benchmarks FOLDER [WORD ...]``.

Each line runs two whole processes in turn, three times, and shows the medians and the ratios of
wall time, CPU time and memory. If words are given, only lines that contain one of them are run.
FOLDER caches the recordings (3 GB).

An environment variable holds each peer's command. It gets the recording as its last argument, and
must exit with 0 if the history is valid and with 1 if not:

    PORCUPINE    a program with github.com/anishathalye/porcupine whose models have a hash function. It reads
                 Jepsen's EDN, folders of that, and the format `porcupine` of the workloads
    FASTLIN      github.com/solarrabbit99/fastlin
    AWDIT_RC     github.com/lassemoldrup/AWDIT, for read committed
    AWDIT_CC     the same, for causal consistency
    VERISTRONG   github.com/CzxingcHen/VeriStrong, for snapshot isolation
    GO_ELLE      a program with pkg/elle of github.com/pingcap/tipocket, for strict serializability

A peer is stopped once it exceeds 30 s or 4 GB, and its line says so.

Other lines are compared with the same run from Parquet, with a later run, with a like input, or
with the unavoidable work of reading the columns, extracting the fields, parsing the JSON or
importing the libraries. If SCALE holds a factor, such as 0.1, every line is instead compared with
the same workload at that multiple of its size.

`benchmarks.against` compares the lines with another commit.
"""

import os
import platform
import re
import shlex
import shutil
import subprocess
import sys
from dataclasses import dataclass
from importlib.metadata import version
from pathlib import Path

from benchmarks.everyday import SERVICE_LINES
from benchmarks.measure import Cost, Limit, medians, ratios, run

ROOT = Path(__file__).parents[1]
PAIRS = 3
PEER_LIMIT = Limit(wall_s=30, megabytes=4000)
PYTHON = [sys.executable, "-c"]
READ_COLUMNS = (
    "import sys, pyarrow.parquet as parquet\nfor batch in "
    "parquet.ParquetFile(sys.argv[1]).iter_batches(): 0"
)
PARSE_JSON = (
    "import sys, msgspec\nfor l in open(sys.argv[1], 'rb'): b'{' in l and "
    "msgspec.json.decode(l[l.index(b'{'):])"
)
PARSE_OTLP = """import sys, opentelemetry.proto.trace.v1.trace_pb2 as otlp
otlp.TracesData.FromString(open(sys.argv[1], 'rb').read())"""
EXTRACT_FIELDS = r"""import sys, duckdb
call = r'client=(\S+) op=(get|put) key=(\S+) value=(\S+) status=ok took=(\S+)'
lines = duckdb.read_csv(
    sys.argv[1], columns={'line': 'varchar'}, sep=chr(1), quotechar='', header=False, auto_detect=False
)
names = ['time', 'client', 'op', 'key', 'value', 'took']
calls = lines.filter(f"regexp_matches(line, '{call}')")
calls.select(rf"unnest(regexp_extract(line, '^(\S+ \S+) .*{call}', {names}))").to_arrow_table()"""
ASSERTIONS = """import tracekit
for run in range(1000):
    calls = [(i % 5, ('put', 'get')[i % 2], i // 2 % 3, run + i // 2, 10 * i, 10 * i + 25) for i in range(100)]
    tracekit.assert_linearizable(calls, model='kv')"""
BASELINES = {
    "DuckDB": [*PYTHON, EXTRACT_FIELDS],
    "protobuf": [*PYTHON, PARSE_OTLP],
    "columns": [*PYTHON, READ_COLUMNS],
    "msgspec": [*PYTHON, PARSE_JSON],
    "libraries": [*PYTHON, "import numpy, pyarrow"],
    "click": [*PYTHON, "import click"],
}
PEERS = {
    "PORCUPINE": "porcupine",
    "FASTLIN": "fastlin",
    "AWDIT_RC": "plume",
    "AWDIT_CC": "plume",
    "VERISTRONG": "bincode",
    "GO_ELLE": "edn",
}
"""The format that each peer reads. Porcupine needs its own only in place of Parquet."""
PARQUET = "Parquet"
LATER_RUN = "later run"
LIKE = "like input"
SAMPLE = str(ROOT / "sample_traces" / "raft-figure8.parquet")


@dataclass(frozen=True)
class Line:
    """A line of the table.

    recording: a name for `benchmarks.recordings`, or an absolute path. Without one, the line runs
        ``--help``.
    other: what tracekit is compared with. Beside `LATER_RUN`, it starts with an empty cache of
        compiled kernels.
    like: for `LIKE`, the other recording and its options.
    is_unknown: whether the recording gets no verdict.
    program: Python code to run in place of the command line.
    server: the program that must be installed to make the recording.
    """

    work: str
    recording: str
    options: str
    other: str
    like: tuple[str, str] = ("", "")
    is_unknown: bool = False
    program: str = ""
    server: str = ""

    @property
    def exit_code(self) -> int:
        """1 if the recording has a violation, and 3 if it gets no verdict."""
        if self.is_unknown:
            return 3
        return int("-broken" in self.recording or self.recording == SAMPLE)

    @property
    def skip_notice(self) -> str:
        """What is shown in place of figures if the line's server is missing, or else nothing."""
        if self.server and not shutil.which(self.server):
            return f"skipped, because {self.server} is not installed"
        return ""


LINEAR = "--check consistency.linearizable"
CAUSAL = "--check consistency.causal-convergence"
SERIALIZABLE = "--expect strong-session-serializable"
DESCRIBED = " ".join(f"--line {shlex.quote(template)}" for template in SERVICE_LINES)
CLOCKS = (
    "--line '{process} sends {message} at {vclock} => send' "
    "--line '{process} receives {message} at {vclock} => receive'"
)
KV = "--model 'kv:initial=\"\"'"
LEADERS = "--line '{process} leads term {term} => leader'"
SECTIONS = f"{LEADERS} --line 'starting test {{}} => new-run'"
RULES = (
    "--per 'queued {id} as' --per 'as task {id}' --rule 'charged at most once' "
    "--rule 'queued followed by shipped within 30s' --rule 'shipped only after charged'"
)
CHARGES = "--line 'charged {message} => deliver'"
LINES = (
    Line("register, 1000 keys", "register-1000.parquet", LINEAR, "PORCUPINE"),
    Line("register, a stale read", "register-1000-broken.parquet", LINEAR, "PORCUPINE"),
    Line("register from EDN, no flags", "register-1000.edn", "", "PORCUPINE"),
    Line("register, one key", "register-1.parquet", LINEAR, "columns"),
    Line("kv with appends, 100k", "kv-100k.parquet", LINEAR, "PORCUPINE"),
    Line("kv with appends from EDN, 100k", "kv-100k.edn", "", "PORCUPINE"),
    Line("kv with appends", "kv-1M.parquet", LINEAR, "PORCUPINE"),
    Line("compare-and-set, 100k", "cas-100k.parquet", LINEAR, "PORCUPINE"),
    Line("compare-and-set from EDN, 100k", "cas-100k.edn", "", "PORCUPINE"),
    Line("compare-and-set", "cas-1M.parquet", LINEAR, "PORCUPINE"),
    Line("timeouts, 2k", "timeouts.edn", "", "PORCUPINE"),
    Line("timeouts, 2k, a violation", "timeouts-broken.edn", "", "libraries"),
    Line("timeouts and hot keys, 20k", "timeouts-hot-keys.edn", "", "PORCUPINE"),
    Line("30 clients: cas, 2k", "timeouts-cas.edn", "", "PORCUPINE"),
    Line("30 clients: cas, a wiped key", "timeouts-cas-broken.edn", "", "PORCUPINE"),
    Line("30 clients: unique values, 20k", "timeouts-unique.edn", "", "PORCUPINE"),
    Line("30 clients: unique, a wiped key", "timeouts-unique-broken.edn", "", "PORCUPINE"),
    Line("real etcd, 10 clients, 5 keys", "etcd-10-clients.edn", "", "PORCUPINE", server="etcd"),
    Line("real etcd, 30 clients, one key", "etcd-30-clients.edn", "", "PORCUPINE", server="etcd"),
    Line("JSON documents, 20k", "documents.jsonl", "", "msgspec"),
    Line("small history", "small.edn", "", "PORCUPINE"),
    Line("small histories, 1000 files", "small-histories", "", "PORCUPINE"),
    Line("queue", "queue.parquet", LINEAR, "FASTLIN"),
    Line("stack", "stack.parquet", LINEAR, "FASTLIN"),
    Line("causal store, 100 sessions", "causal-100.parquet", CAUSAL, "AWDIT_CC"),
    Line("causal store, 1000 sessions", "causal-1000.parquet", CAUSAL, "columns"),
    Line("causal store, 1000, a violation", "causal-1000-broken.parquet", CAUSAL, "columns"),
    Line("causal check, linearizable store", "atomic-1000.parquet", CAUSAL, "columns"),
    Line("txn read committed", "transactions-20.plume", "--expect read-committed", "AWDIT_RC"),
    Line("txn causal, 20 sessions", "transactions-20.plume", "--expect causal", "AWDIT_CC"),
    Line("txn causal, 1000 sessions", "transactions-1000.parquet", "--expect causal", "columns"),
    Line("txn causal, 1000, one step each", "causal-1000.plume", "--expect causal", "libraries"),
    Line("txn serializable, 8M steps", "serializable-1M.parquet", SERIALIZABLE, "columns"),
    Line("txn serializable, hot keys, 20k", "serializable-hot-keys.plume", SERIALIZABLE, "libraries"),
    Line("txn snapshot, 10k", "snapshot-10k.parquet", "--expect strong-session-snapshot", "VERISTRONG"),
    Line("txn list-append, 100k", "lists-100k.edn", "--expect strict-serializable", "GO_ELLE"),
    Line("text: JSON Lines", "register-1000.jsonl", LINEAR, PARQUET),
    Line("text: CSV", "register-1000.csv", LINEAR, PARQUET),
    Line("text: EDN", "register-1000.edn", LINEAR, PARQUET),
    Line("mapped: key=value", "register-1000.pairs", f"{LINEAR} --from register-1000.pairs.toml", PARQUET),
    Line("mapped: prose", "register-1000.sentences", f"{LINEAR} --from register-1000.sentences.toml", PARQUET),
    Line("mapped: [lines]", "register-1000.sentences", f"{LINEAR} --from register-1000.lines.toml", PARQUET),
    Line("mapped: JSON Lines", "register-1000.nested", f"{LINEAR} --from register-1000.nested.toml", PARQUET),
    Line("clocks and channels, 10M events", "clocks.parquet", "", "columns"),
    Line("100,000 processes", "crowd.parquet", "", "columns"),
    Line("Raft, 1.18M events", "raft.parquet", "", "columns"),
    Line("ZooKeeper, 1M transactions", "zookeeper.data", "", "libraries"),
    Line("ShiViz log", "shiviz.log", "", "msgspec"),
    Line("OTLP protobuf, 1M spans", "otlp.pb", "", "protobuf"),
    Line("OTLP JSON, 1M spans", "otlp.json", "", "msgspec"),
    Line("etcd server log, 100 MB", "etcd.log", "", "msgspec"),
    Line("etcd write-ahead log, 64 MB", "etcd.wal", "", "libraries"),
    Line("first run: compare-and-set, 100k", "cas-100k.parquet", LINEAR, LATER_RUN),
    Line("first run: register from EDN", "register-1000.edn", "", LATER_RUN),
    Line("first run: Raft, 1.18M events", "raft.parquet", "", LATER_RUN),
    Line("first run: timeouts, 2k", "timeouts.edn", "", LATER_RUN),
    Line("first run: hot keys, 20k", "timeouts-hot-keys.edn", "", LATER_RUN),
    Line("everyday: --line, 50 MB", "service-50MB.log", DESCRIBED, "DuckDB"),
    Line("everyday: 20,000 vector clocks", "pairs.log", CLOCKS, "libraries"),
    Line("everyday: unknown log, 10 MB", "service.log", "",
         LIKE, ("service.log", DESCRIBED), is_unknown=True),
    Line("everyday: 100,000 ids, 3 rules", "orders-broken.log", RULES,
         LIKE, ("orders-broken.log", CHARGES)),
    Line("everyday: 30 sections", "tests.log", SECTIONS,
         LIKE, ("tests.log", LEADERS)),
    Line("everyday: a timed violation", "set-broken.jsonl", "--model set",
         LIKE, ("set-broken-numbered.jsonl", "--model set")),
    Line("everyday: plain appends, 30k", "appends.jsonl", "--model log",
         LIKE, ("appends-as-txn.jsonl", "--expect strict-serializable")),
    Line("everyday: read committed, 20k", "read-committed.jsonl", "",
         LIKE, ("read-committed.jsonl", "--expect read-committed")),
    Line("everyday: kv, 10 broken keys", "kv-50-broken.jsonl", KV,
         LIKE, ("kv-50.jsonl", KV)),
    Line("everyday: the README's report", "raft-readme.parquet", "--report report.html",
         LIKE, ("raft-readme.parquet", "")),
    Line("small history, start-up", "small.edn", "", "libraries"),
    Line("1000 assertions on 100 calls", "", "", "libraries", program=ASSERTIONS),
    Line("small trace", SAMPLE, "", "libraries"),
    Line("--help", "", "", "click"),
)  # fmt: skip


def tracekit_in(root: Path) -> list[str]:
    """The command that runs the tracekit of a checkout."""
    return ["env", f"PYTHONPATH={root}", sys.executable, "-P", "-m", "tracekit"]


def choose_lines(words: list[str]) -> list[Line]:
    """The lines that contain one of the words, or all lines if there are no words."""
    lines = [line for line in LINES if not words or any(word in line.work for word in words)]
    if not lines:
        raise SystemExit(f"no benchmark's name contains {' or '.join(words)}")
    return lines


def recording(name: str, folder: Path, scale: str = "") -> str:
    """The path of a recording, which is written if it is missing."""
    folder = folder / f"x{scale}" if scale else folder
    if name and not (folder / name).exists():
        folder.mkdir(parents=True, exist_ok=True)
        write = [sys.executable, "-m", "benchmarks.recordings", name, str(folder), scale or "1"]
        subprocess.run(write, check=True, cwd=ROOT)
    return str(folder / name)


def arguments(line: Line, path: str) -> list[str]:
    """What tracekit is asked."""
    return ["analyze", path, *shlex.split(line.options)] if line.recording else ["--help"]


def own_command(line: Line, path: str, root: Path = ROOT) -> list[str]:
    """The command that does a line's work with the tracekit of a checkout."""
    if line.program:
        return ["env", f"PYTHONPATH={root}", sys.executable, "-P", "-c", line.program]
    return [*tracekit_in(root), *arguments(line, path)]


def other_command(line: Line, folder: Path) -> tuple[str, list[str], int]:
    """The name of the second process, its command (empty if the peer is not set), and the exit code
    it must have.
    """
    path = recording(line.recording, folder)
    workload = line.recording.partition(".")[0]
    if scale := os.environ.get("SCALE"):
        return (
            f"x{scale}",
            own_command(line, recording(line.recording, folder, scale)),
            line.exit_code,
        )
    if line.other in BASELINES:
        return line.other, [*BASELINES[line.other], path], 0
    if line.other in PEERS:
        peer = shlex.split(os.environ.get(line.other, ""))
        if not peer:
            return line.other, [], line.exit_code
        reads_the_same = line.other == "PORCUPINE" and not line.recording.endswith(".parquet")
        own = path if reads_the_same else recording(f"{workload}.{PEERS[line.other]}", folder)
        return line.other, [*peer, own], line.exit_code
    if line.other == LIKE:
        like = Line(line.work, *line.like, LIKE)
        command = own_command(like, recording(like.recording, folder))
        return LIKE, command, like.exit_code
    if line.other == PARQUET:
        return (
            PARQUET,
            [
                *tracekit_in(ROOT),
                "analyze",
                recording(f"{workload}.parquet", folder),
                *LINEAR.split(),
            ],
            0,
        )
    return line.other, own_command(line, path), line.exit_code


def compare(line: Line, folder: Path) -> str:
    """Measures one line of the table, and formats it."""
    if line.skip_notice:
        return f"{line.work:<33} {line.skip_notice}"
    command = own_command(line, recording(line.recording, folder))
    name, other, exit_code = other_command(line, folder)
    ours: list[Cost] = []
    theirs: list[Cost] = []
    problem = "" if other else "is not set"
    limit = PEER_LIMIT if name in PEERS else None
    try:
        run(command, folder, line.exit_code)  # fills the caches
    except ChildProcessError as error:
        return f"{line.work:<33} tracekit {error}"
    for _ in range(PAIRS):
        ours.append(run(command, folder, line.exit_code, first_run=line.other == LATER_RUN))
        if problem:
            continue
        try:
            theirs.append(run(other, folder, exit_code, line.other == LATER_RUN != name, limit))
        except ChildProcessError as error:
            problem = str(error)
    return (
        f"{line.work:<33} {medians(ours)}   {name:<10} "
        f"{problem or f'{medians(theirs)}  {ratios(ours, theirs)}'}"
    )


def describe_machine() -> str:
    """The hardware and the versions, which belong to every published figure."""
    info = Path("/proc/cpuinfo")
    model = re.search(r"model name\s*: (.*)", info.read_text()) if info.exists() else None
    libraries = ", ".join(f"{name} {version(name)}" for name in ("numpy", "pyarrow", "llvmlite"))
    processor = model[1] if model else platform.machine()
    return f"{os.cpu_count()} cores of {processor}; Python {platform.python_version()}, {libraries}"


def main() -> None:
    """Prints the table."""
    if len(sys.argv) < 2:
        raise SystemExit(__doc__)
    folder = Path(sys.argv[1]).absolute()
    words = sys.argv[2:]
    folder.mkdir(parents=True, exist_ok=True)
    cost = "    wall      CPU   memory"
    print(
        f"{describe_machine()}\n{'1M operations or events':<33} {cost}   {'beside':<10} {cost}  "
        "ratios"
    )
    for line in choose_lines(words):
        print(compare(line, folder), flush=True)


if __name__ == "__main__":
    main()
