"""Writes the same records in each container, as ordinary programs and pandas would."""

import csv
import json
from pathlib import Path

import pandas as pd


def list_columns(records):
    return list(dict.fromkeys(name for record in records for name in record))


def shuffle_columns(records, rng):
    names = list_columns(records)
    rng.shuffle(names)
    return [{name: record[name] for name in names if name in record} for record in records]


def as_frame(records, name):
    return pd.DataFrame(records)


def as_parquet(records, name):
    pd.DataFrame(records).to_parquet(f"{name}.parquet")
    return f"{name}.parquet"


def as_flat_parquet(records, name):
    pd.json_normalize(records).to_parquet(f"{name}.parquet")
    return f"{name}.parquet"


def as_csv_of_pandas(records, name):
    pd.DataFrame(records).to_csv(f"{name}.csv")
    return f"{name}.csv"


def as_csv(records, name):
    def spell(cell):
        return cell if isinstance(cell, str | None) else json.dumps(cell)

    with Path(f"{name}.csv").open("w", newline="", encoding="utf-8") as file:
        writer = csv.DictWriter(file, list_columns(records), quoting=csv.QUOTE_ALL, delimiter=";")
        writer.writeheader()
        writer.writerows({key: spell(cell) for key, cell in row.items()} for row in records)
    return f"{name}.csv"


def as_json_lines(records, name):
    return _save(f"{name}.jsonl", "".join(f"{json.dumps(record)}\n" for record in records))


def as_json_lines_of_pandas(records, name):
    return _save(f"{name}.jsonl", pd.DataFrame(records).to_json(orient="records", lines=True))


def as_array(records, name):
    return _save(f"{name}.json", json.dumps(records))


def as_indented_page(records, name):
    return _save(f"{name}.json", json.dumps({"page": 1, "rows": records}, indent=2))


def _save(name, text):
    Path(name).write_text(text, "utf-8")
    return name


FILES = (
    as_parquet,
    as_csv,
    as_json_lines,
    as_array,
    as_flat_parquet,
    as_csv_of_pandas,
    as_json_lines_of_pandas,
    as_indented_page,
)
CONTAINERS = (*FILES, as_frame)
