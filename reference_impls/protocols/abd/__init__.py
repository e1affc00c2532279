"""An atomic register on a majority of servers.

It follows Attiya, Bar-Noy & Dolev, "Sharing Memory Robustly in Message-Passing Systems", JACM 1995,
with multiple writers as in Lynch & Shvartsman, "Robust Emulation of Shared Memory Using Dynamic
Quorum-Acknowledged Broadcasts", FTCS 1997.

Each key is a separate register. In the papers every process is both server and client. Here a
client asks one server, its coordinator, which reads and writes on its behalf. The client retries if
there is no response, so servers need no timers. Servers keep their state across crashes, whereas in
the papers a crash is permanent.

Not implemented: bounded timestamps (ABD, section 5) and reconfiguration.
"""
