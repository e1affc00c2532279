"""The kinds of rows that a draft finds in some logs, for the screen and for the saved file."""
