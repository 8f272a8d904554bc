"""
Ends a task's process as Python ends a script: it joins threads, calls `atexit` handlers, flushes files and runs finalizers.

An attempt is done only when nothing of it depends on that end. So after each attempt, `unfinished` looks for such things, and the process serves
another attempt only if there are none. The handlers that a library registers while it is imported don't count, since nearly every large one has some.
"""
from __future__ import annotations

import atexit
import contextlib
import fcntl
import gc
import io
import itertools
import logging
import os
import stat
import sys
import sysconfig
import threading
import weakref
from types import FrameType, ModuleType
from typing import Any, Callable, Iterator, NoReturn

from .failures import is_user_file

STANDARD_LIBRARY = sysconfig.get_path('stdlib')
# By module. The finalizers of `weakref` are counted on their own, and `certifi` only closes its certificates, for most HTTP clients.
HARMLESS_HANDLERS = ('weakref', 'certifi.core')


class Shutdown:
    """Create it before any code of the project runs."""

    def __init__(self, directory: str, report: Callable[[BaseException], None]) -> None:
        self._directory = directory
        self._report = report
        self._last_initial_module = next(reversed(sys.modules))
        self._initial_files = _written_files()
        self._initial_finalizers = _finalizers()
        self._handlers: list[Callable[..., object]] = []
        self._watch_handlers()

    def _watch_handlers(self) -> None:
        register, unregister = atexit.register, atexit.unregister

        def watched_register(handler: Callable[..., object], /, *arguments: object, **keywords: object) -> Callable[..., object]:
            if getattr(handler, '__module__', None) not in HARMLESS_HANDLERS and not self._is_importing_library(sys._getframe(1)):
                self._handlers.append(handler)
            return register(handler, *arguments, **keywords)

        def watched_unregister(handler: Callable[..., object]) -> None:
            self._handlers = [each for each in self._handlers if each != handler]
            unregister(handler)

        vars(atexit).update(register=watched_register, unregister=watched_unregister)

    def _is_importing_library(self, frame: FrameType | None) -> bool:
        while frame and (frame.f_code.co_name != '<module>' or frame.f_code.co_filename == '<string>'):
            frame = frame.f_back
        return bool(frame and not is_user_file(frame.f_code.co_filename, self._directory))

    def unfinished(self, own_file: str | None = None) -> list[str]:
        """Describes what only the end of the process would complete. `own_file` is being written by the server."""
        known = self._initial_files | ({(os.stat(own_file).st_dev, os.stat(own_file).st_ino)} if own_file else set())
        for handler in _log_handlers():
            with contextlib.suppress(OSError, ValueError):  # As in `logging.shutdown`.
                handler.flush()
        processes = sys.modules['multiprocessing'].active_children() if 'multiprocessing.process' in sys.modules else []
        finalizers = [each.peek() for each in _finalizers() - self._initial_finalizers]
        return [
            *(['a file that is open for writing'] if _written_files() - known - _log_files() else []),
            *(f'the thread {thread.name}' for thread in _working_threads()),
            *(f'the process {process.name}' for process in processes if not process.daemon),
            *(f"the atexit handler {getattr(handler, '__qualname__', type(handler).__name__)}" for handler in self._handlers),
            *(f'the finalizer of a {type(each[0]).__name__}' for each in finalizers if each and self._is_own(type(each[0]))),
            *(f'the method {each.__name__}.__del__' for each in self._own_classes() if '__del__' in vars(each)),
        ]

    def _is_own(self, kind: type) -> bool:
        return bool(is_user_file(_file_of(sys.modules.get(kind.__module__)), self._directory))

    def _new_modules(self) -> dict[str, ModuleType]:
        # To touch the fork server's modules would copy their pages.
        names = list(itertools.takewhile(self._last_initial_module.__ne__, reversed(sys.modules)))
        return {name: module for name in names if (module := sys.modules.get(name)) is not None}

    def _own_classes(self) -> Iterator[type]:
        for module in self._new_modules().values():
            if is_user_file(_file_of(module), self._directory):
                yield from (each for each in list(vars(module).values()) if issubclass(type(each), type) and self._is_own(each))

    def end(self, close_loop: Callable[[], None], release: Callable[[], None], exit_code: int) -> NoReturn:
        """`release` drops the server's references to the function. Each error that may have lost work is reported."""
        self._report_errors()
        self._run(close_loop)
        has_work = bool(self.unfinished())
        self._run(vars(threading)['_shutdown'])
        self._run(atexit._run_exitfuncs)
        self._handlers.clear()
        sys.unraisablehook = self._report_own_error
        self._flush_files()
        self._run(release)
        files = {name: _file_of(module) for name, module in self._new_modules().items()}
        own = [name for name, file in files.items() if is_user_file(file, self._directory)]
        if has_work or any(file and not is_standard(file) and name not in own for name, file in files.items()):
            sys.exit(exit_code)
        # To finalize the libraries of the fork server takes longer than a whole small task, and they hold nothing of it.
        for name in own:
            del sys.modules[name]
        gc.collect()
        self._flush_files()
        os._exit(exit_code)

    def _run(self, step: Callable[[], object]) -> None:
        try:
            step()
        except BaseException as error:
            self._report(error)

    def _report_errors(self) -> None:
        """Python prints the errors of threads and handlers, and still exits with 0."""
        if threading.excepthook is getattr(threading, '__excepthook__', threading.excepthook):
            threading.excepthook = self._report_thread_error
        sys.unraisablehook = self._report_handler_error

    def _report_thread_error(self, failure: threading.ExceptHookArgs) -> None:
        if failure.exc_value and not (failure.thread and failure.thread.daemon):
            self._report(failure.exc_value)

    def _report_handler_error(self, failure: sys.UnraisableHookArgs) -> None:
        if failure.exc_value and 'atexit' in (failure.err_msg or ''):
            self._report(failure.exc_value)
        else:
            self._report_own_error(failure)

    def _report_own_error(self, failure: sys.UnraisableHookArgs) -> None:
        """The finalizers of libraries often fail harmlessly while Python ends, so their errors are only printed."""
        trace = failure.exc_traceback
        if failure.exc_value and trace and is_user_file(trace.tb_frame.f_code.co_filename, self._directory):
            self._report(failure.exc_value)
        else:
            sys.__unraisablehook__(failure)

    def _flush_files(self) -> None:
        """Python ignores an error when it closes a file that nothing refers to, and may close a file in a cycle before its buffer."""
        for each in [sys.stdout, sys.stderr, *gc.get_objects()]:
            if issubclass(type(each), (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom)):
                with contextlib.suppress(ValueError):  # It is closed or detached.
                    try:
                        each.flush()
                    except OSError as error:
                        self._report(error)


def _file_of(module: object) -> str:
    """This avoids `getattr`, which makes a lazy module import its content."""
    file = object.__getattribute__(module, '__dict__').get('__file__') if issubclass(type(module), ModuleType) else None
    return file if isinstance(file, str) else ''


def is_standard(file: str) -> bool:
    return file.startswith(STANDARD_LIBRARY) and '-packages/' not in file


def _finalizers() -> set[weakref.finalize[Any, Any]]:
    return {each for each in list(vars(weakref.finalize)['_registry']) if each.atexit}


def _written_files() -> set[tuple[int, int]]:
    """The devices and inodes of the regular files that are open for writing, also by native code. A file without a name is scratch space."""
    files = set()
    for descriptor in map(int, os.listdir('/dev/fd')):
        with contextlib.suppress(OSError):
            found = os.fstat(descriptor)
            if stat.S_ISREG(found.st_mode) and found.st_nlink and fcntl.fcntl(descriptor, fcntl.F_GETFL) & (os.O_WRONLY | os.O_RDWR):
                files.add((found.st_dev, found.st_ino))
    return files


def _log_handlers() -> list[logging.Handler]:
    return [handler for reference in list(vars(logging)['_handlerList']) if (handler := reference())]


def _log_files() -> set[tuple[int, int]]:
    """A log file is complete after each record."""
    streams = [each.stream for each in _log_handlers() if isinstance(each, logging.FileHandler) and each.stream]
    return {(found.st_dev, found.st_ino) for found in (os.fstat(stream.fileno()) for stream in streams if not stream.closed)}


def _working_threads() -> list[threading.Thread]:
    frames = sys._current_frames()
    others = [each for each in threading.enumerate() if not each.daemon and each is not threading.main_thread()]
    return [thread for thread in others if not _is_idle_worker(frames.get(thread.ident or 0))]


def _is_idle_worker(frame: FrameType | None) -> bool:
    """A ThreadPoolExecutor keeps its threads, which wait in this function for an item of their queue."""
    if not frame or (frame.f_globals.get('__name__'), frame.f_code.co_name) != ('concurrent.futures.thread', '_worker'):
        return False
    queue = frame.f_locals.get('work_queue')
    return queue is not None and bool(queue.empty())
