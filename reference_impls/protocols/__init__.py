"""One folder for each protocol, with its mutants. Start with `lamport_mutex/`, which is small."""
