"""Brings the sample traces and MANIFEST.toml up to date: ``python sample_traces/generate.py``.

`recipes` says how each sample is made. A file that already holds the right table is left alone,
because every version of pyarrow writes slightly different bytes.
"""

from pathlib import Path

from recipes import SAMPLES
from recipes.sample import FOLDER, Sample

from tracekit.analysis.result import RunResult
from tracekit.analysis.whole import analyze
from tracekit.errors import TracekitError
from tracekit.trace.parquet import read_parquet, read_table, to_table, write_parquet
from tracekit.trace.trace import Trace


def entry(sample: Sample, result: RunResult) -> str:
    """The sample's part of the manifest."""
    lines = ["[[sample]]", f'path = "{sample.name}.parquet"', f"about = {_quoted(sample.about)}"]
    lines += [f"command = {_quoted(sample.command)}"]
    lines += [f"seed = {sample.seed}"] if sample.seed is not None else []
    lines += [f'shows = "{sample.check}: {sample.anomaly}"'] if sample.check else []
    lines += [
        f"events = {result.trace.events}",
        f'verdict = "{result.verdict}"',
        f"exit_code = {result.exit_code}",
    ]
    lines += ["", "[sample.required]"]
    lines += [f'"{check.check}" = "{check.verdict}"' for check in result.required]
    return "\n".join(lines) + "\n"


def _quoted(text: str) -> str:
    return "'" + text + "'" if "'" not in text else '"' + text + '"'


def write_if_changed(trace: Trace, path: Path) -> bool:
    """Writes a trace unless the file holds the same table and metadata.

    Returns whether it wrote.
    """
    try:
        unchanged = to_table(read_parquet(path)).equals(to_table(trace), check_metadata=True)
        unchanged &= read_table(path).schema.metadata == to_table(trace).schema.metadata
    except TracekitError:
        unchanged = False
    if not unchanged:
        write_parquet(trace, path)
    return not unchanged


def main() -> None:
    """Writes the traces that have changed, and the manifest."""
    parts = [
        (
            "# Sample traces: what each shows, how it is made again, "
            "and the verdict of every required check.\n"
        )
    ]
    for sample in SAMPLES:
        path = FOLDER / f"{sample.name}.parquet"
        if write_if_changed(sample.make(), path):
            print(f"wrote {path.name}")
        parts.append(entry(sample, analyze(read_parquet(path))))
    (FOLDER / "MANIFEST.toml").write_text("\n".join(parts))


if __name__ == "__main__":
    main()
