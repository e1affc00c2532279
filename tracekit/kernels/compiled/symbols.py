"""Reads the symbols of an object file.

LLVM ends the process if it calls a function that is missing.

Only the object file shows them all, because the code generator adds calls of its own, such as
`memset` for a loop.
"""

from __future__ import annotations

from collections.abc import Iterator
from struct import iter_unpack, unpack_from
from typing import NamedTuple

ENTRY = "tracekit_kernel"
"""The one function that an object file offers."""

# The starts of 64-bit little-endian files. macOS uses Mach-O; LLVM loads ELF elsewhere, even on
# Windows.
ELF = b"\x7fELF\x02\x01"
MACH_O = b"\xcf\xfa\xed\xfe"
SHT_SYMTAB = 2
LC_SYMTAB = 2
N_TYPE = 0x0E


class Section(NamedTuple):
    """A section of an ELF file.

    `link` is the section of its strings, and `target` the one that it relocates.
    """

    kind: int
    flags: int
    start: int
    size: int
    link: int
    target: int
    alignment: int

    def contents(self, data: bytes) -> bytes:
        """Its part of the file."""
        return data[self.start : self.start + self.size]


class Symbol(NamedTuple):
    """A name for the offset `value` within a section. It is undefined if the section is 0."""

    name: str
    section: int
    value: int


def undefined_symbols(data: bytes) -> set[str]:
    """Their names as C spells them.

    Raises ValueError or `struct.error` if the file has an unknown format.
    """
    if data.startswith(ELF):
        return set(_in_elf(data)) - {""}
    if data.startswith(MACH_O):
        return {_string(data, start).removeprefix("_") for start in _in_mach_o(data)}
    raise ValueError("the object file has an unknown format")


def elf_sections(data: bytes) -> list[Section]:
    """The sections of an ELF file, by number."""
    table, entry_size, count = unpack_from("<Q10xHH", data, 0x28)
    return [
        Section(*unpack_from("<4xIQ8xQQIIQ", data, table + k * entry_size)) for k in range(count)
    ]


def elf_symbols(data: bytes, sections: list[Section], table: Section) -> list[Symbol]:
    """The symbols in a section of the kind `SHT_SYMTAB`, by number."""
    strings = sections[table.link].start
    entries = iter_unpack("<I2xHQ8x", table.contents(data))
    return [
        Symbol(_string(data, strings + name), section, value) for name, section, value in entries
    ]


def _in_elf(data: bytes) -> Iterator[str]:
    sections = elf_sections(data)
    for table in sections:
        if table.kind == SHT_SYMTAB:
            yield from (
                symbol.name for symbol in elf_symbols(data, sections, table) if not symbol.section
            )


def _in_mach_o(data: bytes) -> Iterator[int]:
    (commands,) = unpack_from("<I", data, 16)
    position = 32
    for _ in range(commands):
        command, size = unpack_from("<II", data, position)
        if command == LC_SYMTAB:
            start, count, strings = unpack_from("<III", data, position + 8)
            symbols = iter_unpack("<IB11x", data[start : start + 16 * count])
            yield from (strings + name for name, kind in symbols if not kind & N_TYPE)
        position += size


def _string(data: bytes, start: int) -> str:
    return data[start : data.index(0, start)].decode()
