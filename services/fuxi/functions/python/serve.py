"""
Calls a user's Python function for each attempt of its task. It reads requests from file descriptor 3 and answers on 4, as JSON lines (see
function-messages.ts). This package is imported before the user's directory is on the path, so that no file of the user shadows a module it needs.
On a node, none of its files is imported later, because the runner removes them after the first task.
"""
import faulthandler
import functools
import importlib
import inspect
import json
import logging
import os
import sys
from collections.abc import AsyncIterable, Mapping
from pathlib import Path

from .callee import Callee
from .cursor import Cursor
from .failures import Refusal, describe
from .forks import TASK_ENDED, fork_for_each_task
from .imports import import_file
from .late import LateRows
from .loop import EventLoop
from .pending import PendingWork
from .results import add_result, is_collection
from .shutdown import Shutdown
from .signatures import check_signature
from .values import decode_values

try:
    from . import arrays
    from .columns import scalar
    from .keys import KeyCheck
    from .reader import TableReader, row_as_json
    from .recorder import Recorder, replay
    from .writer import TableWriter

    ARROW_PROBLEM = None
except (ImportError, AttributeError) as error:
    ARROW_PROBLEM = f'a Python function that reads or writes a table needs a recent pyarrow: {error}'


class Channel:
    def __init__(self):
        for descriptor in (3, 4):
            os.set_inheritable(descriptor, False)
        self._requests = os.fdopen(3, 'rb')
        self._answers = os.fdopen(4, 'wb')

    def receive(self):
        line = self._requests.readline()
        if not line:
            os._exit(0)  # Threads of the function may still run.
        return json.loads(line)

    def send(self, message):
        self._answers.write(json.dumps(message).encode() + b'\n')
        self._answers.flush()

    def await_turn(self):
        self.send({'kind': 'turn'})
        self.receive()

    def next_piece(self, table=None):
        self.send({'kind': 'next', 'table': table})
        return self.receive()


def find(directory, file, name):
    try:
        module = import_file(directory, file)
    except SystemExit as error:
        if not is_success(error):
            raise
        raise Refusal(f'{file} exits while it is imported, so {name} is never called; put that code under `if __name__ == "__main__"`') from None
    found = getattr(module, name, None)
    if not callable(found):
        own = [key for key, value in vars(module).items() if callable(value) and getattr(value, '__module__', None) == module.__name__]
        raise Refusal(f'{file} has no function or class "{name}"' + (f"; it has {', '.join(own)}" if own else ''), 'ProgramNotFound')
    return Callee(found, file, name)


def is_success(error):
    return isinstance(error, SystemExit) and (error.code is None or isinstance(error.code, int) and error.code == 0)


class Discarder:
    """Takes the place of the writer in a task without output."""

    def __init__(self):
        self.rows = 0
        self.warnings = []

    def add_row(self, _row):
        self.rows += 1

    def add(self, value):
        shape = getattr(value, 'shape', None)
        if not shape and is_collection(value):
            return False
        self.rows += shape[0] if shape else isinstance(value, Mapping)
        return True

    def close(self):
        return []


class Server:
    def __init__(self, channel, directory, debugger):
        self._debugger = debugger
        self._channel = channel
        self._directory = directory
        self._pid = os.getpid()
        self._callee = None
        self._loop = EventLoop()
        self._pending = PendingWork(self._loop)
        self._late = LateRows(self._loop, self._pending, directory)
        self._variables = {}
        # The state of one attempt.
        self._request = self._reader = self._tables = self._writer = self._values = self._cursor = None

    def run(self, request):
        if 'step' in request:
            return getattr(self, f"_{request['step']}")(request) or {}
        self._begin(request)
        if request.get('hasSteps'):
            return {}
        self._load()
        self._call_each(self._calls(request.get('input')), request.get('out'), self._writer)
        return self._finish()

    def _begin(self, request):
        for name in self._variables:
            os.environ.pop(name, None)
        self._variables = request['variables']
        os.environ.update(self._variables)
        source = request.get('input')
        if ARROW_PROBLEM and (source or request['tables'] or request['hasOutput']):
            raise Refusal(ARROW_PROBLEM, 'ProgramNotFound')
        self._request, self._values, self._writer = request, None, Discarder()
        self._cursor = Cursor(request['cursor']) if 'cursor' in request else None
        self._reader = source and TableReader(request['directory'], source['columns'], self._channel.next_piece)
        self._tables = {
            name: TableReader(os.path.join(request['directory'], f'table-{name}'), columns, functools.partial(self._channel.next_piece, name))
            for name, columns in request['tables'].items()
        }
        if request['hasOutput']:
            readers = [reader for reader in (self._reader, *self._tables.values()) if reader]
            arrays.TEXT_PATTERNS.update(request['textPatterns'])
            self._writer = TableWriter(request['directory'], source['columns'] if source else [], request['metadataKey'], readers)

    def _load(self, _step=None):
        if self._values is not None:
            return
        request = self._request
        inputs = {name: Path(path) for name, path in request['directories'].items()}
        # The module is imported first, because it may register the extension types of the tables.
        self._callee = self._callee or find(self._directory, request['file'], request['name'])
        values = decode_values(request['values'], request.get('valueColumns'))
        self._callee.drop_if_outdated(values)
        inputs.update({name: reader.whole() for name, reader in self._tables.items() if name not in self._callee.taken})
        self._values = self._callee.arguments_of_call(inputs, values, self._loop)
        if request['hasTree']:
            self._values['out'] = None
        if self._cursor:
            self._values['cursor'] = self._cursor.given
        check_signature(self._callee.function, request['name'], ['table'] if self._reader else [], self._values)
        if self._debugger:
            self._debugger.stop_at_next_call(self._directory)

    def _call(self, step):
        tables = [self._reader.from_rows(step['files'])] if 'files' in step else self._between(step['from'], step['to'], step.get('keepsFrom', step['to']))
        has_output = self._request['hasOutput']
        with open(os.path.join(self._request['directory'], 'calls'), 'ab') as file:
            offset = file.tell()
            collector = Recorder(self._writer, file if step['isRecorded'] else None) if has_output else Discarder()
            try:
                self._call_each(((table,) for table in tables), step.get('out'), collector)
            except BaseException:
                if os.getpid() == self._pid:
                    file.truncate(offset)
                raise
            if has_output and os.getpid() == self._pid:
                collector.flush()
            return {'offset': offset, 'length': file.tell() - offset, 'droppedRows': 0 if has_output else collector.rows}

    def _replay(self, step):
        for record in step['records']:
            with open(os.path.join(self._request['directory'], record['path']), 'rb') as file:
                replay(file, file.seek(record['offset']) + record['length'], self._writer, self._load)

    def _row(self, step):
        (table,) = self._between(step['row'], step['row'] + 1, step['keepsFrom'])
        return {'text': row_as_json(table)}

    def _probe(self, _step):
        """`main` adds the answer."""

    def _finish(self, _step=None):
        writer, self._reader, self._writer, self._values = self._writer, None, None, None
        segments, dropped = writer.close(), 0 if self._request['hasOutput'] else writer.rows
        cursor = self._cursor.answer(dropped > 0 or any(each['rows'] for each in segments)) if self._cursor else {}
        return {'segments': segments, 'droppedRows': dropped, 'warnings': writer.warnings, **cursor}

    def _between(self, start, end, keeps_from):
        batch = self._request['input']['batch']
        return self._reader.between(start, end, keeps_from, batch['rows'], batch['bytes'])

    def _call_each(self, calls, out, writer):
        if out:
            os.environ['FEITIAN_OUT'], self._values['out'] = out, Path(out)
        for arguments in calls:
            if self._request.get('hasRate'):
                self._channel.await_turn()
            key = self._request.get('key')
            collector = KeyCheck(writer, key, *arguments) if key else writer
            try:
                self._collect(self._callee.function(*arguments, **self._values), collector)
            except SystemExit as error:
                # It ends only this call, so that no batch is left out.
                if not is_success(error) or os.getpid() != self._pid:
                    raise

    def unfinished(self):
        """Since Python 3.13, a call goes straight to a waiting worker, which looks idle until it wakes up."""
        return [*{each.what for each in self._pending.calls()}, *(['a task of asyncio'] if self._loop.tasks() else [])]

    def open_file(self):
        return getattr(self._writer, 'path', None)

    def close_loop(self):
        self._loop.close()

    def release(self):
        self._callee = self._values = None

    def _calls(self, source):
        if not source:
            yield ()
            return
        reader, batch = self._reader, source.get('batch')
        if not batch:
            yield (reader.from_rows(source['files']) if 'files' in source else reader.whole(),)
            return
        is_empty = True
        for table in reader.batches(batch['rows'], batch['bytes']):
            is_empty = False
            yield (table,)
        if is_empty and batch['callsIfEmpty']:
            yield (reader.empty(),)

    def _collect(self, result, writer):
        if self._cursor:
            result = self._cursor.rows_of(result)
        if inspect.isawaitable(result) or isinstance(result, AsyncIterable):
            self._loop.run(self._collect_async(result, writer))
        else:
            add_result(result, writer, self._watch(result))
        if self._request['hasOutput'] and os.getpid() == self._pid:
            for message in self._late.wait(self._request['waitMsMax'] / 1000):
                writer.warn(message)

    def _watch(self, result):
        """Returns what takes note of each list that is written."""
        if not self._request['hasOutput']:
            return lambda _rows: None
        self._late.watch(result)
        return self._late.note

    async def _collect_async(self, result, writer):
        if inspect.isawaitable(result):
            result = await result
        note = self._watch(result)
        if not isinstance(result, AsyncIterable):
            return add_result(result, writer, note)
        async for item in result:
            add_result(item, writer, note)


def warm_up():
    """Arrow sets up its kernels at their first use, and imports pandas then if it is installed. Forks inherit both."""
    if ARROW_PROBLEM:
        return
    directory = os.environ['TMPDIR']
    writer = TableWriter(directory, [], 'columns')
    writer.add_row({'number': 1, 'text': 'a'})
    (segment,) = writer.close()
    pieces = [None, {**segment, 'source': 'a sample', 'skip': 0}]
    TableReader(directory, [{'name': 'number', 'type': scalar('BIGINT')}], pieces.pop).whole()
    os.remove(os.path.join(directory, segment['file']))


def show_info_logs():
    """No handler is added, because that would make the function's own `logging.basicConfig` do nothing."""
    logging.root.setLevel(logging.INFO)
    logging.lastResort.setLevel(logging.INFO)


def main():
    faulthandler.enable(all_threads=False)
    show_info_logs()
    channel = Channel()
    if len(sys.argv) > 1:
        fork_for_each_task(channel, warm_up)
    pid, request = os.getpid(), channel.receive()
    directory = os.path.realpath(request.get('programDirectory', '.'))

    def report(error):
        if os.getpid() == pid and not is_success(error):
            channel.send(describe(error, directory))

    debugger = importlib.import_module('.debugger', __package__) if request.get('hasDebugger') else None
    server, shutdown = Server(channel, directory, debugger), Shutdown(directory, report)
    while request.get('kind') != 'end':
        try:
            answer = {'kind': 'done', **server.run(request)}
            if 'segments' in answer or request.get('step') == 'probe':
                answer['unfinished'] = server.unfinished() + shutdown.unfinished(server.open_file())
        except BaseException as error:
            if os.getpid() != pid:
                raise  # A process that the function has forked is ending.
            answer = describe(debugger.post_mortem(error, directory) if debugger else error, directory)
        if os.getpid() != pid:
            os._exit(0)
        for stream in (sys.stdout, sys.stderr):
            if stream and not getattr(stream, 'closed', False):
                stream.flush()
        channel.send(answer)
        request = channel.receive()
    shutdown.end(server.close_loop, server.release, TASK_ENDED)
