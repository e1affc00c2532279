"""Decides which lines make up each run of a log, and finds those that are late or repeated."""
