"""The categories of dictionary arrays. A task's table stores plain values, so their order and the unused ones are kept apart."""
from __future__ import annotations

from collections.abc import Iterator

import pyarrow as pa
import pyarrow.compute as pc

# The names of the struct fields that lead to a dictionary inside a column. The entries of a map are structs too.
Path = tuple[str, ...]

# Lists wait to be joined, because each join takes time for all categories so far.
WAITING_MAX = 100
WAITING_BYTES_MAX = 16 << 20


class Categories:
    """The union of the categories of several batches."""

    def __init__(self, values: pa.Array, has_order: bool = True) -> None:
        self._lists = [pa.concat_arrays([values])]
        self._has_order = has_order

    @property
    def size_bytes(self) -> int:
        """Without the lists that wait."""
        return int(self._lists[0].nbytes)

    def add(self, other: Categories) -> None:
        values, has_order = other.joined()
        self._has_order &= has_order
        # Categories of different types are never restored.
        if values.type == self._lists[-1].type and not values.equals(self._lists[-1]):
            self._lists.append(values)
        if len(self._lists) > WAITING_MAX or sum(each.nbytes for each in self._lists[1:]) > WAITING_BYTES_MAX:
            self.joined()

    def joined(self) -> tuple[pa.Array, bool]:
        """Also returns whether one batch had all categories, in an order that no other contradicts."""
        if len(self._lists) > 1:
            longest = max(self._lists, key=len)
            is_complete = all(_is_sorted(positions(each, longest)) for each in self._lists)
            self._has_order &= is_complete
            self._lists = [longest if is_complete else _union(self._lists)]
        return self._lists[0], self._has_order


def dictionaries_in(array: pa.Array, path: Path = ()) -> Iterator[tuple[Path, pa.Array]]:
    array = storage_of(array)
    if pa.types.is_dictionary(array.type):
        yield path, array.dictionary
    elif pa.types.is_struct(array.type):
        for index, field in enumerate(array.type):
            yield from dictionaries_in(array.field(index), (*path, field.name))
    elif array.type.num_fields > 0 and not pa.types.is_union(array.type):
        yield from dictionaries_in(array.values, path)


def storage_of(array: pa.Array) -> pa.Array:
    return array.storage if isinstance(array.type, pa.BaseExtensionType) else array


def positions(values: pa.Array, categories: pa.Array) -> pa.Array:
    """The first position of each value among the categories, or null."""
    values, categories = storage_of(values), storage_of(categories)
    try:
        return pc.index_in(values, value_set=categories)
    except pa.ArrowNotImplementedError:  # Arrow can't hash nested types.
        found = {repr(value): index for index, value in reversed(list(enumerate(categories.to_pylist())))}
        return pa.array([found.get(repr(value)) for value in values.to_pylist()], pa.int32())


def _union(lists: list[pa.Array]) -> pa.Array:
    """pandas sorts the categories that it infers. Their sorted union is what it would infer from all rows at once."""
    values = pa.concat_arrays(lists)
    values = values.take(positions(values, values).unique())
    return _sorted(values) if all(map(_is_sorted, lists)) else values


def _sorted(values: pa.Array) -> pa.Array:
    try:
        return values.take(pc.sort_indices(storage_of(values)))
    except (pa.ArrowNotImplementedError, pa.ArrowTypeError):
        return values


def _is_sorted(values: pa.Array) -> bool:
    return bool(values.null_count == 0 and values.equals(_sorted(values)))
