"""What a trace says about where it comes from: a test, an excerpt, or logs on several subjects.

The files are independent. Start with `runner_tests.py` for an example.
"""
