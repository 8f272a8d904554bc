"""
Imports the file of a function under the name that its project's own code would use, such as `shop.extract` for `src/shop/extract.py`.

A program may also reach a file by another path: a sibling by its bare name, or `src.shop`. Such a name becomes an alias, so that no file runs twice.
"""
from __future__ import annotations

import importlib
import importlib.util
import os
import sys
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType
from typing import NamedTuple, Sequence


class Layout(NamedTuple):
    """`root` decides the names of modules. `first` goes before `sys.path`, and `last` after it, where it can't hide a standard module."""

    root: str
    first: list[str]
    last: list[str]


def is_below(path: str, directory: str) -> bool:
    return f'{path}/'.startswith(f'{directory}/')


def project_paths(directory: str) -> list[str]:
    """The entries of `sys.path` inside a directory: the import roots of an installed project, or the user's PYTHONPATH."""
    return [path for path in map(os.path.realpath, sys.path) if is_below(path, directory)]


def layout_of(directory: str, file: str) -> Layout:
    folder = os.path.dirname(os.path.join(directory, file))
    parts = file.split('/')[:-1]
    folders = [os.path.join(directory, *parts[: count + 1]) for count in range(len(parts))]
    installed = [each for each in project_paths(directory) if each in folders]
    # The directories of a src layout need no `__init__.py` to be packages.
    sources = [each for each in folders[:-1] if os.path.basename(each) == 'src' and not _is_package(each)]
    root = max(installed, key=len) if installed else sources[0] if sources else directory
    first = [directory] if installed else list(dict.fromkeys([root, directory]))
    packages = [each for each in folders if is_below(os.path.dirname(each), root) and _is_package(each)]
    if root == folder:
        return Layout(root, first, [])
    if root == directory and not packages:
        return Layout(root, [folder, directory], [])  # As for `python etl/load.py`.
    return Layout(root, first, [each for each in [*map(os.path.dirname, packages[:1]), folder] if each != root])


def _is_package(folder: str) -> bool:
    return os.path.isfile(os.path.join(folder, '__init__.py'))


def _module_name(path: str, root: str) -> str:
    parts = os.path.splitext(os.path.relpath(path, root))[0].split('/')
    return '.'.join(parts[:-1] if parts[1:] and parts[-1] == '__init__' else parts)


def import_file(directory: str, file: str) -> ModuleType:
    path, layout = os.path.join(directory, file), layout_of(directory, file)
    name = _module_name(path, layout.root)
    sys.path[:] = [*layout.first, *sys.path, *layout.last]
    if '.' not in os.path.splitext(os.path.relpath(path, layout.root))[0] and _is_importable(name, path, layout.root):
        sys.meta_path.insert(sys.meta_path.index(PathFinder), AliasFinder(layout, path))
        return importlib.import_module(name)
    # The name has a dot, or belongs to another module.
    name = f'task_{name}' if name in sys.modules else name
    loader = SourceFileLoader(name, path)
    spec = importlib.util.spec_from_file_location(name, path, loader=loader)
    assert spec
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    loader.exec_module(module)
    return module


def _is_importable(name: str, path: str, root: str) -> bool:
    """Whether the name leads to this file. No code of the project runs."""
    top, *rest = name.split('.')
    try:
        spec = importlib.util.find_spec(top)
    except ValueError:
        return False  # A loaded module without a spec, such as `__main__`.
    folder = os.path.join(root, top)
    for part in rest:
        if not spec or folder not in map(os.path.realpath, spec.submodule_search_locations or []):
            return False
        spec, folder = PathFinder.find_spec(part, [folder]), os.path.join(folder, part)
    return bool(spec and spec.origin and os.path.realpath(spec.origin) == os.path.realpath(path))


class AliasFinder:
    """Stands just before Python's own finder of files, and passes on what that finds."""

    def __init__(self, layout: Layout, entry_file: str) -> None:
        self._layout = layout
        self._entry_file = entry_file
        # The project's directory is a second way into a root below it.
        self._other_roots = [*layout.last, *(each for each in layout.first if is_below(os.path.dirname(layout.root), each))]

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path, target)
        file = spec and spec.origin
        if not file or not file.endswith('.py') or not is_below(file, self._layout.root):
            return spec
        real_name = _module_name(file, self._layout.root)
        is_alias = file == self._entry_file or any(name == _module_name(file, root) for root in self._other_roots)
        if name == real_name or not is_alias or not _is_importable(real_name, file, self._layout.root):
            return spec
        return ModuleSpec(name, AliasLoader(real_name), origin=file)  # type: ignore[arg-type]


class AliasLoader:
    def __init__(self, real_name: str) -> None:
        self._real_name = real_name

    def create_module(self, _spec: ModuleSpec) -> None:
        # This runs before the alias is in `sys.modules`, so that a circular import never gets the placeholder.
        importlib.import_module(self._real_name)

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = sys.modules[self._real_name]
