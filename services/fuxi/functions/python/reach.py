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
        self._shared: list[object] = []
        self.objects: dict[int, object] = {}
        # Whether it has met the project's code, or a callback such as `rows.append`.
        self.has_project_code = False
        pending = list(roots)
        while pending:
            while pending:
                value = pending.pop()
                if type(value) not in SCALARS and id(value) not in self.objects:
                    self.objects[id(value)] = value
                    pending.extend(self._visit(value))
            named = (each.get(name) for each in self._namespaces.values() for name in self._names)
            pending = [value for value in named if type(value) not in SCALARS and id(value) not in self.objects]

    def lists_to_fill(self) -> list[list[object]]:
        """The lists that the code may add to, and has not made itself: its arguments, and the variables of enclosing functions."""
        return [each for each in self._shared if type(each) is list] if self._names & {'append', 'extend'} else []

    def _visit(self, value: Any) -> Iterable[object]:  # noqa: ANN401
        """This avoids `isinstance` and `getattr`, which run the code of proxies and lazy modules."""
        kind = type(value)
        if kind is FrameType:
            code, variables = value.f_code, value.f_locals
            if self._add_code(code, value.f_globals):
                self._shared.extend(map(variables.get, code.co_varnames[:code.co_argcount + code.co_kwonlyargcount] + code.co_freevars))
            return list(variables.values())
        if kind is FunctionType:
            if self._add_code(value.__code__, value.__globals__):
                self._shared.extend(gc.get_referents(*value.__closure__ or ()))
            return [value.__closure__, value.__defaults__, value.__kwdefaults__]
        if kind is CoroutineType:
            return [value.cr_frame]
        if kind is BuiltinMethodType and issubclass(type(value.__self__), COLLECTIONS):
            self.has_project_code = True
            self._names.add(value.__name__)
            self._shared.append(value.__self__)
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
        self.has_project_code = True
        self._names.update(code.co_names)
        self._namespaces[id(variables)] = variables
        for inner in code.co_consts:
            if isinstance(inner, CodeType):
                self._add_code(inner, variables)
        return True
