"""The messages of two-phase commit that three-phase commit lacks; the rest are in `commit_site`."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from reference_impls.protocols.commit_site import About


class Ack(About):
    """Acknowledges the decision, so that the coordinator need not resend it."""

    EVENT = "commit.ack"
    __slots__ = ()


class DecisionRequest(About):
    """An uncertain process asks another one for the decision (cooperative termination, 7.4)."""

    EVENT = "commit.decision_request"
    __slots__ = ()


@dataclass(frozen=True, slots=True)
class DecisionResponse(About):
    """The response of a site that knows the decision.

    An uncertain site cannot help and stays silent.
    """

    EVENT = "commit.decision_response"
    decision: str

    def fields(self) -> Mapping[str, Any]:
        return {"commit.txn": self.txn, "commit.message_decision": self.decision}
