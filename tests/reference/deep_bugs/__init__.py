"""Protocols whose planted bugs need several well-timed faults, each with its correct twin."""
