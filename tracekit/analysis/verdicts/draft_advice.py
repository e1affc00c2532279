"""Shows the way from a draft to ``--line``, for a line that it left out or may have misread."""

import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from tracekit.analysis.verdicts.doubts import GIVE_VERBS
from tracekit.analysis.verdicts.draft_suspicions import (
    drafts_of,
    guesses_from_table,
    list_labels,
    list_rows,
)
from tracekit.base import shell
from tracekit.base.statements import Why, has_code
from tracekit.base.words import listed
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.inputs.config import Config
from tracekit.inputs.find.paths import Files
from tracekit.inputs.lines.files import LogFiles
from tracekit.inputs.open.text import read_start
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.drafts.infer import MAX_BYTES
from tracekit.inputs.read.drafts.line_shapes import is_sentence, template_of
from tracekit.inputs.read.drafts.translation import translate
from tracekit.inputs.read.language.corrections import in_own_columns, spell_source
from tracekit.inputs.read.language.mapping import UNSAVED, MappingFile
from tracekit.inputs.read.language.message_templates import MEANING, apply_templates
from tracekit.inputs.recognize.choice import ByLines
from tracekit.inputs.recognize.drafting import logs_in
from tracekit.inputs.whole.runs import read_runs
from tracekit.results import CheckResult, Violation
from tracekit.trace.provenance.accounts import DRAFTED, Shape, joint_uses
from tracekit.trace.trace import LABEL, Trace

MAX_EVENTS = 100_000
"""A larger run is not read again only to give advice."""
VERBS = {
    "raft": ("leader", "candidate", "follower", "vote"),
    "smr": ("apply",),
    "lock": ("grant", "release"),
    "atomic-commit": ("prepared", "refused", "committed", "aborted"),
    "consistency": ("read", "write", "call", "ok"),
    "snapshot": ("record", "send-marker", "receive-marker", "in-flight"),
    **dict.fromkeys(("clock", "channel"), ("send", "receive", "event")),
}
"""By family of checks, the verbs for the lines that it reads."""
AS_RECORDED = {"argument": "value", "answer": "value", "outcome": "f"}
AS_RECORDED |= dict.fromkeys(("start", "end", "duration"), "time_ns")
"""By a key of [operation], a field that its events have."""
HOW_TO_CORRECT = (
    f"To correct a column, add --line '* => FIELD={{COLUMN}}'. To correct a label, {GIVE_VERBS}."
)
OF_TEMPLATES = (
    "This rests on a guess of what these lines mean. To correct it, describe them with --line "
    "(tracekit explain lines)."
)


def with_line_advice(result: CheckResult, execution: Execution) -> CheckResult:
    """Makes a ``--line`` the first step for a check that the draft left UNKNOWN.

    This applies if the cause is a sentence that the draft did not understand.
    """
    trace = execution.trace
    has_guessed_lines = any(account.templates for account in trace.accounts)
    blamed = [
        shape
        for shape in _shapes(trace)
        if shape.example and any(shape.example in reason for reason in result.reasons)
    ]
    steps = list(result.tried)
    if blamed and (template := execution.derive(_templates).get(blamed[0].place)):
        verbs = listed(VERBS.get(result.check.partition(".")[0], ("a verb",)), "or")
        others = "the other lines that matter"
        if has_guessed_lines:
            others = "each line that READ shows as guessed"
        steps[:0] = [
            shell.quoted("--line", f"{template} => VERB{_process_setting(template, trace)}"),
            f"in that option, name the values and write {verbs} (tracekit explain lines)",
            f"add a --line for {others}, because --line replaces the guess",
        ]
    elif has_guessed_lines and has_code(result.reasons, Why.OPEN_QUESTION):
        steps.append("or check the lines that READ shows as guessed, and pass each one with --line")
    return replace(result, tried=tuple(dict.fromkeys(steps)))


def describe_guess(violation: Violation, trace: Trace, is_read: Callable[[str], bool]) -> str:
    """Says which guessed columns and labels a violation rests on, and how to correct them."""
    drafts = [draft for draft in drafts_of(trace) if draft.path == UNSAVED]
    if not any(map(guesses_from_table, drafts)):
        return OF_TEMPLATES if drafts else ""
    recorded = {field for row in list_rows(violation, trace) for field in trace.fields(row)}
    fields = {"process", *filter(is_read, recorded)}
    settings = []
    meanings = []
    for draft in filter(guesses_from_table, drafts):
        sources = in_own_columns(draft)
        settings += [
            spell_source(one)
            for one in sources
            if AS_RECORDED.get(one.target, one.target) in fields
        ]
        meanings += [_describe_label(label, draft) for label in list_labels(violation, trace)]
    columns = " ".join(filter(None, dict.fromkeys(settings)))
    guesses = filter(None, dict.fromkeys([columns, *meanings]))
    return f"This rests on a guess: {'; '.join(guesses)}. {HOW_TO_CORRECT}"


def _describe_label(label: str, draft: MappingFile) -> str | None:
    """Says what a draft takes a label to mean, if it has given it a meaning."""
    translations = (one.values or {} for one in draft.sources if draft.label in one.columns)
    meanings = [values[label] for values in translations if label in values]
    if templates := draft.layout.templates.get(draft.label):
        meanings = apply_templates(templates, Values.constant(label, 1))[MEANING].labels
    meant = " ".join(map(str, meanings))
    return f"`{label}` means {meant}" if meant else None


def steps_to_confirm(
    check: str, execution: Execution, is_confirmed: Callable[[Trace], bool]
) -> tuple[str, ...]:
    """Returns the command that turns a suspicion into a violation. It is tried, so it is true.

    is_confirmed: whether the check is violated in another reading.
    """
    trace = execution.trace
    if any(map(guesses_from_table, drafts_of(trace))) and LABEL in trace:
        return (GIVE_VERBS,)
    files = Files({_argument(path): path for path in trace.files})
    options = ["--check", check]
    if isinstance(execution.options.model, str):
        options += ["--model", execution.options.model]
    if execution.options.skew_ns:
        options += ["--skew", f"{execution.options.skew_ns}ns"]

    is_small = trace.outline is None and len(trace) <= MAX_EVENTS
    for proposed in _descriptions(check, trace) if is_small else ():
        with suppress(TracekitError, OSError):
            lines = _used_lines(proposed, files)
            if lines and any(map(is_confirmed, _read(lines, files))):
                options += [word for line in lines for word in ("--line", line)]
                command = shell.command("analyze", *shell.inputs(files.paths), *options)
                return (
                    f"if these templates are right, or once you have corrected them: {command}",
                )
    return (
        "say what the lines mean with --line (tracekit explain lines)",
        "if the guess is right, save it, delete its line `drafted = true`, and pass it with --from",
    )


def _argument(path: Path) -> str:
    is_piped = str(path) == "stdin" and not Path("stdin").exists()
    return "-" if is_piped else str(path)


def _read(lines: list[str], files: Files) -> list[Trace]:
    inputs = read_runs(files, Config(given={"from_": (ByLines(tuple(lines)),)}))
    return [] if inputs.errors else list(inputs.runs)


def _used_lines(lines: list[str], files: Files) -> list[str]:
    """Drops the templates whose lines an earlier one takes, since they would be errors."""
    optional = {re.sub(r"^.* => \S+", r"\g<0>?", line): line for line in lines}
    accounts = (account for run in _read(list(optional), files) for account in run.accounts)
    unused = {use.line for use in joint_uses(accounts) if not use.count}
    return [line for marked, line in optional.items() if marked not in unused]


def _descriptions(check: str, trace: Trace) -> Iterator[list[str]]:
    """Yields ways to say a draft in lines. Those about the check alone are tried first."""
    own = "|".join(VERBS.get(check.partition(".")[0], ()))
    is_relevant = re.compile(rf"=> (?:{own})\b")
    if check.startswith("clock."):
        is_relevant = re.compile(r"\{(?:lamport|vclock)\}")
    with suppress(TracekitError, OSError):
        logs = [log for path in trace.files for log in logs_in(path)]
        data = b"\n".join(read_start(log, MAX_BYTES // len(logs)).text for log in logs)
        for mark_time in (False, True):
            lines = [
                line
                for draft in drafts_of(trace)
                for line in translate(draft, data, mark_time=mark_time)
            ]
            relevant = list(filter(is_relevant.search, lines))
            if 0 < len(relevant) < len(lines):
                yield relevant
            if lines:
                yield lines


def templates_for_other_lines(trace: Trace) -> dict[str, str]:
    """Returns, by place, a template for each shape of sentences that a draft did not understand."""
    shapes = _shapes(trace)
    # An example may lack the start of its line, which names the process.
    lines = LogFiles(trace).quote(shape.place for shape in shapes)
    templates = {}
    for shape in shapes:
        line = lines.get(shape.place, shape.example)
        if is_sentence(line) and (template := template_of(_mask_processes(line, trace))):
            templates[shape.place] = template
    return templates


def _templates(execution: Execution) -> dict[str, str]:
    return templates_for_other_lines(execution.trace)


def _shapes(trace: Trace) -> list[Shape]:
    return [
        shape for account in trace.accounts if account.reader == DRAFTED for shape in account.shapes
    ]


def _mask_processes(line: str, trace: Trace) -> str:
    """Makes each process one value, as in the guessed lines.

    ``S{}`` would give S1 a second name.
    """
    for name in trace.processes:
        written = f"[{name}]" if " " in name else name
        if written in line and not name.isdecimal():
            line = re.sub(rf"(?<!\w){re.escape(written)}(?!\w)", "0", line)
    return line


def _process_setting(template: str, trace: Trace) -> str:
    """Returns the setting with which the guessed lines complete a name such as ``Node 1``.

    It does so only if the template needs it.
    """
    for use in joint_uses(trace.accounts):
        setting = re.search(r' process="?([^"{}]*)\{process\}\S*', use.line)
        if setting and f"{setting[1]}{{}}" in template:
            return setting[0]
    return ""
