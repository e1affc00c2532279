"""What an etcd server says about itself, in the words of versions 3.3 to 3.6."""

from tracekit.vocabulary.server import FATAL, NOT_SERVING, SERVING, STARTED, STOPPING, UNREACHABLE

ALARM = "alarm"
DISARMED = "disarmed"
PROBED = "probed"
"""A peer is still unreachable. This counts only at the top of an excerpt, which lacks the loss."""

MESSAGE_START = r'(?:"msg": ?"|^[^"]*(?:\w: |\t))'
"""Matches what precedes a message. Keys and values are logged after a quote, so they never do."""
MESSAGES = {
    STARTED: (
        "(?:recognized and used|unrecognized) environment variable",
        "[Ll]oad(?:ed|ing) server configuration",
        "Running http and grpc server on single port",
        "it isn't recommended to use default name",
        'Running: ["\t]',
        "etcd Version: ",
        "server has been already initialized",
        "configuring peer listeners",
    ),
    STOPPING: (
        "received signal; shutting down",
        r"received \w+ signal, shutting down",
        "(?:the )?data-dir used by this member must be removed",
    ),
    SERVING: ("published local member to cluster", r"published \{Name:"),
    NOT_SERVING: (
        r"(?:raft\.node: )?[0-9a-f]+ lost leader [0-9a-f]+ at term",
        "[0-9a-f]+ stepped down to follower since quorum is not active",
        r"[0-9a-f]+ no leader at term \d+; dropping",
        "failed to publish local member",
        "publish error: ",
    ),
    ALARM: (
        r"alarm (?:\w+ )?raised",
        r'failed to apply request.*(?:"error": ?"|err is )etcdserver: (?:no space|corrupt cluster)',
    ),
    DISARMED: ("alarm disarmed",),
    UNREACHABLE: ("peer (?:[0-9a-f]+ )?became inactive",),
    PROBED: ("prober detected unhealthy status", "health check for peer [0-9a-f]+ could not"),
    FATAL: ("failed to verify flags", "error verifying flags", 'failed to start["\t]'),
}
"""How the messages begin, by meaning."""
FATAL_LEVEL = (
    r'"level": ?"(?:fatal|panic)"|^[^"]*(?:\d C \| |\t(?i:fatal|panic)\t)|^(?:panic|fatal error): '
)

PATTERNS = {what: f"{MESSAGE_START}(?:{'|'.join(starts)})" for what, starts in MESSAGES.items()}
PATTERNS[FATAL] += f"|{FATAL_LEVEL}"
EVENTS = {what: what for what in MESSAGES} | {
    ALARM: NOT_SERVING,
    DISARMED: SERVING,
    PROBED: UNREACHABLE,
}
"""The name of each meaning's event."""
