"""Fails a call whose pending work changes its rows after it has returned. The server waits only while such work can reach the rows."""
from __future__ import annotations

import gc
import operator
import sys
import time
from collections.abc import AsyncIterator, Iterator, Mapping, Sized
from types import CodeType
from typing import Any

from .failures import Refusal
from .loop import EventLoop
from .lost import LostRows
from .pending import PendingWork, Work
from .reach import COLLECTIONS, SCALARS, Reach

ADVICE = 'wait for all of it, for example with asyncio.gather, Thread.join or Future.result'
CHANGED = f'the function returned while its own work was pending, which then changed its rows; {ADVICE}'
# How long work is awaited that may never end, or that can reach only a list which the rows may have been copied from.
GRACE_SECONDS = 30
PAUSE_SECONDS_MIN, PAUSE_SECONDS_MAX = 0.002, 0.5
DICT_VALUES: type = type({}.values())
# The classes of dataclasses, attrs and pydantic have one of these.
RECORD_MARKS = ('__dataclass_fields__', '__attrs_attrs__', '__pydantic_validator__')


class LateRows:
    """For each call: `watch` before its result is written, `note` for each list in it, and then `wait`."""

    def __init__(self, loop: EventLoop, pending: PendingWork, directory: str) -> None:
        self._loop = loop
        self._directory = directory
        self._pending = pending
        self._given_up: set[CodeType | None] = set()
        # By id: the parts of the result that work can reach, with their content; and the written lists, with their length.
        self._parts: dict[int, tuple[object, list[object]]] = {}
        self._lists: dict[int, tuple[list[object], int]] = {}
        self._prune_size = 0
        self._is_doubtful = False
        self._lost = LostRows()
        # Background work that has lost nothing once delays no further call.
        self._trusted: set[object] = set()
        # All checks of copies share one grace period.
        self._checked_seconds = 0.0

    def watch(self, result: object) -> None:
        self._parts, self._lists, self._prune_size = {}, {}, 0
        self._add_parts(result)
        self._is_doubtful, self._lost = False, LostRows()
        if isinstance(result, (Iterator, AsyncIterator)):
            return  # A generator has yet to run.
        work = self._finite_work()
        self._is_doubtful = work.has_project_code or self._is_any_loop_busy()
        if work.codes - self._trusted and isinstance(result, Sized) and not isinstance(result, Mapping):
            self._lost = LostRows(work.lists_to_fill(), len(result), work.codes)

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
        is_doubtful = self._is_doubtful or self._finite_work().has_project_code or self._is_any_loop_busy()
        # The time limit may be that of the whole attempt.
        grace = min(GRACE_SECONDS, seconds_max / 2)
        pause = PAUSE_SECONDS_MIN
        while True:
            work = self._reaching(self._pending.find()) if self._parts else []
            self._assert_unchanged()
            waited = time.monotonic() - start
            if waited > grace:
                self._given_up.update(each.endless for each in work if each.endless)
            awaited = [each for each in work if each.endless not in self._given_up]
            if not awaited and (self._checked_seconds + waited > grace or not self._may_lose_rows()):
                break
            if waited > seconds_max:
                raise Refusal(f'the function has returned, but {seconds_max:g} s later {awaited[0].what} is pending; {ADVICE}', 'ProgramFailed')
            self._loop.sleep(pause)
            pause = min(PAUSE_SECONDS_MAX, 2 * pause)
        self._parts, self._lists = {}, {}
        if self._lost.is_any():
            raise Refusal(CHANGED, 'ProgramFailed')
        if self._lost.codes:
            self._trusted.update(self._lost.codes)
            self._checked_seconds += waited
        return [f'the function returned while its own work was pending; if rows are missing, {ADVICE}'] if is_doubtful or work else []

    def _may_lose_rows(self) -> bool:
        return bool(self._lost.sources and self._finite_work().objects.keys() & self._lost.sources.keys())

    def _is_any_loop_busy(self) -> bool:
        return Reach([each.roots for each in self._pending.find() if each.endless], self._directory).may_be_collecting()

    def _finite_work(self) -> Reach:
        """The result may be a copy of the rows that such work changes."""
        return Reach([each.roots for each in self._pending.find() if not each.endless], self._directory)

    def _reaching(self, work: list[Work]) -> list[Work]:
        """One of each kind of work that can reach a watched part."""
        groups: dict[object, list[Work]] = {}
        for each in work:
            groups.setdefault((each.what, each.endless), []).append(each)
        return [group[0] for group in groups.values() if self._reach(group).keys() & self._parts.keys()]

    def _reach(self, work: list[Work]) -> dict[int, object]:
        reach = Reach([each.roots for each in work], self._directory)
        return reach.objects if reach.has_project_code else {}

    def _add_parts(self, result: object) -> None:
        reached = self._reach(self._pending.find()) if _has_content(result) else {}
        pending, seen = [result] if reached else [], set()
        while pending:
            part = pending.pop()
            if type(part) in SCALARS or id(part) in seen or not _has_content(part):
                continue
            seen.add(id(part))
            content = _content_of(part)
            if id(part) in reached and not isinstance(part, tuple):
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
