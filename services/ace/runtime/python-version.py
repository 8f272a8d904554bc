"""Provides the Python version that an app asks for: `python3 python-version.py VERSION FILE`. A version that this node lacks is downloaded into
the package. If that fails, the build prints a notice and uses the installed version."""

import operator
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile

wanted, file = sys.argv[1:]
own = platform.python_version()
shown = re.sub(r'^==|\.\*$', '', wanted)
home = pathlib.Path('.ace/pythons')

COMPARISONS = {'==': operator.eq, '===': operator.eq, '!=': operator.ne, '<': operator.lt, '<=': operator.le, '>': operator.gt, '>=': operator.ge}


def allows_own(clause):
    """Evaluates one clause of a version specifier (PEP 440) for this Python's release number."""
    match = re.fullmatch(r'(===?|[!~]=|[<>]=?)\s*v?(\d+(?:\.\d+){0,2})(?:(\.\*)|(\.?(?:a|b|rc|dev)\d*))?', clause.strip())
    if not match:
        return False
    sign, number, wildcard, prerelease = match.groups()
    release = tuple(map(int, number.split('.')))
    if wildcard:
        return sign in ('==', '!=') and COMPARISONS[sign](sys.version_info[: len(release)], release)
    mine, theirs = (sys.version_info[:3], True), ((*release, 0, 0)[:3], not prerelease)
    if sign == '~=':
        return mine >= theirs and sys.version_info[: len(release) - 1] == release[:-1]
    return COMPARISONS[sign](mine, theirs)


def fetch_wanted():
    """uv is the usual tool for this, and its builds of Python work in any directory."""
    with tempfile.TemporaryDirectory() as tools:
        pip = [sys.executable, '-m', 'pip', 'install', '--quiet', '--target', tools, 'uv']
        uv = [f'{tools}/bin/uv', 'python', 'install', '--managed-python', wanted]
        env = {**os.environ, 'UV_PYTHON_INSTALL_DIR': str(home.absolute()), 'UV_PYTHON_INSTALL_BIN': '0'}
        if subprocess.call(pip) != 0 or subprocess.call(uv, env=env) != 0:
            return None
    [found] = [each for each in home.glob('cpython-*') if not each.is_symlink()]
    found.rename('.ace/python-home')
    return found.name.split('-')[1]


if not all(allows_own(clause) for clause in wanted.split(',') if clause.strip()):
    version = fetch_wanted()
    shutil.rmtree(home, ignore_errors=True)
    print(
        f'feitian: {file} asks for Python {shown}, so the app brings Python {version} along'
        if version
        else f"feitian: {file} asks for Python {shown}, which can't be had here; the app runs with Python {own}"
    )
