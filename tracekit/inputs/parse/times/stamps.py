"""Finds the time in the lines of a server's log, whichever logging library wrote them."""

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.inputs.parse.regex.captures import extract_groups
from tracekit.inputs.parse.times.dates import iso_column
from tracekit.trace.columns import matching, numbers_of

MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
LEAP_YEAR = "2000"
WITHOUT_YEAR = "%m-%d %H:%M:%S.%f"
CLOCK = r"(?P<clock>\d\d:\d\d:\d\d(?:[.,]\d+)?)"
NAMED_MONTH = f"(?P<month>{'|'.join(MONTHS)})"
LAYOUTS = (
    rf"^[^{{]{{0,80}}?\b[IWEF](?P<month>\d\d)(?P<day>\d\d) {CLOCK} ",  # klog
    rf"(?P<year>20\d\d)[-/](?P<month>\d\d)[-/](?P<day>\d\d)(?:[T ]| @ ){CLOCK}(?P<zone>Z| ?[+-]\d\d:?\d\d\b)?",
    rf"\b(?P<day>\d\d) {NAMED_MONTH} (?:(?P<year>20\d\d) )?{CLOCK}",  # Redis
    rf"^{NAMED_MONTH} +(?P<day>\d\d?) {CLOCK}",  # syslog
)
SINCE_1970 = r'(?:^|^\{(?:"\w+": ?"[^"]*", ?)*"ts": ?)(?P<number>1\d{9,12}(?:\.\d+)?|1\.\d+e\+?(?:09|9|12))\b'
"""Matches seconds or milliseconds, as zap writes them."""


@immutable
class Stamps:
    """The times of some lines.

    Attributes
    ----------
    texts: in ISO 8601, or null. If any line has no year, all are in `LEAP_YEAR`.
    ns: shape (n,): since 1970. A line without a time has that of the line above it, or 0.
    """

    texts: pa.Array
    ns: Int64
    present: Bool
    has_year: bool

    def written(self, rows: Int64) -> tuple[pa.Array, str]:
        """Returns the times of some lines as strings, and the unit that reads them."""
        if self.has_year:
            return self.texts.take(rows), "iso"
        times = pa.array(self.ns[rows] // 1000, pa.timestamp("us"), mask=~self.present[rows])
        return pc.utf8_slice_codeunits(times.cast(pa.string()), len(LEAP_YEAR) + 1), WITHOUT_YEAR


def find_stamps(lines: pa.Array) -> Stamps:
    """Reads the time of each line. O(characters)."""
    lines = lines.fill_null("")
    texts = _since_1970(lines)
    has_year = True
    for layout in LAYOUTS:
        missing = texts.is_null()
        if not texts.null_count:
            break
        # Ruling a layout out is far quicker than trying to extract its parts.
        fits = numbers_of(missing).copy()
        fits[fits] = matching(lines.filter(missing), layout)
        if fits.any():
            iso_times, with_year = _as_iso(extract_groups(lines.filter(fits), layout))
            texts = pc.replace_with_mask(texts, fits, iso_times)
            has_year = has_year and with_year

    if not has_year:
        texts = pc.utf8_replace_slice(texts, 0, len(LEAP_YEAR), LEAP_YEAR)
    times = iso_column(texts.fill_null(""))
    present = numbers_of(times.is_valid())
    above = np.maximum.accumulate(np.where(present, np.arange(len(lines)), 0))
    return Stamps(
        pc.if_else(present, texts, None), numbers_of(times.fill_null(0))[above], present, has_year
    )


def _since_1970(lines: pa.Array) -> pa.Array:
    if not matching(lines, SINCE_1970).any():
        return pa.nulls(len(lines), pa.string())
    numbers = pc.struct_field(extract_groups(lines, SINCE_1970), [0]).cast(pa.float64())
    # MongoDB's lines have a date, and use the same key for positions in the oplog.
    numbers = pc.if_else(pc.match_substring(lines, '"$timestamp"'), None, numbers)
    microseconds = pc.multiply(numbers, pc.if_else(pc.less(numbers, 1e11), 1e6, 1e3))
    texts = pc.round(microseconds).cast(pa.int64()).cast(pa.timestamp("us")).cast(pa.string())
    return pc.binary_join_element_wise(texts, "Z", "")


def _as_iso(parts: pa.StructArray) -> tuple[pa.Array, bool]:
    """Writes the groups of a layout in ISO 8601, and says whether all lines have a year."""
    fields = {
        field.name: part.cast(pa.string())
        for field, part in zip(parts.type, parts.flatten(), strict=True)
    }
    year = fields.get("year", pc.utf8_slice_codeunits(fields["day"], 0, 0))
    no_year = pc.equal(year, "")
    number = pc.add(pc.index_in(fields["month"], value_set=pa.array(MONTHS)), 1).cast(pa.string())
    month, day = (
        pc.utf8_lpad(part, 2, "0") for part in (pc.coalesce(number, fields["month"]), fields["day"])
    )
    pieces = (
        pc.if_else(no_year, LEAP_YEAR, year),
        "-",
        month,
        "-",
        day,
        "T",
        fields["clock"],
        fields.get("zone", ""),
    )
    return pc.binary_join_element_wise(*pieces, ""), not pc.any(no_year).as_py()
