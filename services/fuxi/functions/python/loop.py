"""Runs asynchronous calls as `asyncio.run` does, but on one loop for the whole process, because the clients that a class keeps are bound to it."""
from __future__ import annotations

import importlib
from typing import Any, Coroutine


class EventLoop:
    def __init__(self) -> None:
        self._asyncio = importlib.import_module('asyncio')  # Its import takes longer than a small call.
        self._loop = self._asyncio.new_event_loop()

    def run(self, call: Coroutine[Any, Any, None]) -> None:
        self._asyncio.set_event_loop(self._loop)
        self._loop.run_until_complete(call)

    def has_tasks(self) -> bool:
        return bool(self._asyncio.all_tasks(self._loop))

    def close(self) -> None:
        self.run(self._shut_down())
        self._asyncio.set_event_loop(None)
        self._loop.close()

    async def _shut_down(self) -> None:
        tasks = self._asyncio.all_tasks() - {self._asyncio.current_task()}
        for task in tasks:
            task.cancel()
        outcomes = await self._asyncio.gather(*tasks, return_exceptions=True)
        for task, outcome in zip(tasks, outcomes):  # noqa: B905
            if isinstance(outcome, Exception):
                self._loop.call_exception_handler({'message': 'a task failed while it was cancelled', 'exception': outcome, 'task': task})
        await self._loop.shutdown_asyncgens()
        if hasattr(self._loop, 'shutdown_default_executor'):  # Since Python 3.9.
            await self._loop.shutdown_default_executor()
