"""Small logs in no known format, and their summaries."""

from pathlib import Path

from tracekit.analysis.summary.unread import summarize_files

WORK = ["INFO weighs parcel 7", "INFO wraps parcel 7"]


def stamp(lines, start=0, step=1):
    times = (start + step * number for number in range(len(lines)))
    return [
        f"2031-05-06 {9 + time // 3600:02}:{time // 60 % 60:02}:{time % 60:02} {line}"
        for time, line in zip(times, lines, strict=True)
    ]


def write(*logs):
    paths = [Path(f"n{number}.log") for number in range(1, len(logs) + 1)]
    for path, lines in zip(paths, logs, strict=True):
        path.write_text("".join(f"{line}\n" for line in lines), "utf-8")
    return paths


def summarize(*logs):
    return summarize_files(write(*logs))


def texts(summary, part):
    return [line.text for one in summary.parts.get(part, ()) for line in (one, *one.details)]
