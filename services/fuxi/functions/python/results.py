"""Walks what a function has returned, and gives each row and table in it to a writer."""
from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Callable, Protocol

from .failures import Refusal
from .records import as_row


class Writer(Protocol):
    def add_row(self, row: dict[str, object], /) -> object: ...

    def add(self, value: object, /) -> bool:
        """Adds a row or a table. Returns False for any other value."""


def is_collection(value: object) -> bool:
    return isinstance(value, Iterable) and not isinstance(value, (str, bytes, Mapping))


def add_result(result: Any, writer: Writer, note: Callable[[list[object]], None]) -> None:  # noqa: ANN401
    """`note` gets each list before it is written."""
    if result is None or writer.add(as_row(result)):
        return
    if not is_collection(result):
        raise Refusal(f'the function returned a value of the type {type(result).__name__}, instead of dictionaries or tables')
    if type(result) is list:
        note(result)
    # Only a dictionary in a list is certainly meant as one row. Of the others, the first is checked.
    add_row = writer.add_row if isinstance(result, list) else writer.add
    for item in result:
        if type(item) is dict:
            add_row(item)
            add_row = writer.add_row
        else:
            add_result(item, writer, note)
