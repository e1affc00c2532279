"""tracekit record sql"""

from tracekit.cli.record._database import command_for

command = command_for("", "Run transactions against the database at a given URL.")
