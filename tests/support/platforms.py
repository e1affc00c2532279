"""Marks for tests that cannot run everywhere."""

import os
import sys

import pytest

needs_unix = pytest.mark.skipif(os.name != "posix", reason="needs Unix's processes or permissions")
needs_linux = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux's limits or devices")
