"""
Fails a call whose pending work changes its rows after it has returned. The server waits only while such work can reach the rows.

A copy such as `list(rows)` lacks the rows that come later, which may be intended. So it only gets a warning.
"""
from __future__ import annotations

import gc
import operator
import sys
import time
from collections.abc import AsyncIterator, Iterator
from typing import Any, NamedTuple

from .failures import Refusal
from .loop import EventLoop
from .pending import PendingWork, Work
from .reach import COLLECTIONS, SCALARS, Reach

ADVICE = 'wait for all of it, for example with asyncio.gather, Thread.join or Future.result'
CHANGED = f'the function returned while its own work was pending, which then changed its rows; {ADVICE}'
# How long work is awaited that may never end, or that can reach only rows which the result shares with their source.
GRACE_SECONDS = 30
PAUSE_SECONDS_MIN, PAUSE_SECONDS_MAX = 0.002, 0.5
DICT_VALUES: type = type({}.values())
# The classes of dataclasses, attrs and pydantic have one of these.
RECORD_MARKS = ('__dataclass_fields__', '__attrs_attrs__', '__pydantic_validator__')


class Threat(NamedTuple):
    """Work that can reach a part of the result."""

    what: str
    # Identifies work that is given up after the grace period. None for work that must end.
    optional: object


class LateRows:
    """For each call: `watch` before its result is written, `note` for each list in it, and then `wait`."""

    def __init__(self, loop: EventLoop, pending: PendingWork, directory: str) -> None:
        self._loop = loop
        self._directory = directory
        self._pending = pending
        self._given_up: set[object] = set()
        # By id: the parts of the result that work can reach, with their content; and the written lists, with their length.
        self._parts: dict[int, tuple[object, list[object]]] = {}
        self._lists: dict[int, tuple[list[object], int]] = {}
        self._prune_size = 0
        self._is_doubtful = False
        # The ids of the objects through which a row can be added to the result, besides the written lists.
        self._containers: set[int] = set()

    def watch(self, result: object) -> None:
        self._parts, self._lists, self._prune_size = {}, {}, 0
        self._add_parts(result)
        self._containers = set(map(id, gc.get_referents(result) if isinstance(result, DICT_VALUES) else [result]))
        # A generator has yet to run.
        self._is_doubtful = not isinstance(result, (Iterator, AsyncIterator)) and self._may_fill_source()

    def note(self, rows: list[object]) -> None:
        """A generator may reuse a list, but rows are lost if the list grows after it was last yielded."""
        if not self._pending.is_possible():
            return
        self._lists[id(rows)] = (rows, len(rows))
        if len(self._lists) > self._prune_size:
            # The two references are the entry and the argument.
            self._lists = {key: each for key, each in self._lists.items() if sys.getrefcount(each[0]) > 2 or len(each[0]) > each[1]}
            self._prune_size = 2 * len(self._lists)

    def wait(self, seconds_max: float) -> list[str]:
        """Returns warnings."""
        self._add_parts([rows for key, (rows, _) in self._lists.items() if key not in self._parts])
        start = time.monotonic()
        is_doubtful = self._is_doubtful or self._may_fill_source()
        # The time limit may be that of the whole attempt.
        grace = min(GRACE_SECONDS, seconds_max / 2)
        pause = PAUSE_SECONDS_MIN
        while True:
            threats = self._threats() if self._parts else []
            self._assert_unchanged()
            waited = time.monotonic() - start
            if waited > grace:
                self._given_up.update(each.optional for each in threats if each.optional)
            awaited = [each for each in threats if each.optional not in self._given_up]
            if not awaited:
                break
            if waited > seconds_max:
                raise Refusal(f'the function has returned, but {seconds_max:g} s later {awaited[0].what} is pending; {ADVICE}', 'ProgramFailed')
            self._loop.sleep(pause)
            pause = min(PAUSE_SECONDS_MAX, 2 * pause)
        self._parts, self._lists = {}, {}
        return [f'the function returned while its own work was pending; if rows are missing, {ADVICE}'] if is_doubtful or threats else []

    def _may_fill_source(self) -> bool:
        """Whether pending work may change something that the result was made from."""
        work = self._pending.find()
        finite = self._reach([each for each in work if not each.endless])
        return finite.has_project_code or self._reach([each for each in work if each.endless]).may_be_collecting()

    def _threats(self) -> list[Threat]:
        """One for each kind of work."""
        groups: dict[tuple[str, object], list[Work]] = {}
        for each in self._pending.find():
            groups.setdefault((each.what, each.endless), []).append(each)
        threats = []
        for (what, endless), group in groups.items():
            reach = self._reach(group)
            reached = reach.objects.keys() & self._parts.keys()
            if not reach.has_project_code or not reached:
                continue
            is_copy = reached.isdisjoint(self._containers | self._lists.keys())
            threats.append(Threat(what, endless or (frozenset(reach.codes) if is_copy else None)))
        return threats

    def _reach(self, work: list[Work]) -> Reach:
        return Reach([each.roots for each in work], self._directory)

    def _add_parts(self, result: object) -> None:
        reach = self._reach(self._pending.find() if _has_content(result) else [])
        pending = [result] if reach.has_project_code else []
        seen = set()
        while pending:
            part = pending.pop()
            if type(part) in SCALARS or id(part) in seen or not _has_content(part):
                continue
            seen.add(id(part))
            content = _content_of(part)
            if id(part) in reach.objects and not isinstance(part, tuple):
                self._parts.setdefault(id(part), (part, content))
            pending.extend(content)

    def _assert_unchanged(self) -> None:
        contents = ((_content_of(part), before) for part, before in self._parts.values())
        has_changed = any(len(now) != len(before) or any(map(operator.is_not, now, before)) for now, before in contents)
        if has_changed or any(len(rows) > length for rows, length in self._lists.values()):
            raise Refusal(CHANGED, 'ProgramFailed')


def _has_content(value: object) -> bool:
    kind = type(value)
    return issubclass(kind, (*COLLECTIONS, tuple, DICT_VALUES)) or any(hasattr(kind, name) for name in RECORD_MARKS)


def _content_of(part: Any) -> list[object]:  # noqa: ANN401
    """Each copy is one step of the interpreter, so no thread interrupts it."""
    if isinstance(part, (*COLLECTIONS, tuple)):
        return list(part.values() if isinstance(part, dict) else part)
    return list(vars(part).values()) if hasattr(part, '__dict__') else gc.get_referents(part)
