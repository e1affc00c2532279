"""Drafts a mapping: it finds a log's `layout`, interprets its `prose`, and maps its `subjects`.

Only drafting guesses from English words and column names, and it writes every guess into the
mapping. A wrong guess is therefore one line that the user can correct, and better guesses in a
later release change no saved mapping's verdict.

The words are in ``english/words.toml``, and ``tests/inputs/read/drafts/words.txt`` tests each list.
Start with `infer.py`.
"""
