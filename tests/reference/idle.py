"""What is right for a run in which nothing was asked of the protocol."""

from tracekit.base.statements import Why, code_of


def is_only_untested(result):
    """Whether nothing is violated, and the only doubt is that a claimed check had no events."""
    reasons = {code_of(reason) for check in result.required for reason in check.reasons}
    return not result.violations and reasons <= {Why.NOTHING_EXAMINED} and any(result.required)
