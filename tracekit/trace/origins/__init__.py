"""What a trace says about where it comes from: a command, a test, an excerpt, or mixed logs.

The files are independent. Start with `runner_tests.py` for an example.
"""
