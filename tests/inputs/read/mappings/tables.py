"""Tables of calls with a mapping that is written by hand.

The functions write to the current folder.
"""

from pathlib import Path

import tracekit
from tracekit.api.result import Result

HEADER = "client,op,key,value,start,end"
CALLS = 'process = "client"\nf = "op"\nkey = "key"\nargument = "value"\nanswer = "value"\n'


def mapping(unit: str, top: str = "", calls: str = CALLS) -> str:
    times = "".join(
        f'{name} = {{ column = "{name}", unit = "{unit}" }}\n' for name in ("start", "end")
    )
    return f"{top}\n[csv]\n[operation]\n{calls}{times}"


def check(text: str, *logs: list[str], header: str = HEADER) -> Result:
    """Analyzes logs, each given as its rows, as one run."""
    Path("m.toml").write_text(text)
    for number, rows in enumerate(logs):
        Path(f"{number}.csv").write_text("\n".join([header, *rows]).lstrip() + "\n")
    return tracekit.analyze([f"{number}.csv" for number in range(len(logs))], format="m.toml")
