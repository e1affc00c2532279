"""Guards the two public dataclasses whose fields have another order than in the first release."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields
from functools import wraps
from typing import Any, TypeVar

T = TypeVar("T")


def rejects_old_order(**old_types: type) -> Callable[[type[T]], type[T]]:
    """Makes a dataclass raise TypeError for positional arguments in the old order.

    They would otherwise be shifted silently.

    old_types: by field, a type that only the field which used to have its position can have.
    """

    def decorate(cls: Any) -> Any:
        init = cls.__init__
        names = [field.name for field in fields(cls)]
        last_unmoved = names[min(map(names.index, old_types)) - 1]

        @wraps(init)
        def checked_init(self: Any, *positional: Any, **keywords: Any) -> None:
            for position, (name, value) in enumerate(zip(names, positional, strict=False), 1):
                if isinstance(value, old_types.get(name, ())):
                    raise TypeError(
                        f"argument {position} of {cls.__name__} is {name}, which cannot be "
                        f"{value!r}. The fields were in a different order in the first release; "
                        f"pass those after {last_unmoved} by keyword."
                    )
            init(self, *positional, **keywords)

        cls.__init__ = checked_init
        return cls

    return decorate
