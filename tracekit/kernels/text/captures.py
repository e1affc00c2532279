"""Cuts parts out of an Arrow array's strings: a regular expression's groups, or a key's value.

String i is ``text[offsets[i]:offsets[i + 1]]``. A span is a start and a stop in `text`.
"""

import numpy as np

from tracekit.base.arrays import Bool, Bytes, Int8, Int64
from tracekit.kernels.engine import hot_kernel, kernel
from tracekit.kernels.text.characters import (
    APOSTROPHE,
    CLOSE_BRACE,
    CLOSE_BRACKET,
    COLON,
    COMMA,
    DASH,
    DOLLAR,
    DOT,
    EQUALS,
    NEWLINE,
    NINE,
    OPEN_BRACE,
    OPEN_BRACKET,
    PLUS,
    QUOTE,
    SPACE,
    UNDERSCORE,
    ZERO,
)

# An instruction is a row of a program: its operation, and the arguments named here.
RUN = 0
"""set, least, most: consumes as many bytes of a set as it can, and gives them back one by one."""
SPLIT = 1
"""first, second: continues that many instructions ahead, and tries the second if the first
fails."""
JUMP = 2
"""distance"""
SAVE = 3
"""slot: notes the position as the start or stop of a group."""
BEGIN, END, BOUNDARY, ACCEPT = range(4, 8)

TARGET, HIGHEST, LOWEST = range(3)
"""The columns of the stack in `match`."""

MATCH, NO_MATCH, UNDECIDED = range(3)
# A string that needs more steps, or more pending choices, is UNDECIDED. That keeps the time linear.
STEPS_PER_BYTE = 32
DEPTH = 1024
SEARCH_STEPS_PER_BYTE = 8
"""With more steps than this, RE2 is no slower at searching a whole text."""

DIGITS = np.array([ZERO <= byte <= NINE for byte in range(256)])
WORD = np.array([bytes([byte]).isalnum() or byte == ord("_") for byte in range(256)])
ENDS_VALUE = np.array([byte in b"\t\n\f\r ,;)]}" for byte in range(256)])


@kernel
def match(
    program: Int64,
    sets: Bool,
    text: Bytes,
    start: int,
    stop: int,
    at: int,
    steps: int,
    choices: Int64,
    slots_out: Int64,
) -> tuple[int, int]:
    """Runs a program from the position `at` of one string, by backtracking.

    Returns the outcome and the steps left.

    choices: a stack. A row is an instruction with the highest and lowest position at which to
        resume there, or the complement of a slot with the value to restore.
    """
    instruction = 0
    depth = 0
    while steps > 0 and depth < DEPTH:
        operation = program[instruction, 0]
        argument = program[instruction, 1]
        succeeds = True
        advance = 1
        steps -= 1

        if operation == RUN:
            first = at
            lowest = at + program[instruction, 2]
            limit = min(stop, at + program[instruction, 3])
            while at < limit and sets[argument, text[at]]:
                at += 1
            steps -= at - first
            starts_inside_character = first != stop and text[first] & 0xC0 == 0x80
            succeeds = at >= lowest and not starts_inside_character
            if succeeds and at > lowest:
                depth = push_choice(choices, depth, instruction + 1, at - 1, lowest)
        elif operation == SPLIT:
            advance = program[instruction, 2]
            way = instruction + argument
            needs_byte = program[way, 0] == RUN and program[way, 2] > 0
            # Most alternatives fail at their first byte, and need no choice to come back to.
            if not needs_byte or (at < stop and sets[program[way, 1], text[at]]):
                depth = push_choice(choices, depth, instruction + advance, at, at)
                advance = argument
        elif operation == JUMP:
            advance = argument
        elif operation == SAVE:
            depth = push_choice(choices, depth, ~argument, slots_out[argument], 0)
            slots_out[argument] = at
        elif operation == BOUNDARY:
            word_before = at > start and WORD[text[at - 1]]
            word_after = at < stop and WORD[text[at]]
            succeeds = word_before != word_after
        elif operation == ACCEPT:
            return MATCH, steps
        elif operation == BEGIN:
            succeeds = at == start or text[at - 1] == NEWLINE
        else:
            succeeds = at == stop or text[at] == NEWLINE
        instruction += advance
        if succeeds:
            continue

        # Backtrack: restore the slots that were saved since the last choice, and resume there.
        while depth and choices[depth - 1, TARGET] < 0:
            depth -= 1
            slots_out[~choices[depth, TARGET]] = choices[depth, HIGHEST]
        if not depth:
            return NO_MATCH, steps
        instruction = choices[depth - 1, TARGET]
        at = choices[depth - 1, HIGHEST]
        choices[depth - 1, HIGHEST] -= 1
        if at == choices[depth - 1, LOWEST]:
            depth -= 1
    return UNDECIDED, steps


@kernel
def push_choice(choices: Int64, depth: int, target: int, highest: int, lowest: int) -> int:
    """Adds a row to the stack of `match`, and returns its new depth."""
    choices[depth, TARGET] = target
    choices[depth, HIGHEST] = highest
    choices[depth, LOWEST] = lowest
    return depth + 1


@hot_kernel
def match_all(
    program: Int64, sets: Bool, text: Bytes, offsets: Int64, outcome_out: Int8, slots_out: Int64
) -> None:
    """Runs a program on each string.

    One with a line feed or a character outside ASCII is UNDECIDED.

    slots_out: shape (strings, 2 * groups), zero on entry.
    """
    choices = np.empty((DEPTH, 3), np.int64)
    for row in range(len(outcome_out)):
        start = offsets[row]
        stop = offsets[row + 1]
        unusual = False
        for byte in text[start:stop]:
            unusual |= (byte > 127) | (byte == NEWLINE)
        outcome_out[row] = UNDECIDED
        if not unusual:
            steps = STEPS_PER_BYTE * (stop - start + 8)
            slots = slots_out[row]
            outcome, _ = match(program, sets, text, start, stop, start, steps, choices, slots)
            outcome_out[row] = outcome


@hot_kernel
def search(program: Int64, sets: Bool, text: Bytes, slots_out: Int64) -> int:
    """Finds the matches in a text of many lines that are not empty, from left to right.

    Returns their number.

    It returns -1 if they do not fit, or if they take more than `SEARCH_STEPS_PER_BYTE`.

    program: its first group is the whole match.
    slots_out: shape (matches, 2 * groups), zero on entry.
    """
    choices = np.empty((DEPTH, 3), np.int64)
    at = 0
    count = 0
    steps = SEARCH_STEPS_PER_BYTE * (len(text) + 1024)
    while at < len(text):
        if count == len(slots_out):
            return -1
        outcome, steps = match(
            program, sets, text, 0, len(text), at, steps, choices, slots_out[count]
        )
        if outcome == UNDECIDED:
            return -1
        if outcome == MATCH and slots_out[count, 1] > at:
            at = slots_out[count, 1]
            count += 1
        else:
            slots_out[count, :] = 0
            at += 1
    return count


@kernel
def position_of(text: Bytes, at: int, stop: int, byte: int) -> int:
    """The first position of a byte from `at` on, or `stop`."""
    while at < stop and text[at] != byte:
        at += 1
    return at


@kernel
def end_of_joint(text: Bytes, at: int, stop: int) -> int:
    """The end of a character that may join the digits of a number, or `at` if there is none."""
    if at < stop and text[at] in (COMMA, DOT, APOSTROPHE, UNDERSCORE):
        return at + 1
    if at + 1 < stop and text[at] == 0xC2 and text[at + 1] == 0xA0:  # a no-break space
        return at + 2
    is_punctuation = at + 2 < stop and text[at] == 0xE2 and text[at + 1] == 0x80
    if is_punctuation and text[at + 2] in (0x89, 0x99, 0xAF):  # two thin spaces and an apostrophe
        return at + 3
    return at


@kernel
def end_of_number(text: Bytes, at: int, stop: int) -> int:
    """The end of joined groups of digits, as in ``-1,250``. In ``5,2=7``, the 2 is the next key."""
    end = at
    group = at + 1 if at < stop and text[at] in (DASH, PLUS, DOLLAR) else at
    while group < stop and DIGITS[text[group]]:
        while group < stop and DIGITS[text[group]]:
            group += 1
        if group < stop and text[group] in (EQUALS, COLON):
            break
        end = group
        group = end_of_joint(text, end, stop)
    return end


@kernel
def value_at(text: Bytes, at: int, stop: int) -> tuple[int, int]:
    """The span of a value: the inside of quotes, a list or object with its brackets, or a word."""
    first = text[at] if at < stop else SPACE
    if first in (QUOTE, APOSTROPHE):
        close = position_of(text, at + 1, stop, first)
        if close < stop:
            return at + 1, close
    elif first in (OPEN_BRACKET, OPEN_BRACE):
        closer = CLOSE_BRACKET if first == OPEN_BRACKET else CLOSE_BRACE
        close = position_of(text, at + 1, stop, closer)
        if close < stop:
            return at, close + 1

    end = end_of_number(text, at, stop)
    while end < stop and not ENDS_VALUE[text[end]]:
        end += 1
    return at, end


@kernel
def value_after_key(text: Bytes, at: int, stop: int) -> tuple[int, int]:
    """The span of the value after ``=`` or ``:``, or of a number after a space.

    It starts at -1 if there is none.
    """
    if at < stop and text[at] == EQUALS:
        return value_at(text, at + 1, stop)
    colon = at + 1 if at < stop and text[at] == APOSTROPHE else at
    if colon < stop and text[colon] == COLON:
        begin = colon + 1
        if begin < stop and text[begin] == SPACE:
            begin += 1
        return value_at(text, begin, stop)
    if at + 1 >= stop or text[at] != SPACE or not DIGITS[text[at + 1]]:
        return -1, -1
    end = end_of_number(text, at + 1, stop)
    while end < stop and (WORD[text[end]] or text[end] == DOT):
        end += 1
    return at + 1, end


@kernel
def values_of_key(text: Bytes, offsets: Int64, key: Bytes, spans_out: Int64) -> None:
    """Finds the first value of a key in each string.

    spans_out: shape (strings, 2), zero on entry.
    """
    for row in range(len(spans_out)):
        start = offsets[row]
        stop = offsets[row + 1]
        for at in range(start, stop - len(key) + 1):
            if text[at] != key[0]:
                continue
            if at > start and (WORD[text[at - 1]] or text[at - 1] in (DOT, DASH)):
                continue  # It is inside a longer name.
            same = 1
            while same < len(key) and text[at + same] == key[same]:
                same += 1
            if same < len(key):
                continue
            begin, end = value_after_key(text, at + same, stop)
            if begin >= 0:
                spans_out[row, 0] = begin
                spans_out[row, 1] = end
                break


@hot_kernel
def gather(text: Bytes, starts: Int64, offsets: Int64, text_out: Bytes) -> None:
    """Copies from each start to the string of `text_out` that the offsets delimit."""
    for row in range(len(starts)):
        source = text[starts[row] :]
        target = text_out[offsets[row] : offsets[row + 1]]
        for at in range(len(target)):
            target[at] = source[at]


@hot_kernel
def mark_words(text: Bytes, words: Bytes, marks_out: Bool) -> None:
    """Marks the positions at which any of some words starts. The loop suits vector instructions.

    text: three bytes longer than `marks_out`.
    words: shape (n, 2, 4): for each of four bytes, the bits that are set before it is compared, and
        what it must then be.
    marks_out: False on entry.
    """
    second = text[1:]
    third = text[2:]
    fourth = text[3:]
    for word in range(len(words)):
        bits = words[word, 0]
        wanted = words[word, 1]
        bits_0, bits_1, bits_2, bits_3 = bits[0], bits[1], bits[2], bits[3]
        byte_0, byte_1, byte_2, byte_3 = wanted[0], wanted[1], wanted[2], wanted[3]
        for at in range(len(marks_out)):
            has_start = (text[at] | bits_0 == byte_0) & (second[at] | bits_1 == byte_1)
            has_end = (third[at] | bits_2 == byte_2) & (fourth[at] | bits_3 == byte_3)
            marks_out[at] |= has_start & has_end
