"""Saves a log of every format in every form that people save logs in, and compares the verdicts.

python -m tests.inputs.forms [--log jepsen-edn] [--form compose]

It fails if any form changes a verdict.
"""

import argparse
import bz2
import gzip
import io
import json
import lzma
import sys
import tarfile
import zipfile
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

import pyarrow as pa

import tracekit
from tests.inputs.read.logs import LOGS
from tests.support.damages import text_of

Files = dict[str, bytes]


def zstd(data: bytes) -> bytes:
    return pa.compress(data, "zstd", asbytes=True)


PACKERS = {
    "gzip": gzip.compress,
    "zstd": zstd,
    "xz": lzma.compress,
    "bzip2": bz2.compress,
    "lz4": lambda data: pa.compress(data, "lz4", asbytes=True),
}


def tar(files: Files, mode: str = "w") -> bytes:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode=mode) as archive:
        for name, data in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))
    return packed.getvalue()


def zipped(files: Files) -> bytes:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, data in files.items():
            archive.writestr(name, data)
    return packed.getvalue()


def collected(number: int) -> str:
    return f"2026-03-04T11:{number // 60 % 60:02}:{number % 60:02}.{number:09}Z"


def journal_entry(line: str, number: int, host: str) -> str:
    micros = str(1772622000_000000 + 1000 * number)
    fields = {"__CURSOR": "s=1", "__REALTIME_TIMESTAMP": micros, "_HOSTNAME": host, "_PID": "412"}
    return json.dumps(fields | {"SYSLOG_IDENTIFIER": "store", "MESSAGE": line})


WRAPPERS: dict[str, Callable[[str, int, str], str]] = {
    "compose": lambda line, k, source: f"{source}  | {line}",
    "compose-1": lambda line, k, source: f"\x1b[36m{source.replace('-', '_'):<12} |\x1b[0m {line}",
    "compose-timestamps": lambda line, k, source: f"{source}  | {collected(k)} {line}",
    "kubectl": lambda line, k, source: f"[pod/{source}/store] {collected(k)} {line}",
    "journald": lambda line, k, source: (
        f"Mar 04 11:{k // 60 % 60:02}:{k % 60:02} {source} store[412]: {line}"
    ),
    "journald-iso": lambda line, k, source: f"{collected(k)[:-4]}+0000 {source} store[412]: {line}",
    "journald-json": journal_entry,
    "syslog-5424": lambda line, k, source: (
        f"<30>1 {collected(k)[:-4]}Z {source} store 412 - - {line}"
    ),
    "grep": lambda line, k, source: f"logs/{source}.log:{k + 1}:{line}",
    "numbered-compose": lambda line, k, source: f"{k + 1:6}\t{source}  | {line}",
}
"""Those that name a source. Each takes a line, its number and the source."""
NAMELESS: dict[str, Callable[[str, int, str], str]] = {
    "docker-json": lambda line, k, _: json.dumps(
        {"log": f"{line}\n", "stream": "stdout", "time": collected(k)}
    ),
    "cri": lambda line, k, _: (
        f"{collected(k)} stdout P {line[:9]}\n{collected(k)} stdout F {line[9:]}"
    ),
    "timestamps": lambda line, k, _: f"{collected(k)} {line}",
    "colours": lambda line, k, _: f"\x1b[32m{line[:1]}\x1b[0m{line[1:]}",
    "grep-colours": lambda line, k, _: f"\x1b[01;31m\x1b[K{line[:9]}\x1b[m\x1b[K{line[9:]}\x1b(B",
    "docker-tty": lambda line, k, _: json.dumps(
        {"log": f"\x1b[2K{line}\x1b[?25h\r\n", "stream": "stdout", "time": collected(k)}
    ),
    "cat-n": lambda line, k, _: f"{k + 1:6}\t{line}",
}


def wrapped(wrapper: str, lines: Iterable[tuple[str, str]]) -> bytes:
    """lines: each with its source."""
    wrap = (WRAPPERS | NAMELESS)[wrapper]
    return "".join(f"{wrap(line, k, source)}\n" for k, (source, line) in enumerate(lines)).encode()


def _in_wrapper(wrapper: str) -> Callable[[bytes], Files]:
    return lambda data: {
        "run.log": wrapped(wrapper, (("db-1", line) for line in data.decode().splitlines()))
    }


def _rotated(data: bytes) -> Files:
    lines = data.splitlines(keepends=True)
    parts = [b"".join(lines[len(lines) * k // 3 : len(lines) * (k + 1) // 3]) for k in range(3)]
    return {"run.log": parts[2], "run.log.1": parts[1], "run.log.2.gz": gzip.compress(parts[0])}


FORMS: dict[str, Callable[[bytes], Files]] = {
    "gzip": lambda data: {"run.log.gz": gzip.compress(data)},
    "zstd": lambda data: {"run.log.zst": zstd(data[:99]) + zstd(data[99:])},
    "xz": lambda data: {"run.log.xz": lzma.compress(data, preset=0)},
    "bzip2": lambda data: {"run": bz2.compress(data[:99]) + bz2.compress(data[99:])},
    "tar": lambda data: {"logs.tar.zst": zstd(tar({"logs/run.log.gz": gzip.compress(data)}))},
    "zip": lambda data: {"logs.zip": zipped({"run.log": data, "__MACOSX/._run.log": b"\0\5\26\7"})},
    "rotated": _rotated,
    "windows": lambda data: {"run.txt": data.decode().replace("\n", "\r\n").encode("utf-16")},
    "utf-16-le": lambda data: {"run.log": data.decode().encode("utf-16-le")},
    "utf-16-be": lambda data: {"run.log.gz": gzip.compress(data.decode().encode("utf-16-be"))},
    "utf-32": lambda data: {"run.log": data.decode().encode("utf-32")},
    **{wrapper: _in_wrapper(wrapper) for wrapper in WRAPPERS | NAMELESS},
}


def verdicts(files: Files, format: list[str], folder: Path) -> object:
    """The exit code with the violated checks, or the error."""
    folder.mkdir(parents=True)
    for name, data in files.items():
        (folder / name).write_bytes(data)
    try:
        result = tracekit.analyze([folder / name for name in files], format=format)
    except tracekit.TracekitError as error:
        return str(error)
    return result.exit_code, [check.check for check in result.required if check.violations]


def differences(name: str, forms: Iterable[str], folder: Path) -> Iterator[str]:
    """Yields a sentence for each form in which a log, with its bug or without, has other
    verdicts.
    """
    log = LOGS[name]
    forms = list(forms)
    for has_bug in (False, True):
        lines = log.write(Random(0), has_bug)
        _, format = log.store(lines, folder)
        data = text_of(lines).encode()
        at = folder / f"{name}-{has_bug}"
        expected = verdicts({"run.log": data}, [format], at / "plain")
        is_recognised = (
            not log.mapping and verdicts({"run.log": data}, [], at / "recognised") == expected
        )
        for form in forms:
            found = verdicts(FORMS[form](data), [] if is_recognised else [format], at / form)
            if found != expected:
                yield f"{name} {'with' if has_bug else 'without'} its bug, as {form}: {found} instead of {expected}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--log", action="append", choices=LOGS)
    parser.add_argument("--form", action="append", choices=FORMS)
    asked = parser.parse_args()
    logs = asked.log or LOGS
    forms = asked.form or FORMS
    with TemporaryDirectory() as folder:
        wrong = [line for name in logs for line in differences(name, forms, Path(folder))]
    total = 2 * len(logs) * len(forms)
    sys.stdout.write(
        "".join(f"{line}\n" for line in wrong) + f"{total - len(wrong):,} of {total:,} the same\n"
    )
    return int(bool(wrong))


if __name__ == "__main__":
    sys.exit(main())
