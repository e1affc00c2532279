"""Reads the symbols of an object file.

LLVM ends the process if it calls a function that is missing.

Only the object file shows them all, because the code generator adds calls of its own, such as
`memset` for a loop.
"""

from collections.abc import Iterator
from struct import iter_unpack, unpack_from

ENTRY = "tracekit_kernel"
"""The one function that an object file offers."""

# The starts of 64-bit little-endian files. macOS uses Mach-O; LLVM loads ELF elsewhere, even on
# Windows.
ELF = b"\x7fELF\x02\x01"
MACH_O = b"\xcf\xfa\xed\xfe"
SHT_SYMTAB = 2
LC_SYMTAB = 2
N_TYPE = 0x0E


def undefined_symbols(data: bytes) -> set[str]:
    """Their names as C spells them.

    Raises ValueError or `struct.error` if the file has an unknown format.
    """
    if data.startswith(ELF):
        return {_string(data, start) for start in _in_elf(data)} - {""}
    if data.startswith(MACH_O):
        return {_string(data, start).removeprefix("_") for start in _in_mach_o(data)}
    raise ValueError("the object file has an unknown format")


def _in_elf(data: bytes) -> Iterator[int]:
    table, entry_size, count = unpack_from("<Q10xHH", data, 0x28)
    sections = [unpack_from("<4xI16xQQI", data, table + k * entry_size) for k in range(count)]
    for kind, start, size, string_section in sections:
        if kind == SHT_SYMTAB:
            _, strings, _, _ = sections[string_section]
            symbols = iter_unpack("<I2xH16x", data[start : start + size])
            yield from (strings + name for name, section in symbols if not section)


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
