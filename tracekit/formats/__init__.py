"""Readers of file formats. The registry finds every module in this package that defines ``FORMAT`` or ``FORMATS``."""
