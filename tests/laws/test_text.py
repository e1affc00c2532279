"""How a text is encoded or decorated changes no verdict, and undecoded text never passes."""

import gzip
import json
import random
import shutil
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tests.analysis.follow.compare import Script, follow
from tests.analysis.parts.forcing import analyze, force_parts
from tests.inputs.read.mappings.library.system_logs import REAL
from tests.inputs.support import events, run, save
from tracekit.inputs.open.pieces import Text
from tracekit.inputs.open.text import HEAD, head_of, read_start, read_text
from tracekit.inputs.recognize.choice import ByLines, as_options
from tracekit.trace.provenance.accounts import NOT_DECODED

LEADER = "{process} leads term {term} => leader"
HEALTHY = "n1 leads term 3\nn2 leads term 4\n"
RIVAL = "n3 leads term 4\n"
CHATTER = f"{'tick ' * 200}\n" * (HEAD // 1000 + 1)
WIDE = ["utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be", "utf-16", "utf-32"]
ESCAPES = [
    "\x1b[K",
    "\x1b[38:5:196m",
    "\x1b[?25l",
    "\x1b[2 q",
    "\x1b(B\x1b[m\x0f",
    "\x1b7",
    "\x1b]0;a title\x07",
    "\x1b]8;;file:///a.log\x1b\\",
]
UNDECODABLE = {
    "appended UTF-16": RIVAL.encode("utf-16"),
    "appended UTF-32": RIVAL.encode("utf-32-be"),
    "EBCDIC": "server n3 now leads term 4\n".encode("cp037"),
    "encrypted": random.Random(0).randbytes(3000),
    "a damaged letter": b"n3 le\xffds term 4\n",
}
DATABASE = bytes(range(1, 9)) + bytes(40) + random.Random(0).randbytes(3000)


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def exit_code(data, *lines):
    save({"a.log": data})
    return tracekit.analyze("a.log", lines=lines or LEADER).exit_code


@pytest.fixture(params=["whole", "in parts", "followed"])
def judge(request, monkeypatch, capsys):
    """Gives the exit code for a log of leaders, in each way of reading."""
    choices = (ByLines((LEADER,)),)

    def in_parts(data):
        save({"a.log": data})
        force_parts(monkeypatch, 80, 30_000)
        return analyze(capsys, "a.log", *as_options(choices))[0]

    def followed(data):
        script = Script([data[:HEAD], data[HEAD:-9], data[-9:]])
        return follow({"a.log": script}, from_=choices)[0].exit_code

    return {"whole": exit_code, "in parts": in_parts, "followed": followed}[request.param]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", *WIDE])
def test_a_file_its_start_and_its_pieces_have_the_same_text(encoding, monkeypatch):
    monkeypatch.setattr("tracekit.inputs.open.pieces.PIECE", 16)
    decorated = "".join(f"{code}é 写{code}入 1{code}\n" for code in ESCAPES) + ESCAPES[0]
    clean = "é 写入 1\n".encode() * len(ESCAPES)
    path = Path("a.gz")
    path.write_bytes(gzip.compress(decorated.encode(encoding)))
    text = Text(path)
    assert b"".join(piece.data for piece in text.pieces()) == clean
    assert text.ends_with_feed
    assert read_text(path) == read_start(path, HEAD).text == clean


def test_an_unfinished_escape_sequence_takes_no_text_with_it():
    data = b"\x1b]0;title\nn1 leads\x07\n\x1b[3\nm\x1b\n"
    save({"a.log": data})
    assert read_text(Path("a.log")) == data


@pytest.mark.slow
@pytest.mark.parametrize("before", ["", CHATTER], ids=["early", "late"])
def test_escape_sequences_hide_no_event(judge, before):
    rival = RIVAL.replace("ea", f"e{''.join(ESCAPES)}a")
    assert judge(f"{HEALTHY}{before}{rival}".encode()) == 1


WRAPPERS = {
    "docker": lambda line: json.dumps({"log": f"{line}\n", "stream": "stdout"}),
    "journald": lambda line: json.dumps(
        {"__REALTIME_TIMESTAMP": "1772712000000000", "MESSAGE": list(line.encode())}
    ),
    "rsyslog": lambda line: "Mar  5 12:00:00 db raft[412]: " + line.replace("\x1b", "#033"),
    "cut by the runtime": lambda line: (
        f"2026-03-05T12:00:00Z stdout P {line[:7]}\n2026-03-05T12:00:00Z stdout F {line[7:]}"
    ),
}


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("wrapper", WRAPPERS)
def test_escape_sequences_are_removed_after_unwrapping(wrapper):
    lines = [*HEALTHY.splitlines(), "n3 le\x1b[Kads term 4"]
    assert exit_code("".join(f"{WRAPPERS[wrapper](line)}\n" for line in lines)) == 1


def test_a_template_may_be_copied_with_its_escape_sequences():
    log, template = (text.replace("leads", "\x1b[Kleads") for text in (HEALTHY + RIVAL, LEADER))
    assert exit_code(log, template) == 1


def test_exported_csv_keeps_the_escape_sequences_in_its_values():
    key = "\x1b[31mx\x1b[2J"
    rows = [json.dumps(event | {"key": key}) for event in events(stale=False)]
    save({"a.jsonl": "\n".join([*rows, ""])})
    assert run("convert a.jsonl -o a.csv")[0] == 0
    assert tracekit.read_trace("a.csv").get("key").at(0) == key


@pytest.mark.slow
@pytest.mark.parametrize("encoding", WIDE)
def test_wide_text_is_read(encoding):
    assert exit_code(HEALTHY.encode(encoding)) == 0
    assert exit_code((HEALTHY + RIVAL).encode(encoding)) == 1


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("encoding", WIDE)
@pytest.mark.parametrize("word", ["won", "当选", "leads term"])
def test_a_line_of_utf_8_in_wide_text_is_refused(encoding, word):
    healthy, rival, line = (text.replace("leads term", word) for text in (HEALTHY, RIVAL, LEADER))
    after = healthy.encode(encoding) if word == "leads term" else b""
    with pytest.raises(tracekit.TracekitError, match="has lines in another encoding"):
        exit_code(healthy.encode(encoding) + rival.encode() + after, line)


@pytest.mark.parametrize("mark", [b"", b"\xef\xbb\xbf"])
def test_names_that_differ_in_one_odd_byte_stay_distinct(mark):
    assert exit_code(mark + b"n\xe9 leads term 3\nn\xe8 leads term 3\n") == 1


@pytest.mark.parametrize("start", [b"\0", b"-\0", b"-\0\0\0"])
def test_stray_zeros_do_not_make_a_text_wide(start):
    assert exit_code(start + f"\n{HEALTHY}{RIVAL}".encode()) == 1


def test_wide_text_without_a_mark_is_refused_by_name_if_it_is_followed():
    with pytest.raises(tracekit.TracekitError, match="UTF-16"):
        follow({"a.log": Script([HEALTHY.encode("utf-16-le")])}, from_=(ByLines((LEADER,)),))


@pytest.mark.sweep(slow=5)
@pytest.mark.parametrize("name", UNDECODABLE)
def test_undecoded_lines_block_a_pass(judge, name):
    assert judge((HEALTHY + CHATTER).encode() + UNDECODABLE[name] + b"\n") == 3


def test_undecoded_lines_excuse_no_violation():
    assert exit_code((HEALTHY + RIVAL).encode() + UNDECODABLE["encrypted"]) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("word", "encoding"),
    [("成为领导", "gbk"), ("リーダー", "shift_jis"), ("лидер", "cp1251"), ("został", "cp1250")],
)
def test_a_templates_words_in_an_unknown_encoding_block_a_pass(word, encoding):
    healthy, rival, line = (text.replace("leads term", word) for text in (HEALTHY, RIVAL, LEADER))
    assert exit_code(f"{healthy}José waits 5 µs\n", line) == 0
    save({"b.log": rival.encode(encoding)})
    result = tracekit.analyze(["a.log", "b.log"], lines=line)
    assert (result.exit_code, result.trace.set_aside_counts) == (3, {NOT_DECODED: 1})


@pytest.mark.slow
def test_odd_bytes_in_other_output_do_not_block_a_pass(judge):
    chatter = b"caf\xe9 ferm\xe9\nkey=\0\0\0\1 \x07\n" + "写入 größe ✓\n".encode()
    assert judge((HEALTHY + CHATTER).encode() + chatter) == 0


@pytest.mark.parametrize("word", ["won", "当选"])
def test_decorations_are_not_taken_for_a_garbled_word(word):
    healthy, line = (text.replace("leads term", word) for text in (HEALTHY, LEADER))
    assert exit_code(f"{healthy}»»» wait ······ ±5°\xa0\xa0\xa0\nkey=\0\0\0\1\n", line) == 0


@pytest.mark.slow
def test_lines_of_raw_data_can_be_ignored():
    data = HEALTHY.encode() + b"payload " + b"\0a" * 20 + b"\n"
    assert exit_code(data) == 3
    assert exit_code(data, LEADER, "payload ... => ignore") == 0


@pytest.mark.slow
def test_a_file_that_is_named_like_the_logs_is_not_taken_for_a_database():
    save({"logs/a.log": HEALTHY, "logs/b.log": bytes(100) + RIVAL.encode("utf-16-le")})
    assert tracekit.analyze("logs", lines=LEADER).exit_code == 3


@pytest.mark.slow
def test_a_database_is_skipped_unless_it_is_named():
    save({"logs/a.log": HEALTHY, "logs/raft.db": DATABASE})
    assert tracekit.analyze("logs", lines=LEADER).exit_code == 0
    assert tracekit.analyze(["logs/a.log", "logs/raft.db"], lines=LEADER).exit_code == 3


@pytest.mark.slow
@pytest.mark.parametrize("command", ["analyze logs", "analyze logs --from hashicorp-raft"])
def test_a_servers_mapping_does_not_ignore_undecoded_text(command):
    shutil.copytree(REAL / "consul", "logs")
    log = min(Path("logs").iterdir())
    text = read_text(log)
    save({"logs/raft.db": DATABASE})
    assert run(command)[0] == 0

    log.write_bytes(text + UNDECODABLE["appended UTF-16"])
    assert run(command)[0] == 3

    log.write_bytes(text.decode().encode("cp037"))
    code, output = run(command)
    assert code == 2
    assert "the text cannot be decoded" in output


def last_call(text, template):
    save({"a.log": f"{text}\n"})
    trace = tracekit.read_trace("a.log", lines=f"{template} => write took=0")
    return trace.processes, trace.get("value").at(0)


@pytest.mark.sweep(quick=1, slow=7)
@pytest.mark.parametrize("mark", ",;=()[]{}<>\"'|#.:!?-")
def test_full_width_punctuation_ends_a_value_as_its_ascii_form_does(mark):
    full_width = chr(ord(mark) + 0xFEE0)
    for one in (mark, full_width):
        call = last_call(f"12:00:01 bob put 2{one} done", "{process} put {value}")
        assert call == (("bob",), 2)


def test_full_width_punctuation_needs_no_blank_beside_it():
    call = last_call("12:00:01 信息，bob 写入 2。完成", "{process} 写入 {value}")
    assert call == (("bob",), 2)


def test_a_value_keeps_its_punctuation_if_the_template_says_where_it_ends():
    _, value = last_call("12:00:01 bob put 你好，世界 ok", "{process} put {value} ok")
    assert json.loads(value) == "你好，世界"


@pytest.mark.parametrize("signature", [b"PAR1", b"Obj\x01", b"FEA1", b"JEPSEN", b"%PDF-1"])
def test_a_signature_decides_before_an_encoding_is_guessed(signature):
    data = signature + "n1 leads term 3\n".encode("utf-16-le")
    save({"a.bin": data})
    assert head_of(Path("a.bin")) == data


def test_parquet_that_starts_with_small_rising_numbers_is_not_text():
    for rows in range(100, 1000, 100):
        times = sorted(random.Random(0).sample(range(1, 7 * rows + 1), rows))
        pq.write_table(pa.table({"time": times}), "a.parquet", compression="zstd")
        assert head_of(Path("a.parquet")).startswith(b"PAR1")
