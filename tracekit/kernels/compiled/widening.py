"""Makes interpreted kernels compute with 64 bits, as compiled ones do.

NumPy computes in the type of the items, so the product of two int32 would wrap around, and the sum
of two truth values would be a truth value. So an interpreted kernel sees every narrow array through
`WideItems`, whether it is an argument, a constant or one that the kernel creates. The kernel's code
is unchanged; only its globals are replaced.
"""

import builtins
from collections.abc import Callable, Iterator
from functools import cache, partial
from types import FunctionType, SimpleNamespace
from typing import Any

import numpy as np
from numpy.typing import NDArray

NARROW_TYPES = (np.bool_, np.int8, np.uint8, np.int16, np.uint16, np.int32, np.uint32)


class WideItems:
    """A narrow array whose items are read as Python integers, and truncated when stored."""

    __slots__ = ("_array", "_items", "dtype", "shape")

    def __init__(self, array: NDArray[Any]) -> None:
        self._array = array
        self._items: Any = array.data
        self.dtype = array.dtype
        self.shape = array.shape

    def __len__(self) -> int:
        return len(self._items)

    def __iter__(self) -> Iterator[Any]:
        is_plain = len(self.shape) == 1 and self._array.flags.aligned
        return iter(self._items) if is_plain else map(widen, self._array)

    def __getitem__(self, index: Any) -> Any:
        # A memoryview is the fastest way to one item, but it has no rows.
        try:
            item = self._items[index]
        except NotImplementedError, TypeError:
            return widen(self._array[index])
        return WideItems(self._array[index]) if type(item) is memoryview else item

    def __setitem__(self, index: Any, number: Any) -> None:
        try:
            self._items[index] = number
        except NotImplementedError, TypeError, ValueError:
            self._array[index] = _truncate(self.dtype, number)

    def __array__(self, dtype: object = None, copy: object = None) -> NDArray[Any]:
        return self._array

    def copy(self) -> WideItems:
        """A new array with the same items."""
        return WideItems(self._array.copy())


def interpret(function: FunctionType, *arguments: Any) -> Any:
    """Runs a kernel in Python."""
    return _rebind(function)(*map(widen, arguments))


def widen(value: Any) -> Any:
    """A value as an interpreted kernel sees it."""
    if isinstance(value, np.ndarray):
        return WideItems(value) if value.itemsize < 8 else value
    if isinstance(value, NARROW_TYPES):
        return value.item()
    if type(value) is tuple:
        return tuple(map(widen, value))
    return value


def _truncate(dtype: np.dtype[Any], number: Any) -> Any:
    """The number as an item of this type would hold it."""
    return np.asarray(number).astype(dtype).item()


class _NarrowType:
    """Takes the place of `np.int32` and its like.

    NumPy accepts anything with a `dtype` as the type of an array.
    """

    def __init__(self, kind: type) -> None:
        self.dtype: np.dtype[Any] = np.dtype(kind)

    def __call__(self, number: Any) -> Any:
        return _truncate(self.dtype, number)


def _create(function: Callable[..., Any], *arguments: Any) -> Any:
    return widen(function(*arguments))


def _full(shape: Any, number: Any, dtype: Any = None) -> Any:
    array = widen(np.empty(shape, dtype or (np.float64 if isinstance(number, float) else np.int64)))
    array[:] = number
    return array


_NUMPY = SimpleNamespace(
    **{np.dtype(kind).name: _NarrowType(kind) for kind in NARROW_TYPES},
    **{name: partial(_create, getattr(np, name)) for name in ("empty", "zeros", "ones")},
    bool_=_NarrowType(np.bool_),
    int64=np.int64,
    float64=np.float64,
    full=_full,
)
"""What interpreted kernels see as `np`. It has what `library` offers to compiled ones."""


@cache
def _rebind(function: FunctionType) -> FunctionType:
    """The kernel, with widened constants and rebound callees as its globals."""
    # Python needs the builtins to issue a warning from within the kernel.
    names: dict[str, Any] = {"__builtins__": builtins}
    for name in function.__globals__.keys() & function.__code__.co_names:
        value = function.__globals__[name]
        if value is np:
            names[name] = _NUMPY
        elif isinstance(value, FunctionType):
            names[name] = _rebind(value)
        else:
            names[name] = widen(value)
    return FunctionType(function.__code__, names)
