"""Helps with a table that was not understood: an `overview` of its rows, and `advice` on options."""
