"""Finds the signs that a description does not quite fit its log."""
