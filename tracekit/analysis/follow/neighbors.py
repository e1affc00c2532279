"""Lists the files around a followed log, to find out where its rotated files are."""

import os
import re
import stat
import zlib
from collections.abc import Iterable
from contextlib import suppress
from functools import cached_property
from pathlib import Path

from tracekit.base.descriptors import open_shared
from tracekit.base.spelling import count_shared
from tracekit.errors import TracekitError
from tracekit.inputs.find.rotation import named_alike
from tracekit.inputs.open.compression import SUFFIXES, decompressed
from tracekit.inputs.open.text import HEAD

Listing = dict[Path, os.stat_result]


class Neighbors:
    """The folder of a log at one moment.

    If the log is a symbolic link, this is the folder of its target.
    """

    def __init__(self, log: Path) -> None:
        self.is_link = log.is_symlink()
        self.target = Path(os.path.realpath(log)) if self.is_link else log
        # Rotated files may be named after the link or after its target.
        self._live_names = (self.target, self.target.parent / log.name)
        self._entries: list[Path] = []
        with suppress(OSError):
            self._entries = [
                path for path in self.target.parent.iterdir() if path not in self._live_names
            ]

    @cached_property
    def namesakes(self) -> Listing:
        """The other files whose names begin like the log's."""
        stems = tuple(live.name.partition(".")[0] for live in self._live_names)
        return stat_files(path for path in self._entries if path.name.startswith(stems))

    @cached_property
    def candidates(self) -> Listing:
        """The files that may have been the log once. A link may have pointed at any name."""
        return stat_files(self._entries) if self.is_link else self.namesakes

    @cached_property
    def rotated(self) -> dict[Path, int]:
        """The files named like the log's rotated files, with their inodes, oldest name first."""
        finished = [path for path in self.namesakes if not self._is_being_compressed(path)]
        for live in self._live_names:
            for log in named_alike({str(path): path for path in (*finished, live)}):
                if log.live == live:
                    return {
                        path: self.namesakes[path].st_ino
                        for path in log.files.values()
                        if path != live
                    }
        return {}

    def list_after(self, own: Path) -> list[Path]:
        """Returns the rotated files whose names come after that of one of them."""
        rotated = list(self.rotated)
        return rotated[rotated.index(own) + 1 :]

    def has_gap_after(self, own: Path) -> bool:
        """Whether rotation numbers show that a file between this one and the live one is gone."""
        if own not in self.rotated:
            return False
        # As a number, the live file comes after the newest rotated file.
        zeros = [live.with_name(f"{live.name}.0") for live in self._live_names]
        later = {str(path): path for path in (own, *self.list_after(own), *zeros)}
        return any(log.missing for log in named_alike(later))

    def list_similar(self, own: Path) -> list[Path]:
        """Returns the files that may have been named in the same way as a former log.

        The naming scheme may be an unknown one.

        They have as many words in their names, and start with the words that it shares with the
        live file.
        """
        words = _split_words(own)
        shared = words[: count_shared(words, _split_words(self.target))]
        similar = []
        for path in self.candidates:
            other = _split_words(path)
            is_similar = (
                own not in self.rotated
                and len(other) == len(words)
                and other[: len(shared)] == shared
            )
            if path in self.rotated or (is_similar and not self._is_being_compressed(path)):
                similar.append(path)
        return similar

    def _is_being_compressed(self, path: Path) -> bool:
        return path.with_suffix("") in self.namesakes


def _split_words(path: Path) -> list[str]:
    return re.split(r"[\W_]+", re.sub(SUFFIXES, "", path.name))


def stat_files(paths: Iterable[Path]) -> Listing:
    """Returns the status of those paths that are regular files.

    Any of them may have just been renamed.
    """
    listing = {}
    for path in paths:
        with suppress(OSError):
            listing[path] = path.stat()
    return {path: status for path, status in listing.items() if stat.S_ISREG(status.st_mode)}


def fingerprint(path: Path) -> int | None:
    """Identifies a file by its first lines, which survive renaming and compression.

    Returns None if it is unreadable.

    The fingerprint of an empty file is 0.
    """
    with (
        suppress(OSError, TracekitError),
        open_shared(path) as file,
        decompressed(file, str(path)) as stream,
    ):
        return zlib.crc32(stream.read(HEAD))
    return None
