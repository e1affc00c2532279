"""The lists that follow from the checks' pages: the index and the site's menu."""

import re
from collections import Counter
from pathlib import Path

from docs.generate.markdown import table
from tracekit.base.pages import family_files
from tracekit.registry import checks

INTRODUCTION = """# Checks and anomalies

Each family's page gives the meaning of its checks, with an example, the fields that each needs, what it cannot see, its
cost and its paper. A check without a Cost takes about as long as sorting the events that it reads.
[Verdicts](../../concepts/verdicts.md#required-and-measured-checks) explains which checks decide
a run. `tracekit list checks` lists every check with its rule, and `tracekit explain raft.log-matching` shows one.

Every violation names an anomaly, which appears in the JSON result and in the HTML report. Each anomaly is listed under
a check that finds it, by name alone if it just means that the rule is broken. To look one up, give its name, as in
`tracekit explain stale-read`."""

ROOT = Path(__file__).parents[2]
SITE = ROOT / "mkdocs.yml"


def page() -> str:
    """A table of the families of checks."""
    sizes = Counter(check.family for check in checks().values())
    rows = []
    for path in family_files():
        title = path.read_text("utf-8").partition("\n")[0].lstrip("# ")
        size = str(sizes[path.stem] or "")  # Monitors are the user's own checks.
        rows.append((f"`{path.stem}`", f"[{title}]({path.name})", size))
    return f"{INTRODUCTION}\n\n{table(('Family', 'Subject', 'Checks'), rows)}"


def site_configuration() -> str:
    """mkdocs.yml, with every family's page in the menu."""
    names = ["README.md", *(path.name for path in family_files())]
    menu = "".join(f"          - reference/checks/{name}\n" for name in names)
    return re.sub(r"(?m)(?:^ +- reference/checks/.+\n)+", menu, SITE.read_text("utf-8"))
