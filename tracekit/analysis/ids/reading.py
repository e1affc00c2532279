"""Makes runs of the files that ``--per`` applies to.

An id goes through every service, so all those files are one run. A log in an unknown format gives
no events here, and is never drafted. It only becomes one of the run's files. So does a Parquet table
that no draft can read.
"""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

from tracekit.analysis.ids.tables import is_plain_parquet
from tracekit.base.words import size
from tracekit.errors import TracekitError
from tracekit.inputs.config import Config
from tracekit.inputs.find.paths import Files, existing
from tracekit.inputs.find.table_parts import as_file
from tracekit.inputs.lines.files import choose_logs, is_text
from tracekit.inputs.open.files import size_of
from tracekit.inputs.open.text import head_of
from tracekit.inputs.open.wrappers.prefixes import has_log_records
from tracekit.inputs.recognize.detection import is_declared, own_reader, recognise
from tracekit.inputs.settings import Settings
from tracekit.inputs.whole.runs import ALWAYS_RECORDINGS, Inputs
from tracekit.inputs.whole.table_file import is_only_for_ids, without_events
from tracekit.trace.parquet import MAGIC, open_parquet
from tracekit.trace.provenance.accounts import note_skipped

LOG_SUFFIXES = {".log", ".out", ".err", *ALWAYS_RECORDINGS}
MAX_BYTES = 2 * 10**9
BYTES_PER_CELL = 25
BYTES_PER_BYTE = 7
"""About this much memory is needed for each byte of a log."""

Gather = Callable[[Files, Config], Inputs]


def require_per(settings: Settings) -> None:
    """Raises TracekitError TK333 if there are rules, but no ids to apply them to."""
    if settings.rule and not settings.per:
        advice = "say where the id is, as in --per order_id or --per 'queued {id} as'"
        raise TracekitError("TK333", "a rule needs --per", at="--rule", help=advice)


def read_with_ids(
    files: Files, config: Config, room: int, read_whole: Gather, read_others: Gather
) -> Inputs:
    """Does what `read_runs` does. Raises TracekitError TK346 if a run needs more than `room` bytes.

    read_whole: reads the files of one run that are in known formats.
    read_others: reads the files that ``--per`` does not apply to.
    """
    for path in files.paths:
        require_per(config.settings(path))
    others = [path for path in files.paths if not config.settings(path).per]
    inputs = read_others(_select(files, others), config) if others else Inputs()
    inputs.errors |= files.errors
    if files.errors:
        return inputs  # A part of a run may show false violations.

    for paths in _group([path for path in files.paths if path not in others], config):
        run = _read_run(_select(files, paths), config, room, read_whole)
        inputs.runs |= run.runs
        inputs.errors |= run.errors
        inputs.skipped |= run.skipped
        inputs.unused += run.unused
    return inputs


def _select(files: Files, paths: Sequence[str]) -> Files:
    return Files({path: files.paths[path] for path in paths}, files.named.intersection(paths))


def _group(paths: Sequence[str], config: Config) -> list[list[str]]:
    """With ``--separate``, each folder is a run, or each file if they are all in one folder."""
    has_folders = len({Path(path).parent for path in paths}) > 1
    runs = defaultdict(list)
    for path in paths:
        settings = config.settings(path)
        place = Path(path).parent if has_folders else Path(path)
        runs[settings.per, place if settings.join is False else None].append(path)
    return list(runs.values())


def _read_run(files: Files, config: Config, room: int, read_whole: Gather) -> Inputs:
    files = replace(files, paths={path: as_file(file) for path, file in files.paths.items()})
    logs = set(choose_logs(map(existing, files.paths.values())))
    own = {}
    formatted = []
    for path, file in files.paths.items():
        has_format = _has_format(file)
        if has_format or file in logs or path in files.named or is_surely_log(file):
            own[path] = file
            if has_format or config.settings(path).from_ or not is_text(file):
                formatted.append(path)
    _require_room(list(own.values()), room)

    def read(paths: Sequence[str]) -> Inputs:
        if own and not paths:
            return Inputs({without_events(list(own.values())): ()})
        return read_whole(_select(files, paths or list(files.paths)), config.joining(*files.paths))

    inputs = read(formatted)
    needed = [path for path in formatted if not needs_no_draft(own[path], config.settings(path))]
    if inputs.errors and needed != formatted:
        inputs = read(needed)
    inputs.skipped = {
        path: "it does not look like a log; name it to include it"
        for path in files.paths
        if path not in own
    }
    notes = tuple(note_skipped(path, why) for path, why in inputs.skipped.items())
    inputs.runs = {
        replace(run, files=tuple(own.values()), notes=notes): tuple(own) for run in inputs.runs
    }
    return inputs


def needs_no_draft(file: Path, settings: Settings) -> bool:
    """Whether a file is a Parquet table whose rows are enough for all that the user asks."""
    return is_plain_parquet(file) and is_only_for_ids(file, settings)


def is_surely_log(file: Path) -> bool:
    """Whether a file's name or format shows that it is a log, whatever its lines look like."""
    return not LOG_SUFFIXES.isdisjoint(file.suffixes) or has_log_records(file)


def _has_format(file: Path) -> bool:
    """Whether a file is a recording with checks of its own, and not just a table or a log."""
    head = head_of(file)
    if head.startswith(MAGIC) or own_reader(file, head):
        return True
    return is_declared(file) and recognise(file, head) is not None


def _measure_as_text(file: Path) -> int:
    """Returns the bytes of a log. Parquet may be a hundredth of the size of its rows' text."""
    if not is_plain_parquet(file):
        return size_of(file)[0]
    with open_parquet(file) as table:
        return int(table.metadata.num_rows * table.metadata.num_columns * BYTES_PER_CELL)


def _require_room(files: Sequence[Path], room: int) -> None:
    total = sum(map(_measure_as_text, files))
    if total > MAX_BYTES:
        summary = f"--per takes at most {size(MAX_BYTES)} of logs"
        raise TracekitError("TK346", summary, found=size(total), help="check a shorter period")
    needed = BYTES_PER_BYTE * total
    if needed > room:
        raise TracekitError(
            "TK346",
            "--per needs the whole run in memory",
            found=f"logs that need about {size(needed)}, with {size(room)} available",
            help="raise --max-memory, or check a shorter period",
        )
