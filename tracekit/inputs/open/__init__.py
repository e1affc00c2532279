"""Turns a file's bytes into clean lines. Nothing here knows what a line means.

The layers come off in this order: `compression`, `holes`, the encoding, `escape_codes`, `wrappers`.
Start with `text.py`.
"""
