"""Describes a failed call for the runner: a headline with the user's innermost frame, and a traceback without the frames of this package."""
import errno
import importlib
import os
import traceback

PACKAGE_DIRECTORY = os.path.dirname(os.path.abspath(__file__))
IMPORT_FILES = ('<frozen importlib', importlib.__file__)
CAUSES_MAX = 5
HEADER_LENGTH_MAX = 64


class Refusal(Exception):
    """A failure whose message is complete without a traceback. `code` is an error code of Fuxi."""

    def __init__(self, message, code='InvalidJob'):
        super().__init__(message)
        self.code = code


def is_user_file(file, user_directory):
    return file.startswith(f'{user_directory}/') and '/site-packages/' not in file


def describe(error, user_directory):
    if isinstance(error, Refusal):
        return {'kind': 'failed', 'code': error.code, 'headline': str(error)}
    described = traceback.TracebackException.from_exception(error)
    _remove_own_frames(described)
    is_disk_full = isinstance(error, OSError) and error.errno in (errno.ENOSPC, errno.EDQUOT)
    return {
        'kind': 'failed',
        'code': 'StorageFailed' if is_disk_full else 'ProgramFailed',
        'headline': _summary(error) + _location(error, described.stack, user_directory),
        'stack': ''.join(described.format()).replace(f'File "{user_directory}/', 'File "'),
        'isOutOfMemory': isinstance(error, MemoryError),
        'retryAfter': _safely(_retry_after, error),
    }


def _safely(inspect, error):
    """The attributes of a user's error can raise errors themselves."""
    try:
        return inspect(error)
    except Exception:
        return None


def _retry_after(error):
    """The errors of urllib and aiohttp have headers, and those of requests, httpx and most SDKs a response."""
    for _ in range(CAUSES_MAX):
        owners = (error, getattr(error, 'response', None))
        values = [getattr(error, 'retry_after', None), *(_header(owner) for owner in owners)]
        found = next((value for value in values if isinstance(value, (str, int, float))), None)
        if found is not None:
            return str(found)[:HEADER_LENGTH_MAX]
        error = getattr(error, '__cause__', None)
    return None


def _header(owner):
    headers = getattr(owner, 'headers', None)
    return (headers.get('Retry-After') or headers.get('retry-after')) if hasattr(headers, 'get') else None


def _remove_own_frames(described):
    """Removes the frames up to the last one of this package, which also drops those of the event loop."""
    own = [index for index, frame in enumerate(described.stack) if frame.filename.startswith(PACKAGE_DIRECTORY)]
    del described.stack[: max(own, default=-1) + 1]
    described.stack[:] = [frame for frame in described.stack if not frame.filename.startswith(IMPORT_FILES)]
    for cause in (described.__cause__, described.__context__):
        if cause:
            _remove_own_frames(cause)


def _summary(error):
    lines = str(error.msg if isinstance(error, SyntaxError) else error).strip().splitlines()
    return f'{type(error).__name__}: {lines[0]}' if lines else type(error).__name__


def _location(error, stack, user_directory):
    places = [(frame.filename, f'{frame.lineno}, in {frame.name}') for frame in stack]
    if isinstance(error, SyntaxError) and error.filename:
        places.append((error.filename, error.lineno))
    for file, line in reversed(places):
        if is_user_file(file, user_directory):
            return f' ({file[len(user_directory) + 1:]}:{line})'
    return ''
