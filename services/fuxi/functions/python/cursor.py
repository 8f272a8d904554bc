"""The cursor of a function: it returns `rows, cursor`, or yields its rows and returns the cursor."""
from __future__ import annotations

import inspect
import json
from typing import Any, Awaitable, Generator

from .failures import Refusal


class Cursor:
    def __init__(self, text: str) -> None:
        self.given = json.loads(text)
        self._next: list[Any] = []

    def rows_of(self, result: object) -> object:
        if inspect.isawaitable(result):
            return self._awaited(result)
        if inspect.isgenerator(result):
            return self._yielded(result)
        if type(result) is not tuple or len(result) != 2:
            raise Refusal('a function with "cursor" must end with `return rows, cursor`, or yield its rows and then `return cursor`')
        self._next = [result[1]]
        return result[0]

    async def _awaited(self, result: Awaitable[object]) -> object:
        return self.rows_of(await result)

    def _yielded(self, rows: Generator[Any, Any, Any]) -> Generator[Any, None, None]:
        self._next = [(yield from rows)]

    def answer(self, has_rows: bool) -> dict[str, str]:
        """Call when all rows are written, since a lazy result may change the cursor until then."""
        if not self._next:
            return {}
        (value,) = self._next
        if value is None and (has_rows or self.given is not None):
            raise Refusal('the function returned None as its cursor, so the next run would read everything again; return the last cursor')
        try:
            text = json.dumps(value, allow_nan=False)
        except (TypeError, ValueError) as error:
            raise Refusal(f'the cursor must be a value of JSON, such as a number or the text of a time: {error}') from None
        if json.loads(text) != value:
            raise Refusal('the cursor would come back changed; use lists instead of tuples, and text as the keys of dictionaries')
        return {'cursor': text}
