"""The places in a chunk point at the log, and other text stays as it is."""

from tracekit.inputs.chunked.raw import RawChunk


def test_only_places_are_renumbered():
    raw = RawChunk("chunk", (), b"a\nb\n", "run.log", 100, b"")
    assert (
        raw.relocate_text('chunk:2 says "error in line 2"') == 'run.log:102 says "error in line 2"'
    )
