"""What times look like, in expressions for both Python and RE2, and what their columns are called.

This module is cheap to import, so every file can be asked whether it may have times.
"""

FIELDS = ("time", "time_ns", "time_us", "time_ms", "time_s", "time_days")
COLUMNS = (*FIELDS, "timestamp", "ts", "@timestamp", "datetime", "asctime", "@t", "event_time")
"""The usual names of a column with each line's time."""
NAME = r"(?i:@?(?:\w*(?:time|stamp)|(?:\w*_)?(?:ts|date|at|when|t))(?:[_ ]?\(?(?:[mun]?s|utc)\)?)?)"
"""Matches any name that such a column may have."""

MONTH = r"(?i:(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6})"
FRACTION = r"(?:[.,:]\d+)?"
CLOCK = rf"\d\d?:\d\d:\d\d{FRACTION}"
_MERIDIEM = r" ?[AaPp]\.?[Mm]\b"
_OFFSET = r"(?: ?(?:GMT|UTC)?[+-]\d\d:?\d\d|Z| UTC)"
_AFTER_DATE = rf"(?:,? at |[T ,_:@|-]{{1,3}}){CLOCK}(?:{_MERIDIEM})?{_OFFSET}?"
_DAY = r"\d\d?(?:st|nd|rd|th)?"

DATES = (
    rf"\d{{4}}[-/]\d\d[-/]\d\d {CLOCK}{_MERIDIEM}",
    rf"\d{{4}}[-/]\d\d[-/]\d\d[T ]{CLOCK}(?:Z| UTC| ?[+-]\d\d(?::?\d\d)?(?: [A-Z]{{2,3}}T| UTC)?)?",
    rf"\d{{1,4}}[-/.]\d\d?[-/.]\d{{1,4}}{_AFTER_DATE}",
    rf"\d{{1,4}}(?:[-/.]?{MONTH}[-/.]?\d\d|\.? [^\d\s]{{3,10}} 20)(?:\d\d)?{_AFTER_DATE}",
    rf"{MONTH}[-/. ]+{_DAY}[-/., ]+\d{{4}}{_AFTER_DATE}",
    rf"{MONTH} +\d\d? {CLOCK}(?: [A-Z]{{3,5}}| [+-]\d{{4}})? 20\d\d\b",  # ctime
    rf"(?:20\d\d )?{MONTH}[-/. ]+{_DAY}{_AFTER_DATE}",
    rf"\d\d?[-/ ]{MONTH}{_AFTER_DATE}",
    rf"\d{{4}}年\d\d?月\d\d?日{_AFTER_DATE}",
    rf"(?:20\d\d)?[01]\d[-/]?[0-3]\d{_AFTER_DATE}",
    rf"20\d\d-?[01]\d-?[0-3]\d[T _-]?[0-2]\d[-.]?[0-5]\d[-.]?[0-5]\d(?:[.,]\d+)?{_OFFSET}?",
    rf"{CLOCK}(?:{_MERIDIEM})?",
)
"""Each matches a family of spellings. If two match a line, the earlier one has more of its time."""
DATE_ORDERS = {"mdy": "month/day/year", "dmy": "day/month/year", "ymd": "year/month/day"}
ZONE_HOURS = {
    "UTC": 0, "GMT": 0, "WET": 0, "WEST": 1, "CET": 1, "CEST": 2, "MEZ": 1, "MESZ": 2, "EET": 2,
    "EEST": 3, "MSK": 3, "WAT": 1, "SAST": 2, "EAT": 3, "IDT": 3, "PKT": 5, "ICT": 7, "WIB": 7,
    "HKT": 8, "SGT": 8, "AWST": 8, "JST": 9, "KST": 9, "ACST": 9.5, "ACDT": 10.5, "AEST": 10,
    "AEDT": 11, "NZST": 12, "NZDT": 13, "BRT": -3, "EDT": -4, "EST": -5, "MDT": -6, "MST": -7,
    "PDT": -7, "AKDT": -8, "AKST": -9, "HST": -10,
}  # fmt: skip
"""The UTC offsets of the names that stand for only one."""
ZONE_NAME = "|".join([*ZONE_HOURS, "[ABCGINPS]ST", "[ACN]DT"])
"""Also matches the others. CST is used in Chicago and in China, and PST in Seattle and Manila."""
SINCE_1970 = r"1[2-9]\d{8}(?:\d{3}){0,3}(?:\.\d+)?"
"""Matches seconds, or a smaller unit, in the years 2008 to 2033."""

_NUMBER = r"\d+(?:\.\d+(?:e\+?\d\d?)?)?"
_ODD_CLOCK = (
    r"(?:^|[^\w.:/-])(?P<time>(?:\d+[-/.]\d+[-/.]\d+[T _-])?"
    r"\d\d?(?:[:hm時时分_-]\d\d|\.\d\d\.\d\d\b)+(?:[.,]\d+)?)(?:\D|$)"
)
MARKS = (
    _ODD_CLOCK,
    r"\b(?P<time>20\d\d[-/.]\d\d[-/.]\d\d|\d\d?[-/.]\w{1,3}[-/.]20\d\d)\b",  # a day alone
    rf"\b(?P<time>{SINCE_1970})\b",
    rf"^\W{{0,8}}(?P<time>{_NUMBER}) ?(?:[mun]?s)?\b",
    rf"(?:\b{NAME}\W{{1,4}}|[@+])(?P<time>{_NUMBER})",
    rf"\[ *(?P<time>{_NUMBER}) ?(?:[mun]?s)?\]",
    r"[\s,;|](?P<time>\d+\.\d{3,})s?(?:[\s,;|]|$)",
)
"""Each matches what may be a time, although its spelling or its unit is unknown."""
