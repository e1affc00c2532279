"""The fields that the Recorder itself adds about a process and its log."""

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary

VOCABULARY = Vocabulary(
    domain="recorder",
    summary="Notes that the Recorder adds to the events of any system",
    fields=(
        Field(
            "recorder.torn",
            Type.BOOL,
            "At a restart, true if the log ended in a torn line. "
            "The call that recorded that event had not returned.",
        ),
        Field(
            "recorder.context",
            Type.TEXT,
            "At a receive whose send is not known, the context that the message carried, "
            "or `none`.",
        ),
    ),
    events={},
)
