"""What the rules of all protocols are written with. Start with `rule.py`.

timeline.py   puts the events in order, process by process
facts.py      holds what they show as relations, such as who voted for whom
past.py       says what a process could have known
gaps.py       says whether a missing event proves anything
answers.py    combines NO, MAYBE and YES
witness.py    picks the events that prove a violation
work.py       declares what a protocol must get done
"""
