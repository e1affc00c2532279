"""Writes one function in LLVM's language: instructions, variables, branches and loops."""

from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count

from tracekit.kernels.compiled.failures import Failure
from tracekit.kernels.compiled.values import (
    ONE,
    POINTER,
    ZERO,
    Scalar,
    Unsupported,
    Value,
    integer,
    map_scalars,
    scalars,
    type_of,
)

# Python's allocator, which works without the GIL.
CALLOC = "PyMem_RawCalloc"
FREE = "PyMem_RawFree"
DECLARATIONS = f"""
declare noalias ptr @{CALLOC}(i64, i64) nounwind
declare void @{FREE}(ptr) nounwind
declare {{i64, i1}} @llvm.umul.with.overflow.i64(i64, i64)
!0 = !{{!"branch_weights", i32 1000000, i32 1}}
"""


class Assembly:
    """The body of a function. Variables are on the stack; LLVM moves them into registers.

    A function returns a structure: its `Failure` or 0, and then the scalars of its result.
    """

    def __init__(self, checks_indices: bool) -> None:
        self.checks_indices = checks_indices
        self._prologue: list[str] = []
        self._lines: list[str] = []
        self._numbers = count()
        self._allocations: list[Scalar] = []
        self.loops: list[tuple[str, str]] = []
        """For each enclosing loop, the labels for `continue` and for `break`."""
        self.may_fail = False
        """Whether this function, or one that it calls, allocates memory or checks an index."""
        self.lines_in_callees = 0
        self._failure = self.variable(ZERO)

    def register(self, type: str) -> Scalar:
        """A name that is not in use."""
        return Scalar(type, f"%r{next(self._numbers)}")

    def do(self, instruction: str) -> None:
        """Adds an instruction without a result."""
        self._lines.append(instruction)

    def compute(self, type: str, instruction: str) -> Scalar:
        """Adds an instruction and returns its result."""
        result = self.register(type)
        self.do(f"{result.name} = {instruction}")
        return result

    def apply(self, operation: str, left: Scalar, right: Scalar) -> Scalar:
        """Adds an instruction with two operands. The result of a comparison is a condition."""
        return self.compute(
            "i1" if "cmp " in operation else left.type, f"{operation} {left}, {right.name}"
        )

    def select(self, condition: Scalar, yes: Scalar, no: Scalar) -> Scalar:
        """One of two values."""
        return self.compute(yes.type, f"select {condition}, {yes}, {no}")

    # Variables

    def variable(self, example: Value) -> Value:
        """A variable for values of the example's type. Its scalars name addresses."""

        def reserve(scalar: Scalar) -> Scalar:
            address = self.register(scalar.type)
            self._prologue += [f"{address.name} = alloca {scalar.type}"]
            self._prologue += [f"store {scalar.type} zeroinitializer, ptr {address.name}"]
            return address

        return map_scalars(reserve, example)

    def load(self, variable: Value) -> Value:
        """The value of a variable."""
        return map_scalars(self._load, variable)

    def _load(self, address: Scalar) -> Scalar:
        return self.compute(address.type, f"load {address.type}, ptr {address.name}")

    def store(self, variable: Value, value: Value) -> None:
        """Sets a variable."""
        if type_of(variable) != type_of(value):
            raise Unsupported(
                "a variable, a result or a conditional expression has values of two types"
            )
        for address, scalar in zip(scalars(variable), scalars(value), strict=True):
            self.do(f"store {scalar}, ptr {address.name}")

    # Control flow

    def label(self) -> str:
        """A name for a block."""
        return f"b{next(self._numbers)}"

    def enter(self, label: str) -> None:
        """Starts a block, into which the previous one falls."""
        self._lines += [f"br label %{label}", f"{label}:"]

    def jump(self, label: str) -> None:
        """Continues at a label. What follows is unreachable until the next `enter`."""
        self._lines += [f"br label %{label}", f"{self.label()}:"]

    def jump_if(self, condition: Scalar, label: str) -> None:
        """Continues at a label if the condition is true."""
        following = self.label()
        self._lines += [f"br {condition}, label %{label}, label %{following}", f"{following}:"]

    def jump_unless(self, condition: Scalar, label: str) -> None:
        """Continues at a label if the condition is false."""
        following = self.label()
        self._lines += [f"br {condition}, label %{following}, label %{label}", f"{following}:"]

    def leave(self) -> None:
        """Returns from the function."""
        self.jump("exit")

    def require(self, condition: Scalar, failure: Failure) -> None:
        """Returns from the function with a failure unless the condition is true."""
        self.may_fail = True
        self._expect(condition, failure.name)

    def pass_on(self, failure: Scalar) -> None:
        """Returns from the function if one that it called has failed."""
        self.may_fail = True
        self.store(self._failure, failure)
        self._expect(self.apply("icmp eq", failure, ZERO), "exit")

    def _expect(self, condition: Scalar, label: str) -> None:
        """Like `jump_unless`, but tells LLVM that the jump is rare."""
        following = self.label()
        self._lines += [
            f"br {condition}, label %{following}, label %{label}, !prof !0",
            f"{following}:",
        ]

    @contextmanager
    def loop(self, again: str, done: str) -> Iterator[None]:
        """The body of a loop, which ends at the label `again`."""
        self.loops.append((again, done))
        yield
        self.loops.pop()

    @contextmanager
    def count(self, start: Scalar, stop: Scalar, step: Scalar = ONE) -> Iterator[Scalar]:
        """A loop over a range. Yields the counter."""
        counter = self.variable(start)
        test = self.label()
        again = self.label()
        done = self.label()
        self.store(counter, start)
        self.enter(test)
        current = self._load(*scalars(counter))
        below = self.apply("icmp slt", current, stop)
        above = self.apply("icmp sgt", current, stop)
        self.jump_unless(self.select(self.apply("icmp sgt", step, ZERO), below, above), done)
        with self.loop(again, done):
            yield current
        self.enter(again)
        self.store(counter, self.apply("add nsw", current, step))
        self.jump(test)
        self.enter(done)

    # Memory

    def allocate(self, items: Scalar, item_size: int) -> Scalar:
        """Zeroed memory, which is freed when the function returns."""
        if self.loops:
            raise Unsupported("an array is created in a loop; create it before the loop")
        data = self.compute(POINTER, f"call ptr @{CALLOC}({items}, i64 {item_size})")
        (owner,) = scalars(self.variable(data))
        self.store(owner, data)
        self._allocations.append(owner)
        self.require(self.apply("icmp ne", data, Scalar(POINTER, "null")), Failure.OUT_OF_MEMORY)
        return data

    def finish(self, name: str, parameters: Value, result: Value) -> str:
        """The whole function. Its result is the value of the variable `result`."""
        for failure in Failure:
            self.leave()
            self.enter(failure.name)
            self.store(self._failure, integer(failure))
        self.enter("exit")
        for owner in self._allocations:
            self.do(f"call void @{FREE}({self._load(owner)})")
        returned = Scalar(structure(result), "zeroinitializer")
        for position, scalar in enumerate(scalars(self.load((self._failure, result)))):
            returned = self.compute(returned.type, f"insertvalue {returned}, {scalar}, {position}")
        header = (
            f"define internal {returned.type} @{name}({parameter_list(parameters)}) nounwind {{"
        )
        return "\n".join([header, *self._prologue, *self._lines, f"ret {returned}", "}"])


def always_inlined(definition: str) -> str:
    """Marks a function that `Assembly.finish` has written, so that its calls are replaced by it."""
    return definition.replace("nounwind {", "nounwind alwaysinline {", 1)


def structure(value: Value) -> str:
    """The type in which a function returns the value."""
    return "{" + ", ".join(scalar.type for scalar in scalars((ZERO, value))) + "}"


def parameter_list(values: Value) -> str:
    """The parameters of a function, or the arguments of a call."""
    return ", ".join(map(str, scalars(values)))
