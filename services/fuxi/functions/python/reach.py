"""
Estimates which objects running code can reach. It follows containers and closures, but only those attributes and globals that the project's code
names. So a heartbeat method does not reach the rows that its instance keeps, and a large model is not searched.
"""
from __future__ import annotations

import collections
import contextlib
import functools
import gc
from types import BuiltinMethodType, CellType, CodeType, CoroutineType, FrameType, FunctionType, MethodType
from typing import Any, Iterable

from .failures import is_user_file

COLLECTIONS = (list, dict, set, collections.deque)
TRANSPARENT = (*COLLECTIONS, tuple, CellType, MethodType, functools.partial, staticmethod, classmethod)
SCALARS = {str, bytes, int, float, bool, type(None)}
# The queues of threads and of asyncio keep their items in these.
QUEUE_ATTRIBUTES = ('queue', '_queue')


class Reach:
    def __init__(self, roots: Iterable[object], directory: str) -> None:
        self._directory = directory
        self._names = set(QUEUE_ATTRIBUTES)
        self._namespaces: dict[int, Any] = {}
        self._given: list[object] = []
        self.objects: dict[int, object] = {}
        # The project's code that it has met, and the names of callbacks such as `rows.append`.
        self.codes: set[object] = set()
        pending = list(roots)
        while pending:
            while pending:
                value = pending.pop()
                if type(value) not in SCALARS and id(value) not in self.objects:
                    self.objects[id(value)] = value
                    pending.extend(self._visit(value))
            named = (each.get(name) for each in self._namespaces.values() for name in self._names)
            pending = [value for value in named if type(value) not in SCALARS and id(value) not in self.objects]

    @property
    def has_project_code(self) -> bool:
        return bool(self.codes)

    def may_be_collecting(self) -> bool:
        """Whether the code was given a collection, or has a queue with unfinished items. A heartbeat has neither."""
        has_items = any(each.get(name) for each in self._namespaces.values() for name in ('unfinished_tasks', '_unfinished_tasks'))
        return self.has_project_code and (has_items or any(issubclass(type(each), COLLECTIONS) for each in self._given))

    def _visit(self, value: Any) -> Iterable[object]:  # noqa: ANN401
        """This avoids `isinstance` and `getattr`, which run the code of proxies and lazy modules."""
        kind = type(value)
        if kind is FrameType:
            code, variables = value.f_code, value.f_locals
            if self._add_code(code, value.f_globals):
                given = code.co_varnames[:code.co_argcount + code.co_kwonlyargcount] + code.co_freevars
                self._given.extend(map(variables.get, given))
            return list(variables.values())
        if kind is FunctionType:
            self._add_code(value.__code__, value.__globals__)
            return [value.__closure__, value.__defaults__, value.__kwdefaults__]
        if kind is CoroutineType:
            return [value.cr_frame]
        if kind is BuiltinMethodType and issubclass(type(value.__self__), COLLECTIONS):
            self.codes.add(value.__name__)
            return [value.__self__]
        if issubclass(kind, TRANSPARENT):
            return gc.get_referents(value)
        with contextlib.suppress(Exception):  # It has no `__dict__`, or a proxy's property fails.
            self._namespaces[id(value)] = object.__getattribute__(value, '__dict__')
        return [*kind.__mro__, *(gc.get_referents(value) if '__slots__' in vars(kind) else [])]

    def _add_code(self, code: CodeType, variables: dict[str, object]) -> bool:
        """Returns whether it is the project's code."""
        if not is_user_file(code.co_filename, self._directory):
            return False
        self.codes.add(code)
        self._names.update(code.co_names)
        self._namespaces[id(variables)] = variables
        for inner in code.co_consts:
            if isinstance(inner, CodeType):
                self._add_code(inner, variables)
        return True
