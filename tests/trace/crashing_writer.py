"""A process that records as fast as it can and tells, after each call has returned, what it
recorded: to be killed.
"""

import os
import sys

from tracekit.trace.recorder import Recorder

recorder = Recorder(sys.argv[1], "n1")
while True:
    name = recorder.event("step", {"demo.padding": "x" * int(sys.argv[2])})
    os.write(1, f"{name}\n".encode())
