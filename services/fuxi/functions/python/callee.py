"""What an attempt calls: the user's function, or an instance of the user's class."""
from __future__ import annotations

import gc
import inspect
from typing import Any, Mapping

from .failures import Refusal
from .loop import EventLoop
from .signatures import check_signature, parameters_of, takes_any_keyword


class Callee:
    """A class is constructed with the named inputs and the values of `forEach` that its __init__ names, and again when those values change."""

    def __init__(self, found: Any, file: str, name: str) -> None:  # noqa: ANN401
        self._found, self._file, self._name = found, file, name
        self._parameters = parameters_of(found) if inspect.isclass(found) else set()
        self._key = ''
        self.function = None if inspect.isclass(found) else found
        # The arguments that only the constructor gets.
        self.taken: set[str] = set()

    def drop_if_outdated(self, values: Mapping[str, object]) -> None:
        # Texts are compared, because 1, 1.0 and True are equal.
        key = ''.join(f'{name}={values[name]!r} ' for name in sorted(self._parameters & values.keys()))
        if key != self._key and self.function is not None:
            self.function, self.taken = None, set()
            gc.collect()  # Two models may not fit into memory.
        self._key = key

    def arguments_of_call(self, inputs: Mapping[str, object], values: Mapping[str, object], loop: EventLoop) -> dict[str, object]:
        """Constructs the class first, unless it has an instance."""
        given = {**values, **{name: inputs[name] for name in sorted(inputs)}}
        if self.function is None:
            own = {name: given[name] for name in self._parameters & given.keys()}
            check_signature(self._found, self._name, [], own)
            instance = loop.construct(self._found, own)
            if not callable(instance):
                raise Refusal(f'the class {self._name} of {self._file} has no method __call__', 'ProgramNotFound')
            self.function = instance
            self.taken = own.keys() - parameters_of(instance) - set(values if takes_any_keyword(instance) else ())
        return {name: value for name, value in given.items() if name not in self.taken}
