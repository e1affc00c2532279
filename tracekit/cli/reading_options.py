"""``--from``, ``--line`` and the other options of the commands that read logs."""

import click

from tracekit.cli.completion import formats, offer
from tracekit.inputs.recognize.choice import parse_choices

BRIEF_READING = {
    "--accept": "Accept and save a guessed mapping.",
    "--line": "Say what a line of your log means.",
    "--from": "Use this format or mapping instead of detecting it.",
}
"""What ``-h`` says about them."""

accept_option = click.option(
    "--accept",
    is_flag=True,
    help=(
        "Take a guessed mapping as your own, so that it gives a verdict, "
        "and save it in the current folder for --from. Without this, a guess only makes a proposal."
    ),
)
line_option = click.option(
    "--line",
    "lines",
    multiple=True,
    metavar="'TEXT => VERB'",
    help=(
        "Say what a line of your log means. Copy the line, mark its values and add a verb, "
        "as in '{process} leads term {term} => leader'. Repeat the option for each kind of line. "
        "Without a verb, it corrects the guess for a table, as in '* => process={agent}'. "
        "See `tracekit explain lines`."
    ),
)
from_option = click.option(
    "--from",
    "from_",
    multiple=True,
    metavar="FORMAT|MAPPING.toml",
    help=(
        "Read the files in this format, or with this mapping. "
        "Use `infer` to guess a mapping, or FILE.py:NAME for your own reader function. "
        "Repeat the option for each kind of file. Default: detected from each file's content."
    ),
    callback=lambda _context, _option, names: parse_choices(names),
    shell_complete=offer(formats, files=True),
)
repeats_option = click.option(
    "--repeats",
    type=click.Choice(["keep", "drop"]),
    help=(
        "Treat identical lines as separate events (keep), or as one line that was shipped twice "
        "(drop). Default: decided from sequence numbers and timestamps. "
        "If that is unclear and the verdict depends on it, the verdict is UNKNOWN."
    ),
)
order_option = click.option(
    "--order",
    type=click.Choice(["lines", "times"]),
    help=(
        "Declare what shows real time in each file: its lines from top to bottom, or its times. "
        "Default: decided from the file. "
        "If that is unclear and the verdict depends on it, the verdict is UNKNOWN."
    ),
)
