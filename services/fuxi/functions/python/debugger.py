"""Runs a call under pdb, for `feitian job debug`. Like `python -m pdb`, it stops at the start, and again where an exception was raised."""
from __future__ import annotations

import bdb
import pdb
import sys
from types import FrameType
from typing import Any, Callable

from .failures import Refusal, describe, is_user_file


def stop_at_next_call(user_directory: str) -> None:
    """Waits for a frame of the user's code, which also finds a generator, a coroutine, or a function behind a library's decorator."""

    def trace(frame: FrameType, _event: str, _argument: object) -> Callable[..., Any] | None:
        if not is_user_file(frame.f_code.co_filename, user_directory):
            return None
        # With pdb's own handler, Ctrl-C would not interrupt a blocking call.
        pdb.Pdb(skip=[f'{__package__}.*'], nosigint=True).set_trace(frame)
        return frame.f_trace

    sys.settrace(trace)


def post_mortem(error: BaseException, user_directory: str) -> BaseException:
    """Returns the error to report."""
    sys.settrace(None)
    if isinstance(error, bdb.BdbQuit):
        return Refusal('the debugger has ended the call', 'Killed')
    traceback = error.__traceback__
    while traceback and not is_user_file(traceback.tb_frame.f_code.co_filename, user_directory):
        traceback = traceback.tb_next
    if traceback:
        print(describe(error, user_directory)['headline'])
        pdb.post_mortem(traceback)
    return error
