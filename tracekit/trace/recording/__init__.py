"""The parts of `tracekit.Recorder`. Start with `context.py`: the clocks that a message carries."""
