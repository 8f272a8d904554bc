"""Lists the work that goes on beside the main thread: threads, the calls of pools, and the tasks and timers of asyncio."""
from __future__ import annotations

import ast
import functools
import inspect
import sys
import textwrap
import threading
import weakref
from concurrent.futures import Future
from types import CodeType, FrameType
from typing import Any, Callable, Iterator, NamedTuple

from .loop import EventLoop
from .shutdown import is_standard


class Work(NamedTuple):
    what: str
    # Its frames, callbacks and arguments.
    roots: list[object]
    # The main function of a daemon thread or task that may never end, such as a heartbeat.
    endless: CodeType | None = None


class PendingWork:
    """Create it before any code of the project runs."""

    def __init__(self, loop: EventLoop) -> None:
        self._loop = loop
        self._submitted: dict[weakref.ref[Future[Any]], list[object]] = {}
        self._watch_futures()

    def _watch_futures(self) -> None:
        """A submitted call is neither in its executor's queue nor on a stack while a worker wakes up, but its future exists."""
        submitted, initialize = self._submitted, Future.__init__

        def watched_init(future: Future[Any]) -> None:
            initialize(future)
            caller = sys._getframe(1)
            if caller.f_code.co_name == 'submit':
                submitted[weakref.ref(future, lambda key: submitted.pop(key, None))] = list(caller.f_locals.values())

        def ending(settle: Callable[..., None]) -> Callable[..., None]:
            def watched_settle(future: Future[Any], *arguments: object, **keywords: object) -> None:
                settle(future, *arguments, **keywords)
                submitted.pop(weakref.ref(future), None)

            return watched_settle

        methods = {'__init__': watched_init, 'set_result': ending(Future.set_result), 'set_exception': ending(Future.set_exception)}
        for name, method in methods.items():
            setattr(Future, name, method)

    def is_possible(self) -> bool:
        return threading.active_count() > 1 or self._loop.is_open()

    def find(self) -> list[Work]:
        return [*self.calls(), *_threads(), *self._on_loop()] if self.is_possible() else []

    def calls(self) -> Iterator[Work]:
        for reference, arguments in self._submitted.copy().items():
            future = reference()
            if future and not future.cancelled():
                # A call that has ended may still run its callbacks.
                yield Work('a call of an executor', [vars(future).get('_done_callbacks'), *([] if future.done() else arguments)])

    def _on_loop(self) -> Iterator[Work]:
        for task in self._loop.tasks():
            frames, awaited = [], task.get_coro()
            while frame := getattr(awaited, 'cr_frame', None):
                frames.append(frame)
                awaited = awaited.cr_await
            # The server's own task writes the result.
            if frames and frames[0].f_globals.get('__package__') != __package__ and not any(map(_waits_for_item, frames)):
                yield Work('a task of asyncio', [*frames, getattr(task, '_callbacks', None)], _endless([each.f_code for each in frames]))
        for callback in self._loop.callbacks():
            yield Work('a timer of asyncio', [callback])


def _threads() -> Iterator[Work]:
    innermost = sys._current_frames()
    for thread in threading.enumerate():
        frames: list[FrameType] = []
        frame = None if thread is threading.current_thread() else innermost.get(thread.ident or 0)
        while frame:
            frames.insert(0, frame)
            frame = frame.f_back
        pools = [each for each in frames if _name_of(each)[0].startswith(('multiprocessing.', 'concurrent.futures.'))]
        if pools and pools[0] is next(each for each in frames if _name_of(each)[0] != 'threading'):
            # The threads of a pool are no work themselves. One of them has the open calls of a multiprocessing.Pool.
            if _name_of(pools[0]) == ('multiprocessing.pool', '_handle_results'):
                yield from (Work('a call of a pool', [vars(each)]) for each in list(pools[0].f_locals['cache'].values()))
        elif frames and not any(map(_waits_for_item, frames)):
            # A new thread may not have entered its target yet.
            target = getattr(vars(thread).get('_target') or thread.run, '__code__', None)
            codes = [each.f_code for each in frames if _name_of(each)[0] != 'threading'] or ([target] if target else [])
            yield Work(f'the thread {thread.name}', [*frames, vars(thread), thread.run], _endless(codes) if thread.daemon else None)


def _name_of(frame: FrameType) -> tuple[str, str]:
    return str(frame.f_globals.get('__name__')), frame.f_code.co_name


def _waits_for_item(frame: FrameType) -> bool:
    return _name_of(frame) in (('queue', 'get'), ('asyncio.queues', 'get')) and frame.f_locals['self'].empty()


def _endless(codes: list[CodeType]) -> CodeType | None:
    """The main function is the outermost one, apart from the standard library's wrappers."""
    main = next((code for code in codes if not is_standard(code.co_filename)), codes[0] if codes else None)
    return main if main and _has_while(main) else None


@functools.lru_cache(maxsize=None)
def _has_while(code: CodeType) -> bool:
    try:
        return any(isinstance(node, (ast.While, ast.AsyncFor)) for node in ast.walk(ast.parse(textwrap.dedent(inspect.getsource(code)))))
    except (OSError, SyntaxError):
        return False
