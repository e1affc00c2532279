"""Readers of file formats.

A reader's module defines ``FORMAT`` or ``FORMATS``, and is listed in `signatures`.
"""
