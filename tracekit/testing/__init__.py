"""tracekit in your tests: assertions, and a recording of concurrent calls.

See docs/guides/pytest.md.

- ``recording.py`` is what a test holds. ``proxy.py`` wraps a client and writes its calls to a
  ``journal.py``.
- ``conventions.py`` interprets those calls as operations of a model; ``stores.py`` helps with Redis
  and memcached.
- ``stateful.py`` lets Hypothesis choose calls and their interleaving.
- ``hooks.py`` is the part of the pytest plugin that is loaded when a test uses it.
"""

from tracekit.record.clients import Rejected
from tracekit.testing.assertions import assert_holds, assert_linearizable
from tracekit.testing.recording import Recording

__all__ = ["Recording", "Rejected", "assert_holds", "assert_linearizable"]
