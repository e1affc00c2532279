"""Breaks real clusters, and compares the outages in their logs with what clients saw."""
