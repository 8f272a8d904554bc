"""
Gives each task a process of its own, without the start of Python and Arrow: a fork server. The parent never runs the user's code, so no task sees the
modules, variables or threads of an earlier one.
"""
import contextlib
import gc
import os
import signal
import sys

from .imports import is_below, layout_of

# The exit code of a child that was told to end. After any other exit, the parent ends too.
TASK_ENDED = 93


def fork_for_each_task(channel, warm_up):
    """Returns only in the children."""
    initial_modules = _top_modules()
    directory = os.getcwd()
    is_reusable = not _has_loaded_from(directory)
    own_paths = [path for path in sys.path if is_below(os.path.realpath(path), directory)]
    has_namespace = sys.argv.pop() == 'namespace'
    request, warm_modules = None, None
    while True:
        gc.freeze()  # A collection in the child would copy every page that has an object.
        child = os.fork()
        if child == 0:
            return _begin_task(channel, request)
        exit_code, killed_by = _wait_for(child)
        goes_on = is_reusable and exit_code == TASK_ENDED and (not has_namespace or _kill_namespace())
        channel.send({'kind': 'exited', 'exitCode': exit_code, 'signal': killed_by, 'canFork': goes_on})
        if not goes_on:
            os._exit(0)
        request = channel.receive()
        if request['hasOutput'] and warm_modules is None:
            warm_up()
            warm_modules = _top_modules() - initial_modules
            if _has_loaded_from(directory):
                os._exit(0)
        # In a new interpreter, the user's file of that name would be imported instead.
        first = layout_of(os.path.realpath(request['programDirectory']), request['file']).first
        if _names_in(first) & (warm_modules or set()) or any(name in sys.modules for name in _names_in(own_paths) - {'__main__'}):
            os._exit(0)
        # Finders cache the content of directories, which may now have the files of another task.
        for path in own_paths:
            sys.path_importer_cache.pop(path, None)


def _begin_task(channel, request):
    # Python seeds its own generator after a fork, but NumPy does not.
    if 'numpy.random' in sys.modules:
        sys.modules['numpy.random'].seed()
    if request:
        channel.send({'kind': 'forked'})


def _top_modules():
    return {name.split('.')[0] for name in sys.modules}


def _names_in(directories):
    return {name.split('.')[0] for each in directories if os.path.isdir(each) for name in os.listdir(each)}


def _has_loaded_from(directory):
    """With PYTHONPATH, or an interpreter among the task's files, the parent may have loaded the user's code."""
    files = [vars(module).get('__file__') for module in list(sys.modules.values()) if isinstance(module, type(sys))]
    folders = {os.path.dirname(file) for file in files if isinstance(file, str)}
    return any(is_below(os.path.realpath(folder), directory) for folder in folders)


def _wait_for(child):
    """The first process of a namespace also inherits orphans."""
    while True:
        pid, status = os.wait()
        if pid == child and os.WIFEXITED(status):
            return os.WEXITSTATUS(status), None
        if pid == child:
            number = os.WTERMSIG(status)
            return None, next((each.name for each in signal.Signals if each == number), f'signal {number}')


def _kill_namespace():
    """Kills all that the task has started. Only the first process of the namespace can wait for their end."""
    if os.getpid() != 1:
        return False
    with contextlib.suppress(ProcessLookupError, ChildProcessError):
        while True:
            os.kill(-1, signal.SIGKILL)
            os.wait()
    return True
