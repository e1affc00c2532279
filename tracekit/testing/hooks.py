"""The part of the pytest plugin that only tests which use tracekit load.

Calls are checked when the test function returns, and again at teardown if there are more. pytest
would count a failure in teardown alone as an error next to a passed test.
"""

import os
import re
import tempfile
import zlib
from collections.abc import Generator, Iterator
from pathlib import Path

import pytest

from tracekit.api.result import CheckFailed
from tracekit.base.child_variables import passing_to_forkserver
from tracekit.errors import TracekitError
from tracekit.results import Verdict
from tracekit.testing.recording import VARIABLE, Recording
from tracekit.trace.files.output import unused_name
from tracekit.trace.origins.stamp import Writer
from tracekit.trace.parquet import write_parquet

__tracebackhide__ = True


class RecordedTest:
    """The hook for one test with the fixture `recorder`."""

    def __init__(self) -> None:
        self.recording = Recording()
        self.passed = False

    def run(self, config: pytest.Config) -> Iterator[Recording]:
        """Setup and teardown of the fixture."""
        config.pluginmanager.register(self)
        folder = str(self.recording.folder)
        with pytest.MonkeyPatch.context() as patch, passing_to_forkserver(VARIABLE, folder):
            patch.setenv(VARIABLE, folder)
            yield self.recording
        config.pluginmanager.unregister(self)
        self.recording.close(check=self.passed)

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtest_call(self) -> Generator[None]:
        """Checks the calls before teardown as well.

        In teardown, pytest would count a violation as "1 passed, 1 error".

        Logs of processes wait for teardown: fixtures may still be writing them.
        """
        try:
            yield
        except Exception as error:
            self._explain(error)
            raise
        if self._ready:
            self.recording.check_so_far()
        self.passed = True

    @property
    def _ready(self) -> bool:
        return self.recording.succeeded and not self.recording.checked and not self.recording.logs

    def _explain(self, error: Exception) -> None:
        """Adds any violation to a failed test's error, because it may be the cause."""
        try:
            if self._ready:
                self.recording.check()
        except CheckFailed as failure:
            if failure.result is not None and failure.result.verdict is Verdict.VIOLATED:
                error.add_note(f"\nIn the calls recorded before the failure, {failure}")
        except TracekitError:
            pass  # the test's own failure comes first


def write_reports(item: pytest.Item, error: BaseException) -> None:
    """Writes the report and the trace of each failed check in an exception.

    It adds their paths to the exception's message.
    """
    for failure in _failures(error):
        if failure.result is None or failure.result.execution is None:
            continue
        readable = re.sub(r"[^A-Za-z0-9_]+", "-", item.name).strip("-")[:80]
        stem = f"tracekit-{readable}-{zlib.crc32(ascii(item.nodeid).encode()):08x}"
        try:
            # A rare failure may never come again, so the next one must not replace it.
            with unused_name(str(_folder(item.config) / stem), ".parquet", ".html") as name:
                path = f"{name}.html"
                saved = f"{name}.parquet"
                failure.result.write_html(path)
                write_parquet(Writer("pytest", saved).stamp(failure.result.execution.trace), saved)
        except Exception as problem:
            # in a hook it would end the whole session, and hide the finding
            failure.add_note(f"\nThe HTML report could not be written: {problem}")
        else:
            item.user_properties.append(("tracekit-report", path))
            failure.add_note(f"\nHTML report: {path}\nThe run:     {saved}")


def _failures(error: BaseException) -> Iterator[CheckFailed]:
    if isinstance(error, CheckFailed):
        yield error
    elif isinstance(error, BaseExceptionGroup):
        for member in error.exceptions:
            yield from _failures(member)


def _folder(config: pytest.Config) -> Path:
    """The folder for reports: that of the JUnit file, which CI keeps, or else pytest's cache."""
    if junit := config.getoption("xmlpath", None):
        junit_file = config.invocation_params.dir / Path(os.path.expandvars(junit)).expanduser()
        folder = junit_file.parent
        folder.mkdir(parents=True, exist_ok=True)
        return folder
    if hasattr(config, "cache"):
        return config.cache.mkdir("tracekit")
    return Path(tempfile.mkdtemp(prefix="tracekit-"))
