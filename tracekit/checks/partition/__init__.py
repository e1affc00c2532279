"""The ``partition.*`` checks, of partitioned logs such as Kafka's.

`rules` reads the records and assignments, and has the general rules. `strict` has those that apply
only if a run claims them.
"""
