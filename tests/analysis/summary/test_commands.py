"""When the commands show what the logs say."""

import json
import re
from pathlib import Path

import pytest

import tracekit
from tests.analysis.summary.support import WORK, stamp, write
from tests.inputs.read.descriptions.support import command

ERROR = "ERROR the <b>scale</b> is broken"
LINES = ["{process} leads term {term} => leader", "{process} commits {index} => commit?"]
START = ["n1 leads term 1", "n1 commits 1"]


def write_unknown():
    first = stamp([*WORK * 5, ERROR], step=2)
    return list(map(str, write(first, stamp(["INFO my secret is safe", *WORK * 5], 1, step=2))))


def write_store(last_line):
    Path("run/node-logs").mkdir(parents=True)
    steps = [("write", "invoke"), ("write", "ok"), ("read", "invoke"), ("read", "ok")]
    history = (f"{{:process 0, :f :{f}, :type :{kind}, :value 1}}\n" for f, kind in steps)
    Path("run/history.edn").write_text("".join(history))
    Path("run/results.edn").write_text("{}")
    Path("run/node-logs/n0.log").write_text("\n".join([*stamp([ERROR] * 50), last_line]))


@pytest.mark.slow
def test_unknown_logs_get_one_summary_and_keep_their_codes():
    code, text = command("analyze", *write_unknown())
    assert code == 2
    assert text.count("error[TK201]") == text.count("LAST LINES") == text.count("PROPOSED") == 1
    assert f"09:00:20 {ERROR} n1.log:11" in text
    with pytest.raises(tracekit.TracekitError, match="is broken"):
        tracekit.analyze("n1.log")


def test_the_other_files_in_a_folder_of_logs_are_not_quoted():
    write_unknown()
    Path("notes.txt").write_text("the password has failed us\n")
    _, text = command("analyze", ".")
    assert ERROR in text
    assert "password" not in text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("ending", "is_shown"),
    [
        ([ERROR] * 60, True),
        ([ERROR, *WORK] * 20, True),
        ([*[ERROR] * 60, "received signal: interrupt", *WORK * 5], True),
        ([ERROR] * 7, False),
        ([*[ERROR] * 60, "n1 commits 2"], False),
        ([*[ERROR] * 60, *WORK * 20], False),
        (["sent with error=nil"] * 60, False),
        (WORK * 60, False),
    ],
)
def test_a_judged_run_gets_only_a_lasting_loop_of_errors(ending, is_shown):
    result = tracekit.analyze(write(stamp([*START, *ending])), lines=LINES)
    assert result.exit_code == 0
    assert ("ERRORS" in str(result)) == is_shown == (result.stall is not None)
    assert "LAST LINES" not in str(result)


@pytest.mark.slow
def test_the_json_has_a_loop_as_a_stall():
    result = tracekit.analyze(write(stamp([*START, *[ERROR] * 60])), lines=LINES)
    stall = result.to_json()["stall"]
    assert (stall["state"], stall["kind"]) == ("noted", "errors")
    (quote,) = stall["quotes"]
    assert list(quote.values()) == ["repeated", ERROR, "n1.log:3", "n1.log:62", 60, ["n1"]]


def test_two_bursts_of_errors_are_no_loop():
    lines = [*stamp(START), *stamp([ERROR] * 60, 2, step=0), *stamp([ERROR], 300)]
    assert not tracekit.analyze(write(lines), lines=LINES).log_summary


@pytest.mark.parametrize(("last_line", "is_shown"), [("panic: boom", True), ("goodbye", False)])
def test_a_history_that_holds_gets_only_the_panics_of_its_nodes(last_line, is_shown):
    write_store(last_line)
    code, text = command("analyze", "run")
    assert (code, last_line in text, ERROR in text) == (0, is_shown, False)


def write_page(*options):
    assert command("analyze", *write_unknown(), "--report", "run.html", *options)[0] == 2
    return Path("run.html").read_text("utf-8")


@pytest.mark.slow
def test_the_page_has_other_lines_only_if_asked():
    page = write_page()
    assert "the &lt;b&gt;scale&lt;/b&gt; is broken" in page
    assert "secret is safe" not in page
    assert "parcel" not in write_page("--report-lines", "none")


@pytest.mark.slow
def test_the_page_merges_all_lines_by_time():
    page = write_page("--report-lines", "all")
    assert re.findall(r"</b> 2031-05-06 09:00:(\d\d)", page) == [f"{k:02}" for k in range(22)]
    assert "<b>scale" not in page


@pytest.mark.slow
def test_a_page_that_is_full_keeps_the_end_of_each_log():
    write(stamp(WORK * 2000), stamp(WORK))
    options = ["--report", "run.html", "--report-lines", "all", "--report-size", "0.1"]
    command("analyze", "n1.log", "n2.log", *options)
    page = Path("run.html").read_text("utf-8")
    assert len(page) < 100_000
    assert all(text in page for text in ("<b>n1.log:4000<", "<b>n2.log:1<", "These are the last"))


@pytest.mark.slow
def test_sql_reads_the_lines_of_unknown_logs():
    query = "select file, line, time::time as clock from lines where level = 'error'"
    code, text = command("sql", *write_unknown(), query, "--format", "json")
    assert (code, json.loads(text)) == (0, [{"file": "n1.log", "line": 11, "clock": "09:00:20"}])
    assert command("sql", "n1.log", "from events")[0] == 2
    assert command("sql", "missing.log", "from lines")[0] == 2


@pytest.mark.slow
def test_sql_links_lines_to_events_records_and_heads():
    paths = write([*START, '{"level":"warn","peer":2}', "\tat a.B.c(B.java:3)", '{"cut": }', "  "])
    query = "select concat_ws(' ', head, event, level, record->>'peer') as cells from lines"
    cells = tracekit.sql(paths, query, lines=LINES)["cells"].tolist()
    assert cells == ["1 n1:0", "2 n1:1", "3 warn 2", "3 warn", "5"]


def test_sql_has_the_logs_of_a_store():
    write_store("goodbye")
    assert len(tracekit.sql("run", "from lines where file = 'n0.log'")) == 51


@pytest.mark.slow
def test_a_known_log_without_events_gets_its_own_error_and_the_summary():
    record = {"t": {"$date": "2031-05-06T09:00:00.000+00:00"}, "s": "I", "c": "REPL", "id": 1}
    write([json.dumps(record | {"ctx": "main", "msg": "still waiting"}, separators=(",", ":"))] * 9)
    code, text = command("analyze", "n1.log", "--from", "mongodb", "--report", "run.html")
    assert code == 2
    assert "names a leader" in text
    assert "9 × 09:00:00 [I] still waiting" in text
    assert "still waiting" in Path("run.html").read_text("utf-8")
