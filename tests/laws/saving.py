"""Saves a Parquet file again, as pandas, DuckDB, Arrow and polars do. No trip loses a row.

Each trip takes the file and a name for the copy, and returns a path or a table.
"""

import json

import duckdb
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq


def bare(source):
    """The frame after a step that drops `attrs`, such as a merge."""
    frame = pd.read_parquet(source)
    frame.attrs = {}
    return frame


def with_index(source):
    frame = bare(source)
    return frame.set_index(list(frame.columns[:2]))


def saved(write, suffix):
    def trip(source, name):
        write(source, f"{name}{suffix}")
        return f"{name}{suffix}"

    return trip


def copied(options, suffix):
    def write(source, path):
        with duckdb.connect() as database:
            database.sql(f"COPY (FROM '{source}') TO '{path}' ({options})")

    return saved(write, suffix)


def through_csv(source, path):
    bare(source).to_csv(f"{path}.csv")
    return pd.read_csv(f"{path}.csv", keep_default_na=False, na_values=[""], low_memory=False)


def with_views(source):
    """The table as polars hands it over."""
    table = pq.read_table(source).replace_schema_metadata(None)
    for position, field in enumerate(table.schema):
        cells = table[position].combine_chunks()
        if pa.types.is_dictionary(field.type):
            views = cells.dictionary.cast(pa.string_view())
            cells = pa.DictionaryArray.from_arrays(cells.indices, views)
        elif pa.types.is_string(field.type) or pa.types.is_large_string(field.type):
            cells = cells.cast(pa.string_view())
        table = table.set_column(position, field.name, cells)
    return table


def named_clocks(source):
    table = pq.read_table(source)
    names = json.loads(table.schema.metadata[b"tracekit.processes"])
    clocks = table["vclock"].to_pylist()
    return [
        clock and {name: count for name, count in zip(names, clock, strict=False) if count}
        for clock in clocks
    ]


def flattened(source):
    parts = pd.DataFrame([clock or {} for clock in named_clocks(source)]).add_prefix("vclock.")
    return pd.concat([bare(source).drop(columns="vclock"), parts], axis=1)


def with_structs(source):
    return bare(source).assign(vclock=named_clocks(source))


TRIPS = {
    "frame": lambda source, name: bare(source),
    "frame with index": lambda source, name: with_index(source),
    "views": lambda source, name: with_views(source),
    "pandas Parquet": saved(lambda s, p: bare(s).to_parquet(p), ".parquet"),
    "pandas index": saved(lambda s, p: with_index(s).to_parquet(p), ".parquet"),
    "pandas CSV": saved(lambda s, p: bare(s).to_csv(p), ".csv"),
    "pandas array": saved(lambda s, p: bare(s).to_json(p, orient="records"), ".json"),
    "CSV twice": saved(lambda s, p: through_csv(s, p).to_csv(p), ".csv"),
    "CSV, then Parquet": saved(lambda s, p: through_csv(s, p).to_parquet(p), ".parquet"),
    "DuckDB Parquet": copied("FORMAT parquet", ".parquet"),
    "DuckDB CSV": copied("FORMAT csv", ".csv"),
    "DuckDB JSON": copied("FORMAT json", ".json"),
}
CLOCK_TRIPS = {
    "flattened Parquet": saved(lambda s, p: flattened(s).to_parquet(p), ".parquet"),
    "flattened CSV": saved(lambda s, p: flattened(s).to_csv(p, index=False), ".csv"),
    "structs": saved(lambda s, p: with_structs(s).to_parquet(p), ".parquet"),
    "printed maps": saved(lambda s, p: with_structs(s).to_csv(p), ".csv"),
}
"""Other forms of a trace's vector clocks."""
