"""Runs protocols as real processes, over TCP on this machine.

The nodes and clients are the same as in the simulator.

Every node is an operating-system process (`node`) with one connection to a proxy in the parent
(`proxy`). All messages pass through the proxy, where the same `Network` as in the simulator delays,
drops, duplicates and partitions them. A `host` performs the node's effects: it sends, sets timers,
records with its own `Recorder`, and keeps the stable state in a journal that is synced to disk
(`storage`). Faults are the signals SIGKILL, SIGSTOP and SIGCONT (`processes`). As in Jepsen,
clients run in the parent (`clients`), each with its own connection and recorder. `cluster` is the
`World` of the faults and the `Stage` of the workload, and `run` joins the logs into one trace.

Only the proxy listens, on 127.0.0.1, and it ignores anyone who does not know the run's secret. No
process outlives the run; see `processes`.

All processes read one machine's monotonic clock, so the trace declares one clock domain and has no
``true_time_ns``. It declares no bound on delays, because the machine adds to those of the model. A
seed fixes the workload and the faults, but does not reproduce the run.
"""
