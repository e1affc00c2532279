"""Tells which test is running, from one header to the next."""

from dataclasses import dataclass, field

from tracekit.inputs.parse.runners.headers import BEGINNINGS, Header


@dataclass
class RunnerPosition:
    """Where a runner is in its output. It is plain JSON, so that a log can be read in pieces.

    Attributes
    ----------
    test: a unique name for the current test, which has its own servers. It is empty before the
        first one.
    step: a subtest or parallel test, which may share its servers with others. It is empty if there
        is none.
    is_mixed: whether several tests are writing at the same time.
    number: how many tests have begun.
    runs: how often each name has occurred.
    running: the parallel tests of Go that have not ended.
    in_go_test: whether go test announced the current test.
    steps: how many headers the course's tester has written in it.
    in_cargo: whether cargo test has begun. Until then, its header may be anybody's sentence.
    """

    test: str = ""
    step: str = ""
    is_mixed: bool = False
    number: int = 0
    runs: dict[str, int] = field(default_factory=dict)
    running: list[str] = field(default_factory=list)
    in_go_test: bool = False
    steps: int = 0
    in_cargo: bool = False

    def advance(self, header: Header) -> None:
        """Takes in the next header."""
        sort = header.sort
        name = header.name
        if sort in ("go", "go resumes", "go ends"):
            self._advance_go(sort, name)
        elif sort.startswith("course"):
            self._advance_course(sort)
        elif sort.startswith("cargo begins"):
            # Unless a header says otherwise, its threads write at once.
            self._begin("parallel tests")
            self.in_cargo = True
            self.is_mixed = sort == "cargo begins"
        elif sort == "unittest" or (sort == "cargo" and not self.in_cargo):
            self.step = name
        elif sort == "gradle":  # It repeats the header whenever the stream or the test changes.
            self.test = name
        elif sort in BEGINNINGS:
            self._begin(name)

    def _begin(self, name: str) -> None:
        self.number += 1
        self.runs[name] = self.runs.get(name, 0) + 1
        self.test = name if self.runs[name] == 1 else f"{name}#{self.runs[name]}"
        self.step = ""
        self.is_mixed = False
        self.running = []
        self.in_go_test = False
        self.steps = 0

    def _advance_go(self, sort: str, name: str) -> None:
        if sort == "go ends":
            self.running = [test for test in self.running if test != name]
        elif sort == "go" and "/" not in name:
            self._begin(name)
            self.in_go_test = True
        elif sort == "go":
            self.step = name
        else:
            if "/" not in name and not self.test.startswith("parallel tests"):
                self._begin("parallel tests")
                self.in_go_test = True
            self.running = [
                *(test for test in self.running if test != name.rpartition("/")[0]),
                name,
            ]
            self.step = name
        self.is_mixed = len(set(self.running)) > 1

    def _advance_course(self, sort: str) -> None:
        """Follows a course's tests: the next one begins where the last one passed.

        These tests start their servers before they print the header.

        Several headers within one Go test, and those without a lab's number, often share their
        servers.
        """
        is_whole_test = sort == "course" and not self.in_go_test
        if sort == "course ends":
            if self.steps and not self.in_go_test and not self.step:
                self._begin(f"test {self.number + 1}")
            return
        if is_whole_test and (self.steps or not self.test):
            self._begin(f"test {self.number + 1}")
        self.steps += 1
        if not is_whole_test and (self.steps > 1 or not self.in_go_test):
            self.step = f"{self.test or 'test'}/{self.steps}"
