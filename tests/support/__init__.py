"""Helpers that the tests of several packages share, and the scripts that maintain the tests."""
