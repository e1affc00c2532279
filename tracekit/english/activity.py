"""What a process says that it is doing, in a line that gave no event."""

# Starting and stopping

STARTS = (
    r"(?i)\b(?:(?:re)?start(?:ing|ed|s)|booting)"
    r"(?:\s*$|[^\w\s]| \(| v\d| (?:up|pid|with|(?:\S+ )?(?:server|node|version))\b)"
)
READY = r"(?i)\b(?:ready|serving|accepting|recovered|joined)\b"
STOPS = (
    r"(?i)\b(?:shut(?:ting|s)?[ -]?down|exiting|terminating|halting|stopp(?:ing|ed)|(?:good)?bye)"
)
TESTER_FAULT = r"(?i)\b(?:(?:dis|re)connect|crash|kill|partition|restart)"
"""Finds a fault that a tester may have injected, which excuses changes of leader."""

# Messages

RECEIVES = r"(?i)rec[ie]+v|recv|accept|reject|refuse|match|conflict|handl|reply|\b(?:got|from)\b|<-"
"""Finds a sign that a process still gets messages, unless `IN_VAIN` matches too."""
IN_VAIN = r"(?i)time[d ]*out|connect|\bnot? (?:\w+ )?(?:receiv|heartbeat|reply)"
TIMER = r"(?i)\btick|timer"

# Steps of protocols

CAMPAIGNS = r"(?i)candidate|request.?vote|(?:start|begin|kick)\w* .{0,12}election"
INSTALLS = r"(?i)(?:(?:install|appl|restor|load)\w*\W?snap|snap\w*\W?(?:install|appl|restor))"
"""Matches a line in which a server may catch up by a snapshot."""
REPLICATING = r"replicat\w+|appl(?:y|ies|ied|ying)"
GIVES_UP = r"(?i)\b(?:g[ai]ves? up|giving up|time[ds] out|try.?lock)"
"""Finds a sign that a client no longer waits for a lock."""
HAS_APPLIED = r"appl(ied|ies)|stored"
MENTIONS_APPLYING = "(?i)appl"
