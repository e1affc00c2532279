"""Writes sessions of transactions in the formats of other isolation checkers; shares no code with
the readers.
"""

import json
import struct
from collections.abc import Callable
from pathlib import Path

Step = tuple[str, int, int | None]
"""r or w, key, value; None: the initial one."""
Session = list[tuple[bool, list[Step]]]
"""Of each transaction, whether it committed, and its steps."""


def awdit(sessions: list[Session]) -> bytes:
    return "=====\n".join(
        "-----\n".join(
            "".join(f"{f} {key} {value}\n" for f, key, value in steps) for _, steps in session
        )
        for session in sessions
    ).encode()


def plume(sessions: list[Session]) -> bytes:
    txns = [(name, *txn) for name, session in enumerate(sessions, 1) for txn in session]
    return "".join(
        f"{f}({key},{value or 0},{name},{number if ok else -1})\n"
        for number, (name, ok, steps) in enumerate(txns)
        for f, key, value in steps
    ).encode()


def dbcop_text(sessions: list[Session]) -> bytes:
    def txn(ok: bool, steps: list[Step]) -> str:
        events = (f"k{key}{':=' if f == 'w' else '=='}{value or '?'}" for f, key, value in steps)
        return f"[{' '.join(events)}]{'' if ok else '!'}\n"

    return "---\n".join("".join(txn(*one) for one in session) for session in sessions).encode()


def dbcop_json(sessions: list[Session]) -> bytes:
    def txn(ok: bool, steps: list[Step]) -> dict[str, object]:
        events = [
            {"Write" if f == "w" else "Read": {"variable": key, "version": value}}
            for f, key, value in steps
        ]
        return {"events": events, "committed": ok}

    return json.dumps([[txn(*one) for one in session] for session in sessions]).encode()


def dbcop_bincode(sessions: list[Session]) -> bytes:
    def vector(members: list[bytes]) -> bytes:
        return struct.pack("<Q", len(members)) + b"".join(members)

    def txn(ok: bool, steps: list[Step]) -> bytes:
        return vector(
            [struct.pack("<?QQ?", f == "w", key, value or 0, True) for f, key, value in steps]
        ) + bytes([ok])

    texts = (b"a test", b"2019-04-01T10:00:00+02:00", b"2019-04-01T10:00:07+02:00")
    header = bytes(40) + b"".join(struct.pack("<Q", len(text)) + text for text in texts)
    return header + vector([vector([txn(*one) for one in session]) for session in sessions])


def cobra_log(session: Session, time: bytes = b"") -> bytes:
    def record(f: str, key: int, value: int | None) -> bytes:
        if f == "w":
            begin = b"W"
        else:
            begin = b"R" + struct.pack(">q", 1 if value else 0xBEBEEBEE)
        return begin + struct.pack(">qqq", value or 0xBEBEEBEE, key, 0x5357524353575243)

    return b"".join(
        b"S%b%b%bC%b%b"
        % (n.to_bytes(8), time, b"".join(record(*step) for step in steps), n.to_bytes(8), time)
        for n, (_, steps) in enumerate(session)
    )


FILES: dict[str, Callable[[list[Session]], bytes]] = {
    "awdit": awdit,
    "plume": plume,
    "dbcop-text": dbcop_text,
    "dbcop-json": dbcop_json,
    "dbcop-bincode": dbcop_bincode,
}


def write(name: str, sessions: list[Session], path: Path) -> Path:
    """A file of this format, or Cobra's folder."""
    if name in FILES:
        path.write_bytes(FILES[name](sessions))
        return path
    path.mkdir()
    for number, session in enumerate(sessions, 1):
        (path / f"s{number}.log").write_bytes(cobra_log(session))
    return path
