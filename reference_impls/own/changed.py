"""The reference protocols in which a user may change a rule."""

from dataclasses import replace
from typing import Any, cast

from reference_impls.own.declared import Declared
from reference_impls.protocols.chandy_lamport.node import ChandyLamportNode
from reference_impls.protocols.chandy_lamport.protocol import DESIGN as SNAPSHOTS
from reference_impls.protocols.raft.mutants import ELECTIONS, ISOLATED_LEADERS, VOTERS
from reference_impls.protocols.raft.node import RaftNode
from reference_impls.protocols.raft.protocol import DESIGN as RAFT
from reference_impls.runtime.plan import Design, MakeNode
from tracekit.errors import TracekitError, nearest


class Changed(Declared):
    """A reference node whose `_RULES` may be overridden."""

    _DESIGN: Design
    _RULES: tuple[str, ...]

    def __init__(self, *arguments: Any, **settings: Any) -> None:
        super().__init__(*arguments, **settings)
        self._copy_class_state()

    @classmethod
    def _design(cls) -> Design:
        """Refuses a misspelled rule, since the unchanged protocol would pass in its place."""
        for name, value in vars(cls).items():
            is_inherited = any(hasattr(base, name) for base in cls.__bases__)
            if callable(value) and not is_inherited and not name.startswith("_"):
                raise TracekitError(
                    "TK412",
                    f"{cls.__name__}.{name} overrides no rule",
                    want=", ".join(cls._RULES),
                    near=nearest(name, cls._RULES, 1),
                    help="if it is a helper, start its name with an underscore",
                )
        return replace(cls._DESIGN, node=cast(MakeNode, cls))


class Raft(Changed, RaftNode):
    """The reference Raft. Override `may_vote_for`, `is_up_to_date`, `replicas_needed`,
    `may_commit` or `persistent_state`.
    """

    claims = RAFT.claims
    tolerates = RAFT.tolerates
    # Most rules matter only in contested elections, which random faults rarely bring about.
    _DESIGN = replace(RAFT, ambushes=((), (ISOLATED_LEADERS, ELECTIONS), (ELECTIONS, VOTERS)))
    _RULES = ("may_vote_for", "is_up_to_date", "replicas_needed", "may_commit", "persistent_state")


class ChandyLamport(Changed, ChandyLamportNode):
    """The reference snapshots. Override `sends_marker_to` or `in_flight`, or set `fifo` to False."""

    claims = SNAPSHOTS.claims[-1]
    tolerates = SNAPSHOTS.tolerates
    fifo = True
    _DESIGN = SNAPSHOTS
    _RULES = ("sends_marker_to", "in_flight")
