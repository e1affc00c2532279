"""Checks recorded Lamport, vector and hybrid clocks against program order and messages."""
