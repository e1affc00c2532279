"""Sets of dependencies of which only some must hold.

With a graph, they form a polygraph (Papadimitriou 1979).
"""

from collections.abc import Sequence

import numpy as np

from tracekit.base.arrays import Bool, Int64, ordinals
from tracekit.base.immutable import immutable
from tracekit.checks.isolation.relations import Edges


@immutable
class Choices:
    """Choices between options. An option is one edge, or two edges that hold together.

    Attributes
    ----------
    edges: the edges of all options.
    option: shape (edges,): the option that each edge belongs to.
    choice: shape (options,): the choice that each option belongs to.
    needed, at: shape (choices,): how many options must hold, and the step that requires it.
    """

    edges: Edges
    option: Int64
    choice: Int64
    needed: Int64
    at: Int64

    def __len__(self) -> int:
        return len(self.needed)

    @classmethod
    def either(cls, at: Int64, *alternatives: Edges) -> Choices:
        """One choice for each step, between the edges in its row of the alternatives."""
        choice = np.tile(np.arange(len(at)), len(alternatives))
        return cls(
            sum(alternatives[1:], alternatives[0]),
            np.arange(len(choice)),
            choice,
            np.ones_like(at),
            at,
        )

    @classmethod
    def single(cls, at: int, edges: Edges, option: Int64, needed: int = 1) -> Choices:
        """A single choice.

        option: the option of each edge, numbered from 0.
        """
        return cls(
            edges,
            option,
            np.zeros(option.max(initial=-1) + 1, np.int64),
            np.array([needed]),
            np.array([at]),
        )

    @classmethod
    def joined(cls, parts: Sequence[Choices]) -> Choices:
        """Concatenates one or more sets of choices."""
        # Each part's options and choices are numbered after those of the parts before it.
        options = []
        choices = []
        options_before = 0
        choices_before = 0
        for part in parts:
            options.append(part.option + np.int64(options_before))
            choices.append(part.choice + np.int64(choices_before))
            options_before += len(part.choice)
            choices_before += len(part)
        return cls(
            Edges.joined([part.edges for part in parts]),
            np.concatenate(options),
            np.concatenate(choices),
            np.concatenate([part.needed for part in parts]),
            np.concatenate([part.at for part in parts]),
        )

    def best(self, cost: Int64) -> Bool:
        """Shape (options,): as many of the cheapest options as each choice needs.

        Ties go to the first.
        """
        return ordinals(self.choice, cost) < self.needed[self.choice]

    def pruned(self, impossible: Bool) -> tuple[Edges, Choices]:
        """Removes impossible edges.

        Returns the edges that this forces, and the open choices (Tan et al. 2020, 3.3).

        A choice with too few options left takes impossible ones, so that a cycle shows the
        conflict. A choice that never had enough options stays open.
        """
        dead = np.bincount(self.option[impossible], minlength=len(self.choice))
        alive, offered = (
            np.bincount(some, minlength=len(self)) for some in (self.choice[dead == 0], self.choice)
        )
        left = (alive > self.needed) | (offered < self.needed)
        forced = self.best(np.minimum(dead, 1)) & ~left[self.choice]
        return self.edges[forced[self.option]], self._select(left, (dead == 0) & left[self.choice])

    def only(self, wanted: Bool) -> Choices:
        """Some of the choices.

        wanted: shape (choices,).
        """
        return self._select(wanted, wanted[self.choice])

    def _select(self, choices: Bool, options: Bool) -> Choices:
        kept = options[self.option]
        option = (np.cumsum(options) - 1)[self.option[kept]]
        choice = (np.cumsum(choices) - 1)[self.choice[options]]
        return Choices(self.edges[kept], option, choice, self.needed[choices], self.at[choices])
