"""The report of a small shop's logs, in which one order is charged twice."""

from pathlib import Path

from click.testing import CliRunner

from tracekit.cli.main import tracekit_command

ONCE = ("--rule", "charged at most once")
MARKUP = "<img src=x></script>"


def write_page(folder: Path, *options: str, orders: int = 12, polls: int = 0) -> Path:
    """The last order is charged twice, and the one before it never."""
    ids = [f"ord-{number}" for number in range(orders)]
    polling = [f"polled {ids[-1]}"] * polls
    logs = {
        "shop": [f"queued {name} as usual" for name in ids],
        "worker1": [f"charged {name} with {MARKUP}" for name in ids if name != ids[-2]],
        "worker2": [*polling, f"charged {ids[-1]} with {MARKUP}", *polling],
    }
    paths = [folder / f"{name}.log" for name in logs]
    for second, (path, lines) in enumerate(zip(paths, logs.values(), strict=True)):
        path.write_text("".join(f"2026-03-01 10:00:0{second}.125 INFO {one}\n" for one in lines))
    page = folder / "page.html"
    arguments = [*map(str, paths), "--per", "queued {id} as", "--report", str(page), *options]
    outcome = CliRunner().invoke(tracekit_command, ["analyze", *arguments])
    assert page.exists(), outcome.output
    return page
