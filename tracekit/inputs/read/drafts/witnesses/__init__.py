"""Tests a drafted violation against the lines that show it."""
