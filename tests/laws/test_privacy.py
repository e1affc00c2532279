"""What tracekit writes can be shared: it has no line that the terminal does not show, no
credentials of an endpoint, and no path of this machine.
"""

import json
import re
import shlex
import sys
from pathlib import Path

import click
import pyarrow.parquet as pq
import pytest
from click.testing import CliRunner

import tracekit
from tests.inputs.support import events, save
from tracekit.cli.main import main

pytestmark = pytest.mark.usefixtures("in_own_folder")

SECRET = r"hush[a-z]+"
LEADS = "--line '{process} leads term {term} => leader'"
LOG = """\
12:00:00.100 starting with db=postgres://app:hushstart@db/prod
12:00:01.107 n1 leads term 3 with key hushtail
12:00:01.200 login failed password=hushlogin
12:00:02.310 n2 leads term {}
"""
TABLE = "process,event,term,token\nn1,leads,3,hushcell\nn1,login,,hushrow\nn2,leads,3,hushlast\n"
ROWS = [json.dumps(row) for row in events(stale=False)]
TORN = [f'{{"process": "c1", "{word}": hush{word}' for word in ("a", "b", "c", "d", "e")]
MAPPING = '[lines]\n"{process} leads term {term}" = "leader"\n"password={word}" = "ignore"\n'
CALLS = [
    (f"c{number % 3}", "put" if number % 4 < 2 else "get", number if number % 4 < 2 else number % 2)
    for number in range(24)
]
WORDS = [f"hush{letter}" for letter in "abcdefghijklmnopqrstuvwx"]
STALE_READS = "".join(
    f"12:00:{second:02}.000 client={client} op={op} key=x value={value} auth={word}\n"
    for second, ((client, op, value), word) in enumerate(zip(CALLS, WORDS, strict=True))
)
NEAR_PUT = "12:00:30.000 client=admin put credentials hushnear\n"
CALL = "--line 'client={{process}} op={} key={{key}} value={{value}} => {}'"
INPUTS = {
    "many violations": (
        {"a.log": STALE_READS + NEAR_PUT},
        f"a.log {CALL.format('put', 'write')} {CALL.format('get', 'read')}",
    ),
    "unmatched": ({"a.log": LOG.format(4)}, f"a.log {LEADS}"),
    "violated": ({"a.log": LOG.format(3)}, f"a.log {LEADS}"),
    "near miss": (
        {"a.log": LOG.format(4) + "12:00:03.000 n1 leads in term 5 hushnear\n"},
        f"a.log {LEADS}",
    ),
    "unused template": (
        {"a.log": LOG.format(4)},
        f"a.log {LEADS} --line '{{process}} login granted => leader? term=9'",
    ),
    "ignored": ({"a.log": LOG.format(4), "m.toml": MAPPING}, "a.log --from m.toml"),
    "guessed": (
        {"a.log": LOG.replace("leads term", "became leader for term").format(4)},
        "a.log --from infer",
    ),
    "table": (
        {"a.csv": TABLE},
        "a.csv --line 'event=leads => leader process={process} term={term}'",
    ),
    "other output": ({"a.jsonl": "\n".join([*ROWS, "token: hushother", ""])}, "a.jsonl"),
    "unreadable": ({"a.jsonl": "\n".join([*ROWS[:2], *TORN, *ROWS[2:], ""])}, "a.jsonl"),
}


def run(line, given=""):
    result = CliRunner().invoke(click.command()(lambda: main(shlex.split(line))), [], input=given)
    return result.exit_code, result.stdout, result.stderr


def contents(file):
    if Path(file).suffix != ".parquet":
        return Path(file).read_text("utf-8")
    table = pq.read_table(file)
    return f"{table.schema.metadata} {table.to_pydict()}"


def verdicts(arguments):
    result = json.loads(run(f"analyze {arguments} --format json")[1])
    return {check["check"]: check["verdict"] for check in result["checks"] if check["required"]}


@pytest.mark.slow
@pytest.mark.parametrize("name", INPUTS)
def test_no_output_quotes_what_the_terminal_does_not_show(name):
    files, arguments = INPUTS[name]
    save(files)
    Path("out").mkdir()
    formats = " ".join(f"--format {one}=out/{one}" for one in ("json", "junit", "sarif", "gitlab"))
    code, terminal, error = run(f"analyze {arguments} {formats}")
    assert code != 2, error
    run(f"analyze {arguments} --baseline out/baseline.json --update-baseline")
    run(f"shrink {arguments} -o out/excerpt.parquet")
    for copy in "out/run.parquet", "out/run.jsonl", "out/run.csv":
        assert run(f"convert {arguments} -o {copy}")[0] == 0
        assert verdicts(copy) == verdicts(arguments)

    outputs = {file.name: contents(file) for file in Path("out").iterdir()}
    outputs["github"] = run(f"analyze {arguments} --format github")[1]
    log, _, options = arguments.partition(" ")
    outputs["follow"] = run(f"analyze - --follow {options} --format jsonl", files[log])[1]
    shown = set(re.findall(SECRET, terminal))
    assert shown < set(re.findall(SECRET, str(files)))
    assert {
        name for name, text in outputs.items() if set(re.findall(SECRET, text)) - shown
    } == set()


def test_unmatched_lines_keep_their_counts_and_places():
    save({"a.log": LOG.format(4)})
    result = tracekit.analyze("a.log", lines=["{process} leads term {term} => leader"])
    (account,) = result.to_json()["trace"]["inputs"]
    shapes = [(shape["place"], shape["count"], shape["example"]) for shape in account["shapes"]]
    assert shapes == [("a.log:1", 1, ""), ("a.log:3", 1, "")]


CLIENT = """
DATA = {}
class Store:
    def __init__(self, endpoint):
        self.token = endpoint.rpartition("=")[2]
        assert self.token.startswith("hush")
        self.endpoint = endpoint
    def read(self, key):
        if not DATA.get("has failed"):
            DATA["has failed"] = True
            raise OSError(f"{self.token} is no token for {self.endpoint}")
        return DATA.get(key)
    def write(self, key, value):
        DATA[key] = value
"""


@pytest.mark.slow
def test_a_recording_has_no_credentials_and_no_absolute_path(monkeypatch, tmp_path):
    save({"client.py": CLIENT})
    endpoints = ",".join(f"hushme:hushpw@store:1/?token=hush{one}" for one in "abc")
    command = (
        f"record {(tmp_path / 'client.py').as_posix()} --endpoints {endpoints} --duration 100ms "
        "--settle 10ms --timeout 60s -o run.parquet"
    )
    monkeypatch.setattr(sys, "argv", ["tracekit", *command.split()])
    code, *printed = run(command)
    assert code == 0
    stored = contents("run.parquet")
    assert "OSError: *** is no token" in stored
    assert not re.findall(SECRET, f"{printed} {stored}") and tmp_path.name not in stored
    servers = set(pq.read_table("run.parquet")["replica.server"].drop_null().to_pylist())
    assert len(servers) == 3
    assert not re.findall(SECRET, str(run(f"{command} http://store/?token=hushextra")))


@pytest.mark.slow
def test_a_simulation_stores_no_absolute_path_and_its_hint_repeats_it(monkeypatch, tmp_path):
    monkeypatch.setenv("HOME", str(tmp_path / "alice"))
    Path("alice").mkdir()
    save({"alice/f.toml": '[[fault]]\nat = "1ms"\nfault = "duplication"\nrate = 0.5\n'})
    save({"alice/ring.py": RING})
    folder = (tmp_path / "alice").as_posix()
    _, printed, _ = run(
        f"simulate {folder}/ring.py --faults {folder}/f.toml --runs 2 --operations 20 -o a.parquet"
    )
    first = contents("a.parquet")
    assert "alice" not in first
    Path("a.parquet").unlink()
    assert run(re.search("again: tracekit (.*)", printed)[1])[0] == 0
    assert contents("a.parquet") == first


RING = """
from typing import NamedTuple
from reference_impls.own import Node
class Token(NamedTuple):
    hops: int
class Ring(Node):
    claims = "lock.mutual-exclusion"
    def on_start(self):
        self.send(self.name, Token(1))
    def on_message(self, sender, token):
        self.record("lock.grant")
"""


def test_a_trace_has_no_absolute_path_of_its_reader(tmp_path):
    reader = 'def events(path):\n    yield {"verb": "leader", "process": "n1", "term": 1}\n'
    save({"reader.py": reader, "a.txt": "x\n"})
    trace = tracekit.read_trace("a.txt", f"{tmp_path / 'reader.py'}:events")
    assert [account.reader for account in trace.accounts] == ["reader.py:events"]


@pytest.mark.slow
def test_the_result_of_a_sample_does_not_tell_where_tracekit_is_installed():
    run("analyze history-stale-read --format json=r.json --report r.html")
    assert json.loads(contents("r.json"))["trace"]["path"] == "history-stale-read"
    assert "sample_traces" not in contents("r.json") + contents("r.html")
