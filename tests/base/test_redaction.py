"""Credentials and private paths are hidden, and the rest stays readable."""

import re
from pathlib import Path
from urllib.parse import quote

import pytest

from tracekit.base.redaction import (
    redact_arguments,
    redact_endpoint,
    redact_path,
    redact_text,
    split_endpoints,
)
from tracekit.record.clients import describe_error

ENDPOINTS = {
    "x://alice:{}@host/db": "x://***@host/db",
    "x://{}@host:1": "x://***@host:1",
    "alice:{}@host:1": "***@host:1",
    "x://host/db?password={}&a=1": "x://host/db?password=***&a=***",
    "x://host?odbc=PWD%3D{}": "x://host?odbc=***",
    "host:1/?token={}": "host:1/?token=***",
    "x://host/?{}": "x://host/?***",
    "x://host/#token={}": "x://host/#token=***",
    "x://host?mail=me@{}": "x://***",
    "jdbc:x://host;user=alice;password={}": "jdbc:x://host;user=***",
    "alice:{}@tcp(host:1)/db": "***@tcp(host:1)/db",
}


@pytest.mark.parametrize("form", ENDPOINTS)
@pytest.mark.parametrize("secret", ["secret", "se/cr et", "it's"])
def test_an_endpoint_is_hidden_wherever_it_appears(form, secret):
    endpoint = form.format(secret)
    hidden = ENDPOINTS[form]
    assert redact_endpoint(endpoint) == hidden
    assert redact_text(f"cannot reach {endpoint}", endpoint).startswith("cannot reach ")
    assert secret not in redact_text(f"cannot reach {endpoint}", endpoint)
    assert redact_arguments(["--url", endpoint]) == ["--url", hidden]
    assert redact_arguments([f"--url={endpoint}"]) == [f"--url={hidden}"]


@pytest.mark.parametrize(
    "url", ["x://me:{}@host/db", "x://host/db?password={}", "x://host?odbc=PWD%3D{}"]
)
@pytest.mark.parametrize("password", ["secret", "se/cr et", "it's"])
def test_the_password_of_any_url_in_a_message_is_hidden(url, password):
    assert redact_text(url.format(password)).removesuffix("@host/db").endswith("***")
    assert password[-2:] not in redact_text(url.format(password))


def test_a_message_loses_the_credentials_in_any_spelling_and_nothing_else():
    endpoint = "redis://redis:p%2Fword@host:1?db=0&token=a+b+c"
    message = f"0 of redis://host:1: p/word, {quote('p/word', '')} or 'a b c' for /k?sig=xyz failed"
    assert redact_text(message, endpoint) == (
        "0 of redis://host:1: ***, *** or '***' for /k?sig=*** failed"
    )


@pytest.mark.parametrize(
    "endpoints",
    [
        ["x://a:1", "b:2"],
        ["x://me:pass,word@a/db"],
        ["x://a?scopes=read,write&t=1", "x://b?tags=dc:1,rack:2"],
    ],
)
def test_a_comma_in_a_password_or_a_query_does_not_end_an_endpoint(endpoints):
    text = ",".join(endpoints)
    assert split_endpoints(text) == split_endpoints(", ".join(endpoints)) == endpoints
    assert not re.search("word|write|rack", redact_arguments(["--endpoints", text])[1])


def test_an_error_of_a_client_has_no_absolute_path_of_its_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    error = ImportError(f"no name 'x' in 'store' ({tmp_path / 'store.py'}) for GET /v1/kv")
    assert describe_error(error) == "ImportError: no name 'x' in 'store' (store.py) for GET /v1/kv"


def test_each_endpoint_of_a_list_is_hidden_and_other_arguments_stay():
    words = ["--endpoints", "a:1?t=x,me:x@b:2,c:3", "-o", "a@b=c.parquet"]
    assert redact_arguments(words) == [words[0], "a:1?t=***,***@b:2,c:3", *words[2:]]


@pytest.mark.parametrize(
    ("here", "file", "stored"),
    [
        ("home/alice/lab", "home/alice/lab/own/ring.py:Ring", "own/ring.py:Ring"),
        ("home/alice/lab", "home/alice/own/ring.py", "../own/ring.py"),
        ("work", "home/alice/own/ring.py", "ring.py"),
        ("home", "home/alice/own/ring.py", "ring.py"),
    ],
)
def test_a_path_never_names_the_home_folder(here, file, stored, tmp_path, monkeypatch):
    (tmp_path / here).mkdir(parents=True)
    monkeypatch.chdir(tmp_path / here)
    for variable in "HOME", "USERPROFILE":
        monkeypatch.setenv(variable, str(tmp_path / "home/alice"))
    assert redact_path(str(tmp_path / file)) == stored
    assert redact_path(str(Path(tmp_path.anchor, "elsewhere/ring.py"))) == "ring.py"
