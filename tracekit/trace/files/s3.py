"""Connects to S3 with the settings of the AWS tools."""

import configparser
import os
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from pyarrow import fs

CONNECT_S = 10
REQUEST_S = 60


class Server(NamedTuple):
    """Where requests go.

    Without an endpoint they go to AWS, which can tell the region of a bucket.
    """

    endpoint: str | None
    region: str | None


def find_server() -> Server:
    """Returns what the environment says, or else the AWS profile.

    Raises ValueError if the profile is malformed.
    """
    variables = os.environ
    profile = _read_profile(
        variables.get("AWS_PROFILE") or variables.get("AWS_DEFAULT_PROFILE") or "default",
        variables.get("AWS_CONFIG_FILE", "~/.aws/config"),
        variables.get("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials"),
    )
    endpoint = variables.get("AWS_ENDPOINT_URL_S3") or variables.get("AWS_ENDPOINT_URL")
    ignore = variables.get("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS")
    if not ignore:
        ignore = profile.get("ignore_configured_endpoint_urls", "")
    if not endpoint and ignore.lower() != "true":
        endpoint = profile.get("endpoint_url")
    region = variables.get("AWS_REGION") or variables.get("AWS_DEFAULT_REGION")
    if not endpoint:
        return Server(None, region)
    return Server(endpoint, region or profile.get("region") or "us-east-1")


@cache
def _read_profile(name: str, config_file: str, credentials_file: str) -> Mapping[str, str]:
    """Returns the settings of a profile.

    An `endpoint_url` for S3 alone replaces the general one.
    """
    config = _read_sections(config_file)
    profile = config.get("default", {}) if name == "default" else {}
    profile |= config.get(f"profile {name}", {})
    profile |= _read_sections(credentials_file).get(name, {})
    services = config.get(f"services {profile.get('services')}", {})
    if nested := re.search(r"(?m)^endpoint_url\s*=\s*(\S+)", services.get("s3", "")):
        profile["endpoint_url"] = nested[1]
    return profile


def _read_sections(file: str) -> dict[str, dict[str, str]]:
    try:
        text = Path(file).expanduser().read_text("utf-8-sig", "replace")
    except OSError, RuntimeError:  # There is no such file, or no home folder.
        return {}
    parser = configparser.RawConfigParser(strict=False)
    try:
        parser.read_string(text)
    except configparser.Error:
        if "endpoint_url" not in text:
            return {}
        # Going on would send the requests to AWS. The parser's own message may quote a secret.
        raise ValueError(
            f"{file} has a line that is neither a [section] nor a setting in one"
        ) from None
    return {
        " ".join(title.replace('"', "").split()): dict(parser[title]) for title in parser.sections()
    }


@cache
def connect(bucket: str, server: Server) -> Any:
    """Returns Arrow's file system, which finds the credentials by itself."""
    region = server.region or fs.resolve_s3_region(bucket)
    return fs.S3FileSystem(
        endpoint_override=server.endpoint,
        region=region,
        connect_timeout=CONNECT_S,
        request_timeout=REQUEST_S,
    )


@cache
def connect_verbatim(server: Server) -> VerbatimKeys:
    """Returns the file system for keys that Arrow cannot request.

    Raises ImportError without botocore.
    """
    from botocore.config import Config
    from botocore.session import Session

    endpoint = server.endpoint
    if endpoint and "://" not in endpoint:
        endpoint = f"https://{endpoint}"
    config = Config(connect_timeout=CONNECT_S, read_timeout=REQUEST_S)
    with _raising_os_errors():
        return VerbatimKeys(
            Session().create_client("s3", server.region, endpoint_url=endpoint, config=config)
        )


class VerbatimKeys:
    """Reads like Arrow's file system, but also keys with ``//`` or ``/./``.

    Arrow rejects or rewrites such keys.
    """

    def __init__(self, client: Any) -> None:
        self.client = client

    def get_file_info(self, target: str | fs.FileSelector) -> Any:
        """Describes a path that starts with its bucket, or each entry of a selected folder."""
        if not isinstance(target, str):
            return list(self._list(f"{target.base_dir}/"))
        namesakes = (entry for entry in self._list(target) if entry.path == target)
        return next(namesakes, fs.FileInfo(target, fs.FileType.NotFound))

    def open_input_file(self, path: str) -> _Object:
        """Opens an object."""
        return _Object(self.client, path)

    def _list(self, start: str) -> Iterator[fs.FileInfo]:
        bucket, _, prefix = start.partition("/")
        pages = self.client.get_paginator("list_objects_v2").paginate(
            Bucket=bucket, Prefix=prefix, Delimiter="/"
        )
        with _raising_os_errors():
            for page in pages:
                for entry in page.get("Contents", ()):
                    if not entry["Key"].endswith("/"):  # Such an object only marks a folder.
                        yield fs.FileInfo(f"{bucket}/{entry['Key']}", fs.FileType.File)
                for entry in page.get("CommonPrefixes", ()):
                    yield fs.FileInfo(f"{bucket}/{entry['Prefix'][:-1]}", fs.FileType.Directory)


class _Object:
    def __init__(self, client: Any, path: str) -> None:
        self.client = client
        self.bucket, _, self.key = path.partition("/")
        with _raising_os_errors():
            self.length: int = client.head_object(Bucket=self.bucket, Key=self.key)["ContentLength"]

    def size(self) -> int:
        return self.length

    def read_at(self, size: int, position: int) -> bytes:
        wanted = f"bytes={position}-{position + size - 1}"
        with _raising_os_errors():
            response = self.client.get_object(Bucket=self.bucket, Key=self.key, Range=wanted)
            return bytes(response["Body"].read())

    def close(self) -> None:
        """Does nothing, since no connection belongs to one object."""


@contextmanager
def _raising_os_errors() -> Iterator[None]:
    from botocore.exceptions import BotoCoreError, ClientError

    try:
        yield
    except (BotoCoreError, ClientError) as error:
        raise OSError(str(error)) from None
