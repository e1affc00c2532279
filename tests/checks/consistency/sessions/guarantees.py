"""Maps each session check to the oracle's guarantees."""

from tests.oracle.sessions import MR, MW, RYW, WFR
from tracekit.checks.consistency.session_checks import (
    monotonic_reads,
    monotonic_writes,
    read_your_writes,
    writes_follow_reads,
)

CHECKS = {
    read_your_writes: frozenset({RYW}),
    monotonic_reads: frozenset({MR}),
    monotonic_writes: frozenset({MR, MW}),
    writes_follow_reads: frozenset({WFR}),
}
