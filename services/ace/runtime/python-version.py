"""Provides the Python version that an app asks for: `python3 python-version.py VERSION FILE`. A version that this node lacks is downloaded into
the package. If that fails, the build prints a notice and uses the installed version."""

import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile

from pip._vendor.packaging.specifiers import InvalidSpecifier, SpecifierSet

wanted, file = sys.argv[1:]
own = platform.python_version()
shown = re.sub(r'^==|\.\*$', '', wanted)
home = pathlib.Path('.ace/pythons')


def is_own():
    try:
        return SpecifierSet(wanted).contains(own, prereleases=True)
    except InvalidSpecifier:
        return False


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


if not is_own():
    version = fetch_wanted()
    shutil.rmtree(home, ignore_errors=True)
    print(
        f'feitian: {file} asks for Python {shown}, so the app brings Python {version} along'
        if version
        else f"feitian: {file} asks for Python {shown}, which can't be had here; the app runs with Python {own}"
    )
