"""The page of real anomalies, from the same rows that ``python -m tests.record.anomalies`` runs."""

import tomllib
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).parents[2]
EXAMPLES = "docs/examples/anomalies"


@dataclass(frozen=True)
class Row:
    """An anomaly. anomalies.toml describes the fields."""

    system: str
    anomaly: str
    status: str
    control: list[str]
    finding: str
    setup: str
    record: str = ""
    script: str = ""
    confirmed: str = ""
    upstream: str = ""
    runs: int = 1
    apt: str = ""
    conda: str = ""
    pip: str = ""

    def commands(self, folder: str = EXAMPLES, *, is_control: bool = False) -> list[list[str]]:
        """Returns the commands that reproduce the anomaly, or that run its control, in order."""
        if self.record:
            return [["tracekit", *self.arguments(folder, is_control=is_control)]]
        text = self.script.replace(*self.control) if is_control else self.script
        program, log, *options = text.split()
        return [["python", f"{folder}/{program}", log, *options], ["tracekit", "analyze", log]]

    def arguments(self, folder: str = EXAMPLES, *, is_control: bool = False) -> list[str]:
        """Returns the arguments of ``tracekit`` that reproduce the anomaly, or that run its control
        once.
        """
        text = self.record.replace(*self.control) if is_control else self.record
        system, *options = text.split()
        if ".py" in system:
            system = f"{folder}/{system}"
        if self.runs > 1 and not is_control:
            return ["record", system, *options, "--runs", str(self.runs)]
        return ["record", system, *options, "--then", "analyze"]


def read_rows() -> dict[str, Row]:
    """Returns the rows by name."""
    tables = tomllib.loads((ROOT / EXAMPLES / "anomalies.toml").read_text("utf-8"))
    return {name: Row(**table) for name, table in tables.items()}


def page() -> str:
    """Returns the text of the page."""
    rows = read_rows()
    table = [
        f"| {row.system} | [{row.anomaly}](#{name}) | {row.status} |" for name, row in rows.items()
    ]
    sections = [_write_section(name, row) for name, row in rows.items()]
    template = Path(__file__).with_name("real-anomalies.md.in").read_text("utf-8")
    return template.format(table="\n".join(table), sections="\n\n".join(sections))


def _write_section(name: str, row: Row) -> str:
    installers = {
        "apt-get install": row.apt,
        "conda install -c conda-forge": row.conda,
        "pip install": row.pip,
    }
    needs = [f"`{installer} {packages}`" for installer, packages in installers.items() if packages]
    command = " && ".join(map(" ".join, row.commands()))
    old, new = row.control
    control = (
        f"Replace `{old.strip()}` with `{new.strip()}`."
        if new.strip()
        else f"Leave out `{old.strip()}`."
    )
    lines = [
        f"## {name}\n",
        f"> {row.finding}\n",
        "```sh",
        command,
        "```\n",
        f"- **Control:** {control}",
        f"- **Needs:** {' and '.join(needs)}.",
        f"- **Setup:** {row.setup}",
    ]
    if row.confirmed:
        lines.append(f"- **Confirmed:** {row.confirmed}")
    if row.upstream:
        lines.append(f"- **Upstream:** {row.upstream}")
    return "\n".join(lines)
