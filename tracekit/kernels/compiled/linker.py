"""Loads an object file on Linux for x86-64 without LLVM, whose start takes 0.1 s and 50 MB.

A kernel is compiled so that it refers to everything by an absolute address, and it has no
variables. So loading it is only this: copy its sections into memory, fill in the addresses, and
make the memory executable instead of writable.
"""

from __future__ import annotations

import ctypes
import mmap
import sys
from functools import cache
from itertools import takewhile
from pathlib import Path
from struct import iter_unpack, pack_into
from typing import NamedTuple

from tracekit.kernels.compiled.symbols import (
    ELF,
    ENTRY,
    SHT_SYMTAB,
    Section,
    elf_sections,
    elf_symbols,
)

SHT_PROGBITS = 1
SHT_RELA = 4
SHF_WRITE = 1
SHF_ALLOC = 2
R_X86_64_64 = 1


class Unlinkable(Exception):
    """The file needs more than this linker does, or the system forbids it.

    LLVM may still load it, or say why not.
    """


class Image(NamedTuple):
    """The address of a loaded kernel, and the memory that holds it."""

    address: int
    memory: mmap.mmap


def is_supported() -> bool:
    """Whether this is a platform that the linker knows."""
    return bool(processor())


@cache
def processor() -> tuple[str, ...]:
    """All that the code for this processor depends on; empty unless this is Linux on x86-64."""
    if sys.platform != "linux" or sys.maxsize < 2**32 or not hasattr(mmap, "PROT_READ"):
        return ()
    try:
        # Under an emulator, the system describes the real processor, but NumPy has asked the
        # emulated one.
        from numpy._core._multiarray_umath import __cpu_features__ as features  # type: ignore[import-not-found]

        with Path("/proc/cpuinfo").open(encoding="ascii", errors="replace") as file:
            first = list(takewhile(str.strip, file))
    except (ImportError, OSError):
        return ()
    described = [
        line for line in first if line.startswith(("vendor_id", "cpu family", "model", "flags"))
    ]
    if not features.get("SSE2") or not described:
        return ()
    return *described, *(name for name, present in features.items() if present)


def link(data: bytes) -> Image:
    """Loads a kernel that `compiler` has written."""
    if not data.startswith(ELF):
        raise Unlinkable
    sections = elf_sections(data)
    offsets, size = _lay_out(sections)
    memory = mmap.mmap(-1, max(size, 1), access=mmap.ACCESS_COPY)
    base = ctypes.addressof(ctypes.c_char.from_buffer(memory))
    for number, offset in offsets.items():
        memory[offset : offset + sections[number].size] = sections[number].contents(data)

    [table] = (section for section in sections if section.kind == SHT_SYMTAB)
    symbols = elf_symbols(data, sections, table)

    def address_of(index: int) -> int:
        symbol = symbols[index]
        if symbol.section in offsets:
            return base + offsets[symbol.section] + symbol.value
        return _function_address(symbol.name)

    for section in sections:
        if section.kind == SHT_RELA and section.target in offsets:
            for place, kind, index, addend in iter_unpack("<QIIq", section.contents(data)):
                if kind != R_X86_64_64:
                    raise Unlinkable
                pack_into("<Q", memory, offsets[section.target] + place, address_of(index) + addend)

    names = [symbol.name for symbol in symbols]
    if ENTRY not in names:
        raise Unlinkable
    _make_executable(base, len(memory))
    return Image(address_of(names.index(ENTRY)), memory)


def _lay_out(sections: list[Section]) -> tuple[dict[int, int], int]:
    """The offset of each section of code or constants, by its number, and the size of them all."""
    offsets = {}
    size = 0
    for number, section in enumerate(sections):
        if section.flags & SHF_WRITE and section.size:
            raise Unlinkable
        if section.flags & SHF_ALLOC and section.kind == SHT_PROGBITS:
            offsets[number] = size + -size % max(section.alignment, 1)
            size = offsets[number] + section.size
    return offsets, size


def _function_address(name: str) -> int:
    """The address of a function of Python or of the C library."""
    function = getattr(ctypes.pythonapi, name, None) if name else None
    if function is None:
        raise Unlinkable
    return ctypes.cast(function, ctypes.c_void_p).value or 0


def _make_executable(address: int, size: int) -> None:
    protection = mmap.PROT_READ | mmap.PROT_EXEC
    if ctypes.pythonapi.mprotect(ctypes.c_void_p(address), ctypes.c_size_t(size), protection):
        raise Unlinkable
