"""Records real systems: clients that run workloads, servers on loopback, and fault injection."""
