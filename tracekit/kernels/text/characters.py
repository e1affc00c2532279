"""Names for the ASCII bytes that the scanning kernels look for."""

TAB, NEWLINE, FORM_FEED, RETURN, SPACE = b"\t\n\f\r "
QUOTE, APOSTROPHE, BACKSLASH, SLASH = b"\"'\\/"
COMMA, DOT, COLON, SEMICOLON = b",.:;"
PLUS, DASH, EQUALS, LESS_THAN, GREATER_THAN = b"+-=<>"
EXCLAMATION_MARK, QUESTION_MARK, HASH, DOLLAR, UNDERSCORE = b"!?#$_"
OPEN_PAREN, CLOSE_PAREN = b"()"
OPEN_BRACKET, CLOSE_BRACKET = b"[]"
OPEN_BRACE, CLOSE_BRACE = b"{}"
ZERO, NINE = b"09"
LETTER_A, LETTER_B, LETTER_E, LETTER_F, LETTER_L, LETTER_N = b"abefln"
LETTER_R, LETTER_T, LETTER_U, LETTER_Z = b"rtuz"

LOWERCASE = 0x20
"""Setting this bit turns a capital letter into a small one."""
