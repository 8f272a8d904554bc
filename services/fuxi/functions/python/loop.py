"""Runs asynchronous calls as `asyncio.run` does, but on one loop for the whole process, because the clients that a class keeps are bound to it."""
from __future__ import annotations

import contextlib
import importlib
import inspect
import time
import warnings
from typing import Any, Coroutine, Mapping


class EventLoop:
    def __init__(self) -> None:
        self._loop: Any = None

    @property
    def _asyncio(self) -> Any:  # noqa: ANN401
        return importlib.import_module('asyncio')  # Its import takes longer than a small call.

    def construct(self, kind: type, arguments: Mapping[str, object]) -> object:
        """
        A constructor may call `asyncio.run`, which forbids a running loop, or create a client that requires one. So the loop is at first only
        the current one, and a constructor that fails for that reason is called again while the loop runs.
        """
        if not _is_async(kind.__call__):
            return kind(**arguments)
        self._adopt_current()
        try:
            instance = kind(**arguments)
        except RuntimeError as error:
            if not self._lacks_running_loop(error):
                raise
        else:
            self._adopt_current()
            return instance

        async def inside() -> object:
            return kind(**arguments)

        return self.run(inside())

    def _lacks_running_loop(self, error: RuntimeError) -> bool:
        """That error has no type of its own, so it is compared with one that asyncio raises now."""
        try:
            self._asyncio.get_running_loop()
        except RuntimeError as sample:
            return error.args == sample.args
        return False

    def _adopt_current(self) -> None:
        """The user's module or constructor may have bound its clients to the thread's current loop, or have set another."""
        current = None
        with warnings.catch_warnings(), contextlib.suppress(RuntimeError):
            warnings.simplefilter('ignore', DeprecationWarning)
            current = self._asyncio.get_event_loop()
        usable = [loop for loop in (current, self._loop) if loop and not loop.is_closed() and not loop.is_running()]
        self._loop = usable[0] if usable else self._asyncio.new_event_loop()
        self._asyncio.set_event_loop(self._loop)

    def run(self, call: Coroutine[Any, Any, object]) -> object:
        if not self._loop:
            self._adopt_current()
        self._asyncio.set_event_loop(self._loop)
        return self._loop.run_until_complete(call)

    def tasks(self) -> set[Any]:
        return set(self._asyncio.all_tasks(self._loop)) if self._loop else set()

    def callbacks(self) -> list[object]:
        """Those of `call_soon` and `call_later`, for which asyncio has no public list."""
        return [each for name in ('_ready', '_scheduled') for each in list(getattr(self._loop, name, ())) if not each.cancelled()]

    def is_open(self) -> bool:
        return self._loop is not None

    def sleep(self, seconds: float) -> None:
        if self._loop:
            self.run(self._asyncio.sleep(seconds))
        else:
            time.sleep(seconds)

    def close(self) -> None:
        if not self._loop:
            return
        self.run(self._shut_down())
        self._asyncio.set_event_loop(None)
        self._loop.close()
        self._loop = None

    async def _shut_down(self) -> None:
        tasks = self.tasks() - {self._asyncio.current_task()}
        for task in tasks:
            task.cancel()
        outcomes = await self._asyncio.gather(*tasks, return_exceptions=True)
        for task, outcome in zip(tasks, outcomes):  # noqa: B905
            if isinstance(outcome, Exception):
                self._loop.call_exception_handler({'message': 'a task failed while it was cancelled', 'exception': outcome, 'task': task})
        await self._loop.shutdown_asyncgens()
        if hasattr(self._loop, 'shutdown_default_executor'):  # Since Python 3.9.
            await self._loop.shutdown_default_executor()


def _is_async(method: Any) -> bool:  # noqa: ANN401
    return any(inspect.iscoroutinefunction(each) or inspect.isasyncgenfunction(each) for each in (method, inspect.unwrap(method)))
