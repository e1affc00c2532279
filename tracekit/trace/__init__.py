"""A recorded execution: its schema, its columns, and the native file format."""
