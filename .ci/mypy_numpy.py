"""A mypy plugin that hides NumPy's overloads for indexing an array of a known shape.

NumPy 2.6 declares 63 overloads of `ndarray.__getitem__`, and mypy tries them all whenever a shape
is unknown, as nearly all of ours are. That makes it several times slower. The last five overloads
accept an array of any shape and keep its element type, so they are enough.
"""

from collections.abc import Callable

from mypy.nodes import Decorator, OverloadedFuncDef
from mypy.plugin import ClassDefContext, Plugin


def keep_general_overloads(context: ClassDefContext) -> None:
    """Drops the overloads up to the last one with type parameters, which is for one shape."""
    for method in context.cls.defs.body:
        if not isinstance(method, OverloadedFuncDef) or method.name != "__getitem__":
            continue
        first_general = 0
        for number, overload in enumerate(method.items[:-1], 1):
            if isinstance(overload, Decorator) and overload.func.type_args:
                first_general = number
        method.items = method.items[first_general:]
        method.unanalyzed_items = method.unanalyzed_items[first_general:]


class NumpyIndexing(Plugin):
    """Changes `ndarray` before mypy analyzes its methods."""

    def get_customize_class_mro_hook(
        self, fullname: str
    ) -> Callable[[ClassDefContext], None] | None:
        return keep_general_overloads if fullname == "numpy.ndarray" else None


def plugin(version: str) -> type[Plugin]:
    """Returns the plugin's class. mypy calls this."""
    return NumpyIndexing
