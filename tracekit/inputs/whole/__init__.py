"""Takes finished files through all the stages.

Start with `runs.py`. It calls `many_files`, which calls `one_file`. A file may hold several logs
(`wrapped_file`), and each goes to its reader in `one_log`. For a log that nothing can read,
`unread` begins a mapping.
"""
