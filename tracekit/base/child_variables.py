"""Passes environment variables to the children of a fork server."""

import multiprocessing
import os
from collections.abc import Iterator
from contextlib import contextmanager


class _Variable:
    """Sets an environment variable in the process that unpickles it."""

    def __init__(self, name: str, value: str) -> None:
        self.name = name
        self.value = value

    def __setstate__(self, state: dict[str, str]) -> None:
        vars(self).update(state)
        os.environ[self.name] = self.value


@contextmanager
def passing_to_forkserver(name: str, value: str) -> Iterator[None]:
    """Sets a variable in the children of `multiprocessing` that are created within the block.

    A fork server's children get the environment of the moment when that server started. The only
    thing that they inherit from their parent is its `_config`, which has no public counterpart.
    """
    config = vars(multiprocessing.current_process())["_config"]
    config[name] = _Variable(name, value)
    try:
        yield
    finally:
        config.pop(name, None)
