"""The mappings that ship with tracekit. Each is a format, as in ``--from etcd-raft``."""

from __future__ import annotations

from pathlib import Path

from tracekit.formats.format import Format

FOLDER = Path(__file__).parent / "library"
SIGNATURES = {"etcd-history": ("process", "type", "f", "key", "time", "rev", "member")}
"""Keys that identify a log when one line has them all. Other mappings must be requested, as any JSON could fit them."""


def _has_keys(head: bytes, keys: tuple[str, ...]) -> bool:
    quoted = [f'"{key}":'.encode() for key in keys]
    return any(line.startswith(b"{") and all(key in line for key in quoted) for line in head.split(b"\n"))


def _format(mapping: Path) -> Format:
    """Wraps a mapping as a format. The comment on its first line is the summary."""
    from tracekit.mappings.mapped import read_mapped

    text = mapping.read_text("utf-8")
    return Format(
        name=mapping.stem,
        summary=text.partition("\n")[0].lstrip("# "),
        can_read=lambda path, head: mapping.stem in SIGNATURES and _has_keys(head, SIGNATURES[mapping.stem]),
        read=lambda path: read_mapped(path, mapping),
        example=text,
        refines="jepsen-edn",
    )


FORMATS = tuple(_format(path) for path in sorted(FOLDER.glob("*.toml")))
