"""An unknown log shows its shapes, as options and as a table that are ready to edit."""

import codecs
import gzip
import random
import re
import shlex
import sys
import tomllib

import pyarrow as pa
import pytest
from click.testing import CliRunner

import tracekit
from tracekit.cli.main import tracekit_command
from tracekit.inputs.read.descriptions.matching.templates import compile_line
from tracekit.inputs.read.drafts.line_shapes import find_shapes
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import parse_line
from tracekit.inputs.recognize import suggestions as unknown_logs
from tracekit.inputs.recognize.suggestions import LogShapes

LOG = (
    "10:00:01 INFO k1 ist's in Runde 4\n10:00:02 INFO k2 wartet auf $HOME\n"
    "10:00:03 WARN k2 ist's in Runde 4\n"
)
PIECES = [
    *re.findall(
        r"\S+",
        "ab cd A B T3 n1 7 -1 2.5ms 10:00:01 INFO [1,2] {a:1} {x} {} {x...} ... .. "
        "=> \\n größe 节点 节点1 x_y ٣",
    ),
    *"{}[]()<>\"'\\.,:;=-*#|/@?\t\x1b\x00\xa0\u2003\u202e→",
    *" " * 25,
]


def run(*arguments):
    return CliRunner().invoke(tracekit_command, list(map(str, arguments)), standalone_mode=False)


def templates(lines):
    return [shape.template for shape in find_shapes(lines)]


def assert_templates_match(lines):
    for shape in find_shapes(lines):
        line = parse_line(f"{shape.template} => event")
        own = [lines[position] for position in shape.lines]
        assert shape.template.isprintable() and not line.placeholders and line.height == 1, own
        assert compile_line(line, Description((line,))).found.found_in(pa.array(own)).all(), (
            shape.template,
            own,
        )


def random_lines(seed):
    rng = random.Random(seed)
    lines = []
    for _ in range(60):
        pieces = rng.choices(PIECES, k=rng.choice([2, 5, 9, 14]))
        position = rng.randrange(len(pieces))
        for _ in range(3):
            pieces[position] = rng.choice(PIECES[:8])
            lines.append("".join(pieces))
    return lines


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_every_template_matches_the_lines_that_it_was_made_from(seed):
    assert_templates_match(random_lines(seed))


def test_long_lines_get_valid_templates():
    assert_templates_match(
        ["a=1 " * 500, "word " * 500, "x" * 5000, "{" * 100 + "a", "lengthy-word-" * 40 + " b" * 99]
    )


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (["[2025-01-02 10:00:00.5] [INFO] n1 at [1, 0] id=9f-3a"], ["{} at {} id={}"]),
        (["2025-01-02 10:00:00,123 - WARN - S1 wins T2"], ["S{} wins T{}"]),
        (["sent by A", "sent by B"], ["sent by {}"]),
        (["got 1 back", "got nil back"], ["got {} back"]),
        (["n1 enters cs", "n1 leaves cs"], ["{} enters cs", "{} leaves cs"]),
        (
            [f"{who} {does}" for who in ("ann", "bob", "eve") for does in ("locks", "unlocks")],
            ["{} locks", "{} unlocks"],
        ),
        (["=====", ""], []),
        (["cache is {'a': 'b'}", "cache is {'a': 'b', 'c': [1]}"], ["cache is {}"]),
        (['said "no way" (too late)', "said 'ok' (a, b)"], ["said {} {}"]),
        (["[Boss] it's Ann's turn (clock: 3)"], ["[Boss] it's Ann's turn (clock: {})"]),
        (['at=3 msg="door opened"'], ['at={} msg="door opened"']),
        (["Phase1b for 7", "Phase2b for 7"], ["Phase1b for {}", "Phase2b for {}"]),
        (["step1 of 7", "undo of 7", "redo of 7"], ["{} of {}", "undo of {}", "redo of {}"]),
        (["STEP1 of 7", "UNDO of 7"], ["{} of {}", "UNDO of {}"]),
    ],
)
def test_values_become_placeholders(lines, expected):
    assert templates(lines) == expected


def test_shapes_do_not_depend_on_the_language():
    lines = [
        f"{who} became {role} in term 1"
        for who in ("ann", "bob", "eve")
        for role in ("leader", "follower")
    ]
    foreign = templates(codecs.encode(line, "rot13") for line in lines)
    assert [codecs.decode(template, "rot13") for template in foreign] == templates(lines)


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="the quoting is that of a POSIX shell")
@pytest.mark.parametrize(("options", "code"), [((), 2), (("--from", "infer"), 3)])
def test_a_suggested_option_needs_only_names_and_a_verb(tmp_path, options, code):
    (tmp_path / "a.log").write_text(LOG)
    result = run("analyze", tmp_path / "a.log", *options)
    assert result.return_value == code and "tracekit explain lines" in result.output
    option, line = shlex.split(re.search("(--line .*Runde.*)", result.output)[1])
    edited = line.format("{process}", "{term}").replace("VERB", "leader")
    assert "k1 and k2 both led term 4" in run("analyze", tmp_path / "a.log", option, edited).output


@pytest.mark.slow
def test_many_files_share_one_screen_with_the_rarest_shape(tmp_path):
    chatter = "".join(f"{'bla ' * length}1\n" for length in range(1, 30))
    for number in range(12):
        (tmp_path / f"{number}.log").write_text(chatter)
    (tmp_path / "last.log.gz").write_bytes(
        gzip.compress(b"\x1b[31mganz selten\x1b[0m und ziemlich \x07 laut 5\n")
    )
    output = run("analyze", tmp_path).output
    assert output.count("error[TK201]") == 1 and len(output.splitlines()) < 36
    assert "ganz selten und ziemlich ... laut {} => VERB" in output


@pytest.mark.slow
def test_infer_lists_every_shape_for_editing(tmp_path):
    (tmp_path / "a.log").write_text(LOG)
    table = run("convert", tmp_path / "a.log", "--infer").stdout
    assert tomllib.loads(table) == {
        "lines": {"{} ist's in Runde {}": "", "{} wartet auf $HOME": ""}
    }
    assert "# 2 × 10:00:01 INFO k1" in table
    edited = table.replace(
        '{} ist\'s in Runde {}" = ""', '{process} ist\'s in Runde {term}" = "leader"'
    )
    (tmp_path / "a.toml").write_text(edited, encoding="utf-8")
    assert run("analyze", tmp_path / "a.log", "--from", tmp_path / "a.toml").return_value == 1


def test_only_the_start_of_a_large_log_is_surveyed(tmp_path, monkeypatch):
    monkeypatch.setattr(unknown_logs, "MAX_BYTES", len(LOG) + 20)
    (tmp_path / "a.log").write_text(LOG * 100)
    assert LogShapes([tmp_path / "a.log"]).summary.startswith(
        "2 kinds of line in the first 3 lines"
    )


def test_a_skipped_file_is_not_surveyed(tmp_path, monkeypatch):
    monkeypatch.delattr(unknown_logs, "LogShapes")
    (tmp_path / "a.log").write_text(LOG)
    (tmp_path / "run.jsonl").write_text('{"process": "a", "kind": "internal"}\n')
    assert "skipped" in run("analyze", tmp_path).output


@pytest.mark.parametrize(("log", "is_json"), [('{"msg": "quoted"}\n', True), (LOG, False)])
def test_only_a_json_log_is_sent_to_the_json_guide(tmp_path, log, is_json):
    (tmp_path / "a.log").write_text(log)
    advice = LogShapes([tmp_path / "a.log"]).as_options()
    assert ("tracekit explain tables" in advice) == is_json


def suggest(folder, lines):
    """Returns the suggested options for a log."""
    (folder / "a.log").write_text("\n".join([*lines, ""]))
    advice = LogShapes([folder / "a.log"]).as_options().splitlines()
    assert len(advice) <= 8 and max(map(len, advice)) <= 100
    return [shlex.split(line)[1] for line in advice[1:-1]]


def elections(stands="starts an election in term {term}", wins="m{n} is now leader of term {term}"):
    lines = []
    for term in range(1, 5):
        n = term % 3
        lines.append(f"m{n} " + stands.format(term=term, old=term - 1))
        lines.append(f"m{(n + 1) % 3} casts its vote for m{n} in term {term}")
        lines.append(f"m{(n + 2) % 3} refuses its vote for m{n} in term {term}")
        lines += wins.format(n=n, term=term).splitlines()
        lines.append(f"m{n} wrote x {term}")
    return lines


@pytest.mark.slow
@pytest.mark.parametrize(("more", "code"), [([], 0), (["m2 is now leader of term 4"], 1)])
def test_guessed_raft_options_work_as_they_are(tmp_path, more, code):
    options = suggest(tmp_path, elections() + more)
    assert [option.split()[-1] for option in options] == ["leader", "vote", "candidate"]
    assert tracekit.analyze(tmp_path / "a.log", lines=options).exit_code == code


@pytest.mark.parametrize(
    ("lines", "verbs"),
    [
        (elections(stands="starts an election in term {old}"), {"leader", "vote"}),
        (elections(wins="m{n} rules"), {"VERB"}),
        (elections(wins="m7 is now leader of term {term}"), {"VERB"}),
        (elections(wins="m0 won election, term {term}\nm1 won election, term {term}"), {"VERB"}),
        (elections() * 2, {"VERB"}),
        (["=== RUN   TestA", *elections()] * 2, {"new-run", "leader", "vote", "candidate"}),
        (["c1 wrote x 1", "c2 read x 1"], {"VERB"}),
    ],
)
def test_a_verb_is_filled_in_only_if_the_log_supports_it(tmp_path, lines, verbs):
    assert {option.split()[-1] for option in suggest(tmp_path, lines)} == verbs


@pytest.mark.parametrize("time", ["", "10:00:00 "])
def test_stack_frames_and_compiler_output_are_not_suggested(tmp_path, time):
    build = ["warning: 2 unused imports", "  --> src/oven.rs:3:5", "Welcome to the bakery"]
    dump = ["main.bake(0xc01)", "\t/src/oven.go:12 +0x1d"] * 4
    events = [f"{time}oven {n} is hot" for n in range(3)]
    assert suggest(tmp_path, build + events + dump) == ["oven {} is hot => VERB"]


def test_a_json_record_is_suggested_by_its_message(tmp_path):
    record = '{"ts":1,"level":"info","msg":"oven lit","heat":{"top":200}}'
    assert suggest(tmp_path, [record]) == ['"msg":"oven lit" => VERB']


DUMPS = {
    "go": [
        "SIGQUIT: quit",
        "PC=0x46e1a1 m=0 sigcode=0",
        "",
        "goroutine 1 [running]:",
        "main.bake(0xc01)",
        "\t/src/oven.go:12 +0x1d",
        "rax    0xca",
    ],
    "java": [
        'Exception in thread "main" java.lang.IllegalStateException: cold',
        "\tat shop.Oven.bake(Oven.java:12)",
    ],
    "python": [
        "Traceback (most recent call last):",
        '  File "oven.py", line 12, in bake',
        "    heat(oven)",
        "ValueError: too cold",
    ],
    "registers": ["10:00:00 RAX: 0000000000000001 RBX: ffff8801d9a3c000"] * 2,
    "numbers": ["10:00:00 cpu 1 2 3 4 5 6"] * 2,
}


@pytest.mark.parametrize("name", DUMPS)
def test_a_dump_gets_no_template(tmp_path, name):
    events = ["10:00:00 oven 1 is hot"] * 2
    assert suggest(tmp_path, events + DUMPS[name]) == ["oven {} is hot => VERB"]
    (tmp_path / "a.log").write_text("\n".join(DUMPS[name]))
    assert LogShapes([tmp_path / "a.log"]).as_options() == unknown_logs.NO_EVENTS


def test_a_line_of_keys_and_numbers_gets_a_template(tmp_path):
    assert suggest(tmp_path, ["oven=1 heat=200"]) == ["oven={} heat={} => VERB"]


def test_few_templates_are_suggested_and_messages_come_first(tmp_path):
    chatter = [f"{'bla ' * length}1" for length in range(1, 9)]
    options = suggest(tmp_path, [*chatter[:4] * 3, *["sent bread to n2"] * 2, *chatter[4:]])
    assert len(options) == 4 and options[0] == "sent bread to {} => VERB"
