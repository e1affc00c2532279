"""Reads the logs in several files.

What cannot be decided for one file alone is decided here: drafts and rotation.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from tracekit.base.memory import sharing_results
from tracekit.base.statements import Assumed
from tracekit.base.words import listed
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.find.paths import existing
from tracekit.inputs.find.table_parts import as_file
from tracekit.inputs.open.wrappers.prefixes import has_log_records
from tracekit.inputs.recognize.catalog import find_format
from tracekit.inputs.recognize.choice import ByDraft, ByFormat, Choice, corrections_of
from tracekit.inputs.recognize.detection import is_declared
from tracekit.inputs.recognize.drafting import (
    describe_unused,
    draft_of,
    is_table,
    kinds_of,
    logs_in,
)
from tracekit.inputs.recognize.near_traces import Outcome, choose_reading, needs_draft, readers_of
from tracekit.inputs.whole.one_file import Reader, read_span_files
from tracekit.inputs.whole.one_log import MISFITS
from tracekit.inputs.whole.workers import count_tasks, share
from tracekit.trace.files.storage import VirtualPath
from tracekit.trace.provenance.accounts import DRAFTED, Account
from tracekit.trace.provenance.guesses import Alternative, Guess, in_every_reading
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.assemble.continuation import confirmed, continued, find_by_content
lazy from tracekit.inputs.assemble.grouping import is_mapped
lazy from tracekit.inputs.assemble.name_collisions import choose_renamings
lazy from tracekit.inputs.find.rotation import has_live_file, named_alike
lazy from tracekit.inputs.read.drafts.infer import Draft
lazy from tracekit.inputs.recognize.kinds_of_logs import NO_EVENTS
lazy from tracekit.inputs.recognize.server_logs import skip
lazy from tracekit.inputs.recognize.siblings import written_like
lazy from tracekit.inputs.whole.guessed_lines import with_guessed_lines
lazy from tracekit.inputs.whole.row_kinds.proposing import propose_draft
lazy from tracekit.trace.damage.torn import with_marks_of
lazy from tracekit.trace.provenance.proposals import Proposal, name_mapping

if TYPE_CHECKING:
    from tracekit.inputs.find.rotation import Rotated

MAX_SHARED_BYTES = 4 << 20
"""Files up to this size may be read side by side. A larger one keeps all processors busy by
itself."""

Paths = tuple[str, ...]
Origins = dict[Trace, Paths]
"""Traces, each with the files that it was read from."""


@dataclass
class Logs:
    """Reads files that have the same settings.

    Attributes
    ----------
    choices: what ``--from`` and ``--line`` say.
    join: what ``--join`` or ``--separate`` says.
    named: the files that the user has named. Only these and tables are drafted without
        ``--from infer``.
    about: what the settings say that the logs are about; see `Settings.subjects`.
    in_parallel: whether `read` has no effect but its result, so that other processes may call it.
    join_logs: joins the logs of a run. Without it, a draft is not translated into lines.
    """

    _: KW_ONLY
    read: Reader
    choices: Sequence[Choice]
    join: bool | None
    named: Collection[str] = field(default_factory=set)
    about: Collection[str] = ()
    in_parallel: bool = False
    join_logs: Callable[[list[Trace]], Trace] | None = None
    _renamings: dict[Path, Choice] = field(default_factory=dict)
    """The mapping, with its `file_names`, for each file whose process has been renamed."""

    def read_all(self, files: Mapping[str, Path]) -> tuple[Origins, dict[str, TracekitError]]:
        """Returns the logs, and the errors by path.

        Raises TracekitError TK3xx for a wrong setting.
        """
        if self.join is not False and (
            spans := read_span_files(list(files.values()), self.choices)
        ):
            return dict.fromkeys(spans, tuple(files)), {}
        outcomes = self._read_each({(path,): file for path, file in files.items()})
        if self.join is not False and len(files) > 1:
            outcomes = self._put_together(files, outcomes)
        logs = {
            log: paths
            for paths, found in outcomes.items()
            if isinstance(found, list)
            for log in found
        }
        return logs, {
            paths[0]: error for paths, error in outcomes.items() if isinstance(error, TracekitError)
        }

    def _try(self, file: Path, choices: Sequence[Choice]) -> Outcome:
        if renaming := self._renamings.get(file):
            choices = [renaming]
        try:
            return self.read(file, choices)
        except TracekitError as error:
            if error.code.startswith("TK3"):
                raise
            return error

    def _try_each(self, files: Sequence[Path], choices: Sequence[Choice]) -> list[Outcome]:
        def try_file(number: int) -> Outcome:
            return self._try(files[number], choices)

        def try_in_worker(number: int) -> Outcome:
            outcome = try_file(number)
            if isinstance(outcome, TracekitError) and outcome.code == "TK114":
                raise MemoryError  # The command as a whole may have enough.
            return outcome

        are_small = all(map(_is_small, files))
        outcomes = []
        with share(
            try_in_worker, len(files), in_parallel=self.in_parallel and are_small
        ) as workers:
            for number in range(len(files)):
                outcomes.append(workers.result(number, partial(try_file, number)))
                if are_small:  # A large file has a bar of its own.
                    count_tasks(f"reading {len(files):,} files", number + 1, len(files))
        return outcomes

    # Files that nothing recognizes

    @sharing_results()  # A file is recognized again before it is drafted.
    def _read_each(self, files: Mapping[Paths, Path]) -> dict[Paths, Outcome]:
        stated = [choice for choice in self.choices if not isinstance(choice, ByDraft)]
        is_asked = len(stated) < len(self.choices)
        outcomes = dict(zip(files, self._try_each(list(files.values()), stated), strict=True))
        known = {log: files[paths] for paths, log in _single_logs(outcomes).items()}
        if stated:
            unknown = {
                paths: file
                for paths, file in files.items()
                if is_asked and _is_misfit(outcomes[paths])
            }
            return outcomes | self._read_as_drafted(unknown, known, is_asked)

        alike = self._read_like_the_others(files, outcomes)
        outcomes |= alike
        if is_asked:
            remaining = {paths: file for paths, file in files.items() if paths not in alike}
            return outcomes | self._read_as_drafted(remaining, known, is_asked)

        unknown = {paths: file for paths, file in files.items() if needs_draft(outcomes[paths])}
        # Beside a recording of another sort, a table in a folder is more likely its statistics.
        suffixes = {file.suffix for log, file in known.items() if not needs_draft([log])}
        unknown = {
            paths: file
            for paths, file in unknown.items()
            if paths[0] in self.named or (suffixes <= {file.suffix} and is_table(file))
        }
        drafted = self._read_as_drafted(unknown, known, is_asked)
        return outcomes | {
            p: choose_reading(found, outcomes[p], files[p]) for p, found in drafted.items()
        }

    def _read_like_the_others(
        self, files: Mapping[Paths, Path], outcomes: Mapping[Paths, Outcome]
    ) -> dict[Paths, Outcome]:
        """An excerpt of a server's log may lack the lines that identified the other logs."""
        unknown = [
            p
            for p, one in outcomes.items()
            if getattr(one, "kind", None) is ErrorKind.UNKNOWN_FORMAT
        ]
        logs = [
            log
            for found in outcomes.values()
            if unknown and isinstance(found, list)
            for log in found
        ]
        readers = sorted({account.reader for log in logs for account in log.accounts})
        servers = [
            ByFormat(name) for name in readers if (known := find_format(name)) and known.scattered
        ]
        again = {paths: self._try(files[paths], servers) for paths in unknown if servers}
        alike: dict[Paths, Outcome] = {
            paths: found for paths, found in again.items() if isinstance(found, list)
        }
        rest = {paths: files[paths] for paths in again if paths not in alike}
        for server in servers if rest else ():
            siblings = [
                files[paths]
                for paths, log in _single_logs(outcomes).items()
                if server.name in readers_of(log)
            ]
            alike |= self._find_idle(rest, server, siblings)
            # A file that is named like the logs and cannot be decoded is not a stray one.
            suffixes = {sibling.suffix for sibling in siblings}
            for paths, file in rest.items():
                if file.suffix in suffixes and _is_undecoded(again[paths]):
                    alike[paths] = again[paths]
        return alike

    def _find_idle(
        self, files: Mapping[Paths, Path], format: ByFormat, siblings: Sequence[Path]
    ) -> dict[Paths, Outcome]:
        """A server that never led may log no event.

        It still writes what its siblings write, and a client does not.
        """
        similar = written_like(siblings, files.values())
        outcomes = {
            paths: self._try(file, [format]) for paths, file in files.items() if file in similar
        }
        return {paths: outcome for paths, outcome in outcomes.items() if _is_idle(outcome)}

    def _read_as_drafted(
        self, files: Mapping[Paths, Path], known: Mapping[Trace, Path], is_asked: bool
    ) -> dict[Paths, Outcome]:
        """Reads files with one draft for each kind, unless they are separate runs.

        known: the logs that have been read without a draft, each with its file.
        is_asked: whether ``--from infer`` is given. If not, a draft that no check can use is
            dropped.
        """
        if self.join is not False:
            return self._draft_together(files, known, is_asked)
        outcomes: dict[Paths, Outcome] = {}
        for done, (paths, file) in enumerate(files.items(), 1):
            outcomes |= self._draft_together({paths: file}, {}, is_asked)
            count_tasks(f"guessing the format of {len(files):,} files", done, len(files))
        return outcomes

    def _draft_together(
        self, files: Mapping[Paths, Path], known: Mapping[Trace, Path], is_asked: bool
    ) -> dict[Paths, Outcome]:
        logs_of = {paths: _logs_to_draft(file, is_asked) for paths, file in files.items()}
        corrections = corrections_of(self.choices)
        is_fallback = (is_asked and len(self.choices) > 1) or bool(corrections)
        if not any(logs_of.values()) and not is_fallback:
            return {}
        redrafted = {files[paths] for paths, logs in logs_of.items() if logs}
        known = {log: file for log, file in known.items() if file not in redrafted}
        all_logs = [log for logs in logs_of.values() for log in logs]
        kinds = kinds_of(
            all_logs, self.about, known, must_check=not is_asked, corrections=corrections
        )
        drafts = {log: one for log, one in kinds.drafts().items() if is_asked or one.checkable}
        drafts_of = {
            paths: {drafts[log] for log in logs if log in drafts} for paths, logs in logs_of.items()
        }

        outcomes: dict[Paths, Outcome] = {}
        skipped: dict[Paths, Outcome] = {}
        for paths, logs in logs_of.items():
            may_have_calls = any(log not in kinds.servers.certain for log in logs)
            is_forced = is_asked and may_have_calls if logs else is_fallback
            if {drafts.get(log) for log in logs} == {NO_EVENTS}:
                skipped[paths] = skip(files[paths])
            elif drafts_of[paths] or is_forced:
                notes = describe_unused(drafts_of[paths])
                outcome = self._try(files[paths], (ByDraft(drafts, corrections),))
                if isinstance(outcome, list):
                    outcome = [_with_notes(trace, notes) for trace in outcome]
                    outcome = [kinds.servers.doubt_calls(trace, logs) for trace in outcome]
                outcomes[paths] = outcome

        drafted = {paths: outcome for paths, outcome in outcomes.items() if drafts_of[paths]}
        used = {log: draft for log, draft in drafts.items() if draft is not NO_EVENTS}
        outcomes |= self._with_guessed_lines(drafted, files, used)
        return skipped | _with_proposals(outcomes, files, logs_of, used)

    def _with_guessed_lines(
        self,
        outcomes: Mapping[Paths, Outcome],
        files: Mapping[Paths, Path],
        drafts: Mapping[Path, Draft],
    ) -> dict[Paths, Outcome]:
        """Adds the lines that READ shows, if one draft of prose has read all the files."""
        distinct = list(set(drafts.values()))
        traces = {
            paths: outcome for paths, outcome in outcomes.items() if isinstance(outcome, list)
        }
        if not self.join_logs or not traces or len(distinct) != 1 or not distinct[0].is_of_prose:
            return {}
        by_file = {files[paths]: traces.get(paths, []) for paths in outcomes}
        annotated = with_guessed_lines(by_file, distinct[0].mapping, list(drafts), self.join_logs)
        return {paths: annotated[files[paths]] for paths in traces}

    # Rotation

    def _put_together(
        self, files: Mapping[str, Path], outcomes: dict[Paths, Outcome]
    ) -> dict[Paths, Outcome]:
        """Finds the files that are one log: first those that are named so, and then any others."""
        from tracekit.inputs.find.rotation import Rotated

        rotated = self._find_by_name(files, outcomes)
        joined = self._read_joined(rotated, files, outcomes)
        sources = {
            paths: rotated[paths].live if paths in rotated else files[paths[0]] for paths in joined
        }
        if self._name_files({sources[paths]: log for paths, log in _single_logs(joined).items()}):
            outcomes = self._read_each({(path,): file for path, file in files.items()})
            joined = self._read_joined(rotated, files, outcomes)

        # Each log goes by its first file.
        logs = {paths[0]: log for paths, log in _single_logs(joined).items()}
        units = {
            paths[0]: rotated.get(paths) or Rotated(file, {paths[0]: file})
            for paths, file in sources.items()
        }
        longer = {
            tuple(log.files): log for log in find_by_content(units, logs, join=bool(self.join))
        }
        if not longer:
            return joined
        taken = {path for paths in longer for path in paths}
        others = {paths: log for paths, log in rotated.items() if taken.isdisjoint(paths)}
        return self._read_joined(others | longer, files, outcomes)

    def _name_files(self, logs: Mapping[Path, Trace]) -> bool:
        """Chooses distinct names for the files that name their process.

        Returns whether any name has changed.
        """
        if len({file.name.partition(".")[0] for file in logs}) == len(logs):
            return False
        mapped = {file: log for file, log in logs.items() if is_mapped(log)}
        if not mapped:
            return False
        self._renamings = choose_renamings(mapped, self.choices, join=bool(self.join))
        return bool(self._renamings)

    def _find_by_name(
        self, files: Mapping[str, Path], outcomes: Mapping[Paths, Outcome]
    ) -> dict[Paths, Rotated]:
        """Finds the files named like a rotated log, or whose lines name the same server."""
        rotated = {}
        regular_files = {path: file for path, file in files.items() if file.is_file()}
        for candidate in named_alike(regular_files):
            by_path = {path: outcomes[(path,)] for path in candidate.files}
            traces = {
                path: outcome[0]
                for path, outcome in by_path.items()
                if isinstance(outcome, list) and len(outcome) == 1
            }
            others = (outcome for path, outcome in by_path.items() if path not in traces)
            is_whole = all(_is_misfit(outcome) or _is_idle(outcome) for outcome in others)
            if is_whole and (log := confirmed(candidate, traces, bool(self.join))):
                rotated[tuple(log.files)] = log

        remaining = {}
        for (path,), outcome in outcomes.items():
            if not isinstance(outcome, list) or len(outcome) != 1:
                continue
            if not any(path in paths for paths in rotated):
                remaining[path] = outcome[0]
        for log in continued(files, remaining):
            rotated[tuple(log.files)] = log
        return rotated

    def _read_joined(
        self,
        rotated: Mapping[Paths, Rotated],
        files: Mapping[str, Path],
        outcomes: dict[Paths, Outcome],
    ) -> dict[Paths, Outcome]:
        """Reads the files again if some are the pieces of one log.

        outcomes: those of the single files.
        """
        if not rotated:
            return outcomes
        rest = {
            (path,): file
            for path, file in files.items()
            if not any(path in paths for paths in rotated)
        }
        again = self._read_each({paths: log.joined() for paths, log in rotated.items()} | rest)
        for paths, log in rotated.items():
            whole = again.pop(paths)
            pieces: dict[Paths, Outcome] = {(path,): outcomes[(path,)] for path in paths}
            if not isinstance(whole, list):
                again |= pieces
            elif log.is_doubtful or log.may_be_nodes:
                again |= {path: _as_own_log(piece, whole[0], log) for path, piece in pieces.items()}
            else:
                singly = [
                    trace for piece in pieces.values() if isinstance(piece, list) for trace in piece
                ]
                mark = partial(in_every_reading, partial(with_marks_of, singly))
                again[paths] = [self._as_one_log(mark(trace), log) for trace in whole]
        return dict(sorted(again.items(), key=lambda entry: list(files).index(entry[0][0])))

    def _as_one_log(self, trace: Trace, log: Rotated) -> Trace:
        names = [file.name for file in log.files.values()]
        trace = replace(
            in_every_reading(log.with_gaps, trace),
            path=f"{log.live.parent / names[0]}, {', '.join(names[1:])}",
        )
        if self.join:
            return trace
        guess = Guess(
            Assumed.READER, f"{listed(names)} are one rotated log", log.evidence, "--join"
        )
        return replace(trace, inferred=(*trace.inferred, guess))


def _with_proposals(
    outcomes: Mapping[Paths, Outcome],
    files: Mapping[Paths, Path],
    logs_of: Mapping[Paths, Sequence[Path]],
    drafts: Mapping[Path, Draft],
) -> dict[Paths, Outcome]:
    """Gives all accounts that one draft has read the same proposal, with its kinds of rows."""
    filled = dict(outcomes)
    names: list[str] = []
    for draft in dict.fromkeys(drafts.values()):
        logs = [log for log in drafts if drafts[log] == draft]
        traces = {
            paths: outcome
            for paths, outcome in filled.items()
            if isinstance(outcome, list) and any(drafts.get(log) == draft for log in logs_of[paths])
        }
        accounts = [one for some in traces.values() for trace in some for one in trace.accounts]
        if not any(_is_proposed_by(draft, account) for account in accounts):
            continue
        names.append(name_mapping(*(files[paths] for paths in traces), taken=names))
        tested = {use.line for account in accounts for use in account.templates}
        proposal = propose_draft(draft, logs, names[-1], tested)
        for paths, some in traces.items():
            filled[paths] = [_with_proposal(trace, draft, proposal) for trace in some]
    return filled


def _is_proposed_by(draft: Draft, account: Account) -> bool:
    """Whether an account has a draft's bare proposal, which may lack the draft's first lines."""
    return account.proposal is not None and draft.text.endswith(account.proposal.text)


def _with_proposal(log: Trace, draft: Draft, proposal: Proposal) -> Trace:
    accounts = (
        replace(one, proposal=proposal) if _is_proposed_by(draft, one) else one
        for one in log.accounts
    )
    return replace(log, accounts=tuple(accounts))


def draft_for(files: Mapping[str, Path], corrections: Sequence[str] = ()) -> Draft:
    """Drafts one mapping for some files, as reading them does.

    Raises TracekitError TK210 if they need several.
    """
    rotated = list(filter(has_live_file, named_alike(files)))
    whole = [
        existing(file)
        for path, file in files.items()
        if not any(path in log.files for log in rotated)
    ]
    whole = [*(log.joined() for log in rotated), *map(as_file, whole)]
    logs = [log for file in whole for log in logs_in(file)]
    servers = kinds_of(logs).servers.certain
    return draft_of([log for log in logs if log not in servers] or whole, corrections=corrections)


def _as_own_log(piece: Outcome, whole: Trace, rotated: Rotated) -> Outcome:
    """Leaves a file apart, with the reading in which it is a piece of the rotated log."""
    if not isinstance(piece, list):
        return piece

    if rotated.may_be_nodes:
        chosen = "a different process"
        evidence = "they record different processes"
        apart = "name them n1.log, n2.log and so on"
        together = f"rename the newest to {rotated.live.name}"
        reread = None  # Nodes are joined, and each would be the whole.
    else:
        chosen = "a separate run"
        evidence = "there are long pauses between them"
        apart = "--separate"
        together = "--join"
        reread = partial(replace, whole)

    one_log = Alternative(
        "they are one log", "the files are named like a rotated log", together, reread
    )
    guess = Guess(Assumed.READER, f"each file is {chosen}", evidence, apart, [one_log])
    return [replace(log, inferred=(*log.inferred, guess)) for log in piece]


def _single_logs(outcomes: Mapping[Paths, Outcome]) -> dict[Paths, Trace]:
    return {
        paths: one[0] for paths, one in outcomes.items() if isinstance(one, list) and len(one) == 1
    }


def _is_small(file: Path) -> bool:
    try:
        return not isinstance(file, VirtualPath) and file.stat().st_size <= MAX_SHARED_BYTES
    except OSError:
        return False


def _logs_to_draft(file: Path, is_asked: bool) -> list[Path]:
    with suppress(TracekitError, OSError):  # reading the file will report it
        file = as_file(existing(file))
        if is_asked or not (is_declared(file) or has_log_records(file)):
            return logs_in(file)
    return []


def _is_misfit(outcome: Outcome) -> bool:
    """Whether the file is not of the formats that were tried."""
    if isinstance(outcome, list) or _is_idle(outcome):
        return False
    return outcome.code in MISFITS or outcome.kind is ErrorKind.UNKNOWN_FORMAT


def _is_idle(outcome: Outcome) -> bool:
    return isinstance(outcome, TracekitError) and outcome.kind is ErrorKind.ALL_IGNORED


def _is_undecoded(outcome: Outcome) -> bool:
    return isinstance(outcome, TracekitError) and outcome.kind is ErrorKind.NOT_DECODED


def _with_notes(log: Trace, notes: Sequence[str]) -> Trace:
    accounts = (one.with_notes(notes) if one.reader == DRAFTED else one for one in log.accounts)
    return replace(log, accounts=tuple(accounts))
