"""Hides credentials and private paths, because people share traces and error messages.

Any parameter may be a token, so every value is hidden, and so is all user information.
"""

import os
import re
from collections.abc import Iterator, Sequence
from itertools import pairwise
from pathlib import Path
from urllib.parse import quote, quote_plus, unquote, unquote_plus

HIDDEN = "***"
MIN_SECRET = 4
"""A shorter value, such as the 0 of ``db=0``, is likely to appear in a message by chance."""

# `urlsplit` ends the user information at the first "/", "?" or "#". Drivers allow those in a
# password, and take endpoints that have no scheme.
_ENDPOINT = re.compile(r"(?s)(?P<scheme>[\w+.:-]+://|)(?:(?P<user>.*)@)?(?P<rest>.*)")
_VALUE = re.compile(r"(?<==)[^&]+|(?<=[?&#])[^=&]+(?=&|\Z)")
_PASSWORD = re.compile(
    r"(?is)(://)[^@]*(?:@[^/@\s]*)*(?=@)|((?:password|passwd|pwd)(?:=|%3D))[^&]*"
)
_PYTHON_FILE = re.compile(r"""(?<![^\s('"])(?:/|[A-Z]:\\)[^\s()'"]+\.py\b""")
_PARAMETER = re.compile(r"([?&][^\s=&?]+=)[^&\s]*")


def split_endpoints(text: str) -> list[str]:
    """Splits a list at commas and spaces, but not at a comma in a URL's password or query."""
    has_values = "://" in text and re.search(r"[?@]", text)
    comma = r",(?=\s|[\w+.-]+://|\Z)" if has_values else ","
    return re.sub(comma, " ", text).split()


def redact_endpoint(endpoint: str) -> str:
    """Turns ``redis://me:pw@host?db=1`` into ``redis://***@host?db=***``."""
    scheme, user, rest = _split(endpoint)
    if re.search(r"[?;]|^\w+=", user):  # The "@" may be in a value, which then goes on after it.
        return scheme + HIDDEN
    return scheme + (f"{HIDDEN}@" if user else "") + _VALUE.sub(HIDDEN, rest)


def redact_text(text: str, endpoint: str = "") -> str:
    """Hides the credentials in the URLs of a message, and those of `endpoint` anywhere in it."""
    text = text.replace(endpoint, redact_endpoint(endpoint))
    for secret in sorted(_list_secrets(endpoint), key=len, reverse=True):
        # A user named like the system must not take the scheme with it.
        text = re.sub(rf"(?<![^\W_]){re.escape(secret)}(?![^\W_]|://)", HIDDEN, text)
    text = _PASSWORD.sub(rf"\1\2{HIDDEN}", text)
    return _PARAMETER.sub(rf"\1{HIDDEN}", text)


def redact_arguments(arguments: Sequence[str]) -> list[str]:
    """Returns the words of a command line without the credentials of its endpoints."""
    words = []
    for before, word in pairwise(["", *arguments]):
        option, equals, value = word.partition("=")
        if option not in ("--endpoints", "--url"):
            option, equals, value = "", "", word
        if "--endpoints" in (before, option):
            value = ",".join(map(redact_endpoint, split_endpoints(value)))
        elif "--url" in (before, option) or "://" in value:
            value = redact_endpoint(value)
        words.append(option + equals + value)
    return words


def redact_path(path: str) -> str:
    """Returns a path relative to the current folder, or else the file's name.

    A path that climbs to the root or above the home folder tells as much as an absolute one.
    """
    if not Path(path).is_absolute() and not path.startswith(".."):
        return path
    try:
        common = Path(os.path.commonpath([Path.cwd(), os.path.abspath(path)]))  # noqa: PTH100 (Path.absolute keeps "..")
    except OSError, ValueError:  # It may be on another drive.
        return Path(path).name
    home = Path(os.path.expanduser("~"))  # noqa: PTH111 (it never raises)
    if common == common.parent or common in home.parents:
        return Path(path).name
    return Path(os.path.relpath(path)).as_posix()


def redact_paths(text: str) -> str:
    """Applies `redact_path` to the Python files in a message, such as that of an ImportError."""
    return _PYTHON_FILE.sub(lambda file: redact_path(file[0]), text)


def _split(endpoint: str) -> tuple[str, ...]:
    match = _ENDPOINT.fullmatch(endpoint)
    assert match, "every part is optional"
    return match.groups("")


def _list_secrets(endpoint: str) -> Iterator[str]:
    """Yields what `redact_endpoint` hides, in each spelling that a client may give it."""
    _, user, _ = _split(endpoint)
    for value in *user.split(":", 1), *_VALUE.findall(endpoint):
        plain = unquote(value)
        if len(plain) >= MIN_SECRET:
            yield from (value, plain, unquote_plus(value), quote(plain, ""), quote_plus(plain))
