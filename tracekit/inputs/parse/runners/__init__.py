"""Reads the output of a test runner, for mappings, descriptions, state lines and the summary.

The runners are go test, the tester of MIT's labs, pytest, unittest, cargo test, Maven's Surefire and
Gradle. Of the last three, only the beginnings of tests are read.

    wrappers.py   removes what CI services, build tools and ``go test -json`` add to the lines
    headers.py    recognizes the runners' own lines
    position.py   tells which test is running, and can be saved between the pieces of a log
    tests.py      collects the tests and their verdicts
    failures.py   finds the lines of each failure
    reasons.py    chooses the few of them that say why
    output.py     puts these together for a whole log; start here
"""
