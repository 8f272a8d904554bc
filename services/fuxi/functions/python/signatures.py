"""Reads the parameters of a user's function, and checks a call against them."""
from __future__ import annotations

import inspect
import sys
from typing import Any, Callable, Mapping

from .failures import Refusal

OPTIONS: dict[str, Any] = {}
if sys.version_info >= (3, 14):
    from annotationlib import Format

    # By default, `inspect` evaluates annotations, whose names may be imported only for a type checker.
    OPTIONS['annotation_format'] = Format.FORWARDREF


def parameters_of(function: Callable[..., object]) -> set[str]:
    try:
        return set(inspect.signature(function, **OPTIONS).parameters)
    except ValueError:
        return set()


def takes_any_keyword(function: Callable[..., object]) -> bool:
    try:
        return any(each.kind == each.VAR_KEYWORD for each in inspect.signature(function, **OPTIONS).parameters.values())
    except ValueError:
        return False


def check_signature(function: Callable[..., object], name: str, arguments: list[str], values: Mapping[str, object]) -> None:
    try:
        signature = inspect.signature(function, follow_wrapped=False, **OPTIONS)
    except ValueError:
        return  # Some built-in functions have none.
    try:
        signature.bind(*arguments, **values)
    except TypeError as error:
        plain = inspect.Signature([each.replace(annotation=each.empty) for each in signature.parameters.values()])
        call = ', '.join([*arguments, *(f'{key}=…' for key in values)])
        raise Refusal(f"{name}{plain} can't be called as {name}({call}): {error}") from None
