"""The input files of other checkers. `sessions` has what the formats for transactions share."""
