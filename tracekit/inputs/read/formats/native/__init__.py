"""tracekit's own schema as text: JSON Lines (`recording`) and CSV (`recording_csv`)."""
