"""Decides queues, stacks, bags and sets without a search, if no element is inserted twice.

Start with `distinct.py`, and then read `queue.py`.
"""
