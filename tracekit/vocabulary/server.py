"""What a server says about itself, whatever its protocol is. Outages are found from these."""

from collections.abc import Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.verbs import Verb

STARTED = "server.started"
STOPPING = "server.stopping"
FATAL = "server.fatal"
SERVING = "server.serving"
NOT_SERVING = "server.not_serving"
UNREACHABLE = "server.unreachable"
PEER = "server.peer"
ENDS_ROLE = (STARTED, STOPPING, FATAL)
"""After one of these, a server is neither a leader nor a candidate."""
SHUTDOWN_NS = 30 * 10**9
"""A cluster that is stopped server by server may lack a majority for this long."""

EVENTS = {
    STARTED: "A new process of the server begins. It does not serve yet.",
    STOPPING: "The server was told to shut down.",
    FATAL: "The server exits because of an error.",
    SERVING: "As far as this server can tell, the cluster serves its clients.",
    NOT_SERVING: "The server runs but cannot serve, as when it has no leader or no space.",
    UNREACHABLE: "The server has lost contact with another one. That alone is not an outage.",
}

_WORDS = {
    STARTED: "starts",
    STOPPING: "shuts down",
    FATAL: "hits a fatal error",
    SERVING: "serves",
    NOT_SERVING: "cannot serve",
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``shuts down``, ``cannot reach n2``."""
    if name == UNREACHABLE:
        return f"cannot reach {fields.get(PEER) or 'a peer'}"
    return _WORDS.get(name, name)


VOCABULARY = Vocabulary(
    domain="server",
    summary="Servers: starts, stops, and whether they can serve",
    fields=(Field(PEER, Type.TEXT, "The server that cannot be reached."),),
    events=EVENTS,
    describe=describe,
    verbs={
        "started": Verb({"name": STARTED}),
        "stopping": Verb({"name": STOPPING}),
        "fatal": Verb({"name": FATAL}),
        "serving": Verb({"name": SERVING}),
        "not-serving": Verb({"name": NOT_SERVING}),
        "unreachable": Verb({"name": UNREACHABLE}, {"peer": PEER}),
    },
)
