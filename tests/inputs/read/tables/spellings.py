"""One history in many spellings of CSV and JSON: two writes, and then a read of the first or the
second.
"""

import json

COLUMNS = ("process", "kind", "f", "key", "value")
HEADER = ",".join(COLUMNS)
SAME_NAMES = "[event]\n" + "".join(f'{name} = "{name}"\n' for name in COLUMNS)
MAPPINGS = {"csv": f"[csv]\n{SAME_NAMES}", "jsonl": SAME_NAMES}


def history(first, second, stale):
    writes = [
        ("c1", kind, "write", "x", value) for value in (first, second) for kind in ("invoke", "ok")
    ]
    return [
        *writes,
        ("c2", "invoke", "read", "x", None),
        ("c2", "ok", "read", "x", first if stale else second),
    ]


def as_csv(rows, delimiter=",", quote=""):
    lines = [
        delimiter.join(f"{quote}{'' if cell is None else cell}{quote}" for cell in row)
        for row in rows
    ]
    return "\n".join([delimiter.join(COLUMNS), *lines, ""])


def as_objects(rows):
    return [dict(zip(COLUMNS, row, strict=True)) for row in rows]


def as_jsonl(rows, indent=None):
    return "".join(json.dumps(row, indent=indent) + "\n" for row in as_objects(rows))


def with_line(text, line):
    lines = text.splitlines()
    return "\n".join([*lines[:3], line, *lines[3:], ""])


def csv_spellings(stale):
    rows = history(1, 2, stale)
    plain = as_csv(rows)
    body = plain.partition("\n")[2]
    values = {
        "words": ("a", "b"),
        "007 and 7": ("007", "7"),
        "1.0 and 2.0": ("1.0", "2.0"),
        "1.1 and 1.10": ("1.1", "1.10"),
        "huge": (10**25, 10**25 + 1),
        "1e3": ("1e3", "1000"),
        "newline in cell": ('"a\nb"', '"a\nc"'),
        "trailing space": ('"a"', '"a "'),
        "true": ("true", "True"),
    }
    return {
        "plain": plain,
        "crlf": plain.replace("\n", "\r\n"),
        "cr only": plain.replace("\n", "\r"),
        "semicolon": as_csv(rows, ";"),
        "tab": as_csv(rows, "\t"),
        "pipe": as_csv(rows, "|"),
        "bom": f"\ufeff{plain}",
        "all quoted": as_csv(rows, quote='"'),
        "comma space": as_csv(rows, ", "),
        "comma space quoted": as_csv(rows, ", ", '"'),
        "spaces in rows only": f"{HEADER}\n" + body.replace(",", ", "),
        "title": f"Run of Monday\n\n{plain}",
        "header twice": with_line(plain, HEADER),
        "blank": with_line(plain, ""),
        "empty row": with_line(plain, ",,,,"),
        "comment": with_line(plain, "# rotated"),
        "trailing comma in rows": f"{HEADER}\n" + body.replace("\n", ",\n"),
        "trailing comma": plain.replace("\n", ",\n"),
        "short rows": plain.replace(",\n", "\n"),
        "torn end": f"{plain}c1,inv",
        "no final feed": plain[:-1],
        "upper header": f"{HEADER.title()}\n{body}",
        "null word": plain.replace("read,x,\n", "read,x,null\n"),
        "upper kind": plain.replace("invoke", "INVOKE").replace(",ok,", ",OK,"),
        **{name: as_csv(history(*pair, stale)) for name, pair in values.items()},
    }


def json_spellings(stale):
    rows = history(1, 2, stale)
    plain = as_jsonl(rows)
    values = {
        "huge": (10**25, 10**25 + 1),
        "2^63": (2**63, 2**63 + 1),
        "floats": (0.1, 0.10000000000000002),
        "number and string": (1, "1"),
        "007 and 7": ("007", "7"),
        "lists": ([1], [2]),
        "objects": ({"a": 1}, {"a": 2}),
        "empty string": ("a", ""),
        "true and 1": (True, 1),
    }
    last_members = {
        "comma inside": "",
        "NaN": '"lat": NaN',
        "surrogate": r'"note": "\ud83d"',
        "repeated key": '"n": 1, "n": 2',
        "tab in string": '"note": "a\tb"',
    }
    return {
        "plain": plain,
        "crlf": plain.replace("\n", "\r\n"),
        "bom": f"\ufeff{plain}",
        "blank": with_line(plain, ""),
        "indented": plain.replace("{", "  {"),
        "banner": f"starting up\n{plain}",
        "torn end": plain + '{"process": "c1", "kind": "inv',
        "array": json.dumps(as_objects(rows)),
        "pretty": as_jsonl(rows, indent=2),
        "trailing commas": plain.replace("}\n", "},\n"),
        "two on a line": plain.replace("}\n", "}", 1),
        "colors": plain.replace("{", "\x1b[32m{").replace("}", "}\x1b[0m"),
        "number process": plain.replace('"c1"', "1").replace('"c2"', "2"),
        "upper kind": plain.replace("invoke", "INVOKE").replace('"ok"', '"OK"'),
        **{name: plain.replace("}\n", f", {member}}}\n") for name, member in last_members.items()},
        **{name: as_jsonl(history(*pair, stale)) for name, pair in values.items()},
    }


SPELLINGS = {"csv": csv_spellings, "jsonl": json_spellings}
