"""Keeps what the servers wrote about a run, before their folder is removed."""

import shutil
from dataclasses import dataclass, field
from pathlib import Path

from tracekit.errors import TracekitError
from tracekit.inputs.find.paths import KEPT_LOGS
from tracekit.record.cluster import Cluster, host_of
from tracekit.record.signals import uninterrupted
from tracekit.trace.recording.recovery import METADATA


@dataclass
class ServerFiles:
    """The copies in `folder`.

    logs: what each server printed.
    traces: the files to analyze with the history.
    """

    folder: Path
    logs: list[Path] = field(default_factory=list)
    traces: list[Path] = field(default_factory=list)

    def keep(self, cluster: Cluster) -> None:
        """Kills the servers, so that their files are final, and copies them."""
        with uninterrupted():
            running = list(host_of(cluster).processes)
            # Otherwise the survivors would log the loss of the first as a fault.
            for name in running:
                cluster.pause(name)
            for name in running:
                cluster.kill(name)
            for log in sorted(cluster.folder.glob("*.log")):
                self.logs.append(self._copy(log, cluster))
            (self.folder / KEPT_LOGS).touch()
            for node in dict.fromkeys([*cluster.nodes, *running]):
                self.traces += [self._copy(trace, cluster) for trace in _find_traces(cluster, node)]

    def _copy(self, file: Path, cluster: Cluster) -> Path:
        copy = self.folder / file.relative_to(cluster.folder)
        copy.parent.mkdir(parents=True, exist_ok=True)
        return shutil.copyfile(file, copy)


def require_own_logs(folder: Path, history: Path) -> None:
    """Raises TracekitError TK305 if the servers' logs could replace those of somebody else.

    The logs of an earlier recording have its mark in their folder, or else its history.
    """
    is_recording = (folder / KEPT_LOGS).exists() or history.exists()
    logs = [] if is_recording else sorted(folder.glob("n[0-9]*.log"))
    if logs:
        raise TracekitError(
            "TK305",
            "the servers' logs would overwrite one that tracekit did not record",
            at=str(logs[0]),
            help="move it, or use another name for -o",
        )


def require_traces(cluster: Cluster) -> None:
    """Raises TracekitError TK505 if a node has not written the trace that its cluster announces."""
    for node in cluster.nodes:
        if cluster.traces and not _find_traces(cluster, node):
            summary = f"{node} wrote no file that matches {cluster.traces}"
            advice = "let each node write its trace to its working directory, or correct `traces`"
            raise TracekitError("TK505", summary, at=type(cluster).__name__, help=advice)


def _find_traces(cluster: Cluster, node: str) -> list[Path]:
    files = sorted(filter(Path.is_file, (cluster.folder / node).glob(cluster.traces or "*.jsonl")))
    # A server may keep its data as JSON Lines too.
    return files if cluster.traces else list(filter(_is_trace, files))


def _is_trace(path: Path) -> bool:
    with path.open("rb") as file:
        return file.read(len(METADATA)) == METADATA
