"""A rule whose violation no missing event could explain."""

from tracekit.monitors import Broken, rule


@rule("elected", per="term", role="leader")
def one_leader(elections):
    """A term has at most one leader."""
    first, *others = elections
    for other in others:
        yield Broken(
            f"{first.process} and {other.process} both lead term {first.term}",
            first,
            other,
            certain=True,
        )
