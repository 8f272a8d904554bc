"""Imports the code that converts a function's result. It is not part of this package, but of the installation of Feitian, which names its directory."""

from __future__ import annotations

import functools
import hashlib
import importlib
import sys
from collections.abc import Mapping
from importlib.machinery import ModuleSpec
from importlib.util import module_from_spec
from pathlib import Path
from types import ModuleType
from typing import Any


def write_files(data: object, directory: str, conversion: Mapping[str, Any]) -> list[str]:
    """Writes Parquet files, and prints warnings. Returns the paths, in the order of their rows."""
    names, warnings = _import_converter(conversion["directory"]).write_segments(data, directory, conversion)
    for warning in warnings:
        print(f"warning: {warning}", file=sys.stderr)
    if names:
        return [str(Path(directory, name)) for name in names]
    # A result without rows and columns is an empty file, as in the table of a task.
    empty = Path(directory, "empty.parquet")
    empty.touch()
    return [str(empty)]


@functools.lru_cache(maxsize=None)
def _import_converter(directory: str) -> ModuleType:
    # Two clusters may have different installations.
    name = f"_feitian_{hashlib.sha256(directory.encode()).hexdigest()[:8]}"
    spec = ModuleSpec(name, None, is_package=True)
    spec.submodule_search_locations = [directory]
    sys.modules[name] = module_from_spec(spec)
    # The installation's files belong to npm.
    was_off = sys.dont_write_bytecode
    sys.dont_write_bytecode = True
    try:
        return importlib.import_module(f"{name}.notebook")
    finally:
        sys.dont_write_bytecode = was_off
