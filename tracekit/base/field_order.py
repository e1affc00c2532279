"""Lets two public dataclasses take their fields in the order of the first release too.

Later releases inserted fields in the middle. A positional call in the old order shows itself by a
value that has the wrong type for today's field in that place.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import fields
from functools import wraps
from typing import Any


def accepts_old_order[T](
    inserted: Collection[str], old_types: Mapping[str, type]
) -> Callable[[type[T]], type[T]]:
    """Makes a dataclass translate positional arguments that are in the old order.

    inserted: the fields that the first release lacked.
    old_types: by field, a type that only the field which had its position can have.
    """

    def decorate(cls: Any) -> Any:
        init = cls.__init__
        names = [field.name for field in fields(cls) if not field.kw_only]
        old_names = [name for name in names if name not in inserted]

        @wraps(init)
        def translating_init(self: Any, *positional: Any, **keywords: Any) -> None:
            given = zip(names, positional, strict=False)
            is_old = any(isinstance(value, old_types.get(name, ())) for name, value in given)
            if is_old and len(positional) <= len(old_names):
                init(self, **dict(zip(old_names, positional, strict=False)), **keywords)
            else:
                init(self, *positional, **keywords)

        cls.__init__ = translating_init
        return cls

    return decorate
