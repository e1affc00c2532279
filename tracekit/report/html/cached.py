"""Keeps what is the same for every page in the kernel cache. Nothing of a run is stored there."""

import hashlib
import sys
from functools import cache
from pathlib import Path

import jinja2
from jinja2.bccache import Bucket

from tracekit.base.installation import digest_sources
from tracekit.kernels.compiled import cache as kernel_cache
from tracekit.report.html.packing import compress


class CompiledTemplates(jinja2.BytecodeCache):
    """Compiled templates are code, so they need a folder that is as private as the kernels'."""

    def __init__(self) -> None:
        # The compiled code also depends on the options and filters, which this package sets.
        sources = digest_sources(Path(__file__).parent)
        self._compiler = f"{sys.implementation.cache_tag} {jinja2.__version__} {sources}"

    def load_bytecode(self, bucket: Bucket) -> None:
        """Fills the bucket if its template was compiled before."""
        if code := kernel_cache.read(self._name(bucket)):
            bucket.bytecode_from_string(code)

    def dump_bytecode(self, bucket: Bucket) -> None:
        """Stores a compiled template."""
        _store(self._name(bucket), bucket.bytecode_to_string())

    def _name(self, bucket: Bucket) -> str:
        return _name_file(f"{self._compiler} {bucket.key} {bucket.checksum}", "template")


@cache
def compress_script(script: str) -> str:
    """Compresses a script like `compress`."""
    name = _name_file(script, "script")
    if stored := kernel_cache.read(name):
        return stored.decode()
    packed = compress(script.encode())
    _store(name, packed.encode())
    return packed


def _name_file(identity: str, suffix: str) -> str:
    return f"{hashlib.sha256(identity.encode()).hexdigest()[:24]}.{suffix}"


def _store(name: str, data: bytes) -> None:
    """Says nothing if there is no private folder, because little time is lost."""
    if kernel_cache.folder() is not None:
        kernel_cache.write(name, data)
