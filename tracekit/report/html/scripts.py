"""Bundles the page's modules into one script, since a self-contained page cannot import files."""

import re
from functools import cache
from importlib import resources
from posixpath import dirname, join, normpath

# A pattern that begins with a word is much faster to search for than one that begins with "^".
IMPORT = re.compile(r'import (?<=^import )(\{[^}]*\}) from "(\.[\w./-]+)\.js";\n', re.MULTILINE)
EXPORT = re.compile(
    r"export (?<=^export )(?=(?:async )?(?:function\*?|class|const) (\w+))", re.MULTILINE
)
STYLE = "style.css"
SCRIPT = "report.js"
PLOTLY = "plotly.js"
FAMILIES = "families"
"""The folder of the families' pictures. Each file exports ``draw(moment, data)`` and is discovered
automatically."""


@cache
def static(name: str) -> str:
    """Reads one of the page's static files."""
    return resources.files(__package__).joinpath("static", name).read_text(encoding="utf-8")


@cache
def page_style() -> str:
    """The complete style sheet: ``style.css``, then those of single components."""
    files = resources.files(__package__).joinpath("static").iterdir()
    components = sorted(
        file.name for file in files if file.name.endswith(".css") and file.name != STYLE
    )
    return _escape("\n".join(map(static, (STYLE, *components))), r"\{:06x} ")


@cache
def page_script() -> str:
    """The complete script.

    The call that starts the page comes last and is given the pictures by name.
    """
    pictures = sorted(
        file.name.removesuffix(".js")
        for file in resources.files(__package__).joinpath("static", FAMILIES).iterdir()
        if file.name.endswith(".js")
    )
    entries = ", ".join(f'"{name}": modules["{FAMILIES}/{name}"].draw' for name in pictures)
    body = bundle("app", *(f"{FAMILIES}/{name}" for name in pictures))
    body = _escape(body, r"\u{:04x}")
    return f'"use strict";\n(() => {{\n{body}\nmodules["app"].start({{ {entries} }});\n}})();'


def _escape(source: str, pattern: str) -> str:
    """Writes source code in ASCII.

    HTML's own escapes have no effect in a script or a style sheet.
    """
    return re.sub(
        r"[^\x00-\x7f\U00010000-\U0010ffff]", lambda match: pattern.format(ord(match[0])), source
    )


def bundle(*names: str) -> str:
    """Bundles modules and their imports.

    Each module is wrapped in a function that returns its exports.
    """
    wrapped: dict[str, str] = {}

    def add(name: str) -> None:
        if name in wrapped:
            return
        source = static(f"{name}.js")
        variable = f'modules["{name}"]'
        needed = {path: normpath(join(dirname(name), path)) for _, path in IMPORT.findall(source)}
        for path in needed.values():
            add(path)
        source = IMPORT.sub(
            lambda match: f'const {match[1]} = modules["{needed[match[2]]}"];\n', source
        )
        exported = ", ".join(EXPORT.findall(source))
        wrapped[name] = (
            f"{variable} = (() => {{\n{EXPORT.sub('', source)}\nreturn {{ {exported} }};\n}})();"
        )

    for name in names:
        add(name)
    return "\n".join(["const modules = {};", *wrapped.values()])
