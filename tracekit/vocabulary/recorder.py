"""The fields that the Recorder itself adds about a process and its log."""

from tracekit.trace.schema import CAUSE, TIMER, Field, Type
from tracekit.vocabulary.domain import Vocabulary

VOCABULARY = Vocabulary(
    domain="recorder",
    summary="Notes that the Recorder adds to the events of any system",
    fields=(
        Field(
            CAUSE,
            Type.INT,
            "The `seq` of the earlier event of this process that led to this one, such as the "
            "receive that a send responds to. A receive needs none. A call's path follows these.",
        ),
        Field(
            TIMER,
            Type.TEXT,
            "The timer that set this event off. Its cause is then the event that set the timer.",
        ),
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
