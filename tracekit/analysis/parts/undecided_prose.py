"""Tells when a large log of prose is not worth the memory for checking it as a whole.

Most drafts of prose decide nothing, and a log needs eight times its size to show that. Parts show
it in a fixed amount. Their result is kept only if the log itself is to blame for every doubt.
"""

from pathlib import Path

from tracekit.analysis import whole
from tracekit.analysis.result import RunResult
from tracekit.analysis.verdicts.excuses import is_excusable
from tracekit.base.statements import Why, code_of, has_code
from tracekit.inputs.config import Config
from tracekit.inputs.find.paths import Files
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.text import head_of, is_binary, read_start
from tracekit.inputs.recognize.detection import recognise
from tracekit.inputs.whole.runs import read_runs
from tracekit.results import Verdict

START = 1 << 19


def starts_undecided(log: Path) -> bool:
    """Whether the first lines stay undecided. Otherwise the log would likely be read twice."""
    if not log.is_file() or is_binary(head_of(log)):
        return False
    start = MemoryPath.of_file(log, read_start(log, START, finish_line=True).text)
    if recognise(start, head_of(start)):
        return False
    inputs = read_runs(Files({log.name: start}, {log.name}), Config())
    return any(stays_undecided(whole.analyze(trace)) for trace in inputs.runs)


def stays_undecided(result: RunResult) -> bool:
    """Whether unread lines keep a draft of prose from a verdict, and splitting adds no doubt."""
    if not result.trace.is_drafted_prose or result.verdict is not Verdict.UNKNOWN:
        return False
    reasons = [reason for check in result.required for reason in check.reasons]
    others = [reason for reason in reasons if code_of(reason) != Why.INPUT_SKIPPED]
    # A doubt that may stem from splitting is never excusable.
    return has_code(reasons, Why.INPUT_SKIPPED) and all(map(is_excusable, others))
