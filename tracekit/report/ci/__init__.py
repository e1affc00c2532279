"""tracekit in CI: the baseline of known violations, and the formats that CI hosts read."""
