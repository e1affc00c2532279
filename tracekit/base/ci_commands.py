"""GitHub, Azure and TeamCity obey commands in a job's log.

These functions keep a recorded value from becoming one.

Each escapes the last character of a command's marker. In data, it does so in a way that the
format's parser undoes.
"""

import re
lazy import tomllib

lazy import tomlkit

COMMAND = r"(?i)(?<![^\r\n])(?:[^\S\r\n]|\x1b\[\d+m)*::(?=[a-z])|##(?:vso|teamcity)?\["
TOML_TOKEN = (
    r"""(?s)#[^\n]*|'{3}.*?'{3,5}|"{3}(?:\\.|[^\\])*?"{3,5}|'[^'\n]*'|"(?:\\.|[^"\\\n])*\""""
)
"""Matches a comment or a string."""


def _escape(text: str, form: str) -> str:
    if "##" not in text and "::" not in text:
        return text
    return re.sub(COMMAND, lambda marker: marker[0][:-1] + form.format(ord(marker[0][-1])), text)


def defuse(text: str) -> str:
    """Escapes the commands in text for people."""
    return _escape(text, r"\x{:x}")


def defuse_json(text: str) -> str:
    """Escapes the commands in JSON, where they can only be inside strings."""
    return _escape(text, r"\u{:04x}")


def defuse_xml(text: str) -> str:
    """Escapes the commands in XML that has no CDATA section."""
    return _escape(text, "&#{};")


def defuse_toml(text: str) -> str:
    """Escapes the commands in TOML. A literal string has no escapes, so it becomes a basic one."""

    def rewrite(match: re.Match[str]) -> str:
        token = match[0]
        if token.startswith("#") or defuse(token) == token:
            return defuse(token)
        value = tomllib.loads(f"value = {token}")["value"]
        return defuse_json(tomlkit.string(value).as_string())

    return re.sub(TOML_TOKEN, rewrite, text)
