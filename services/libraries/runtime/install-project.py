"""Installs what the project of a job or an app needs, with the project's own tools. Each command fills the plain directory TARGET.

    uv TARGET [OPTION...]      the dependencies, with `uv sync`; the options select members of a workspace
    poetry TARGET              the dependencies, with `poetry install`
    project TARGET             the project itself, as an editable package
    editables TARGET PATH...   frees TARGET of references to the working directory, which is removed
    python TARGET REQUEST...   an interpreter, for the first request that uv can fetch

uv and Poetry install only into virtual environments, so their result is moved out of a temporary one."""

from __future__ import annotations

import csv
import importlib.util
import json
import os
import re
import shutil
import subprocess
import sys
import urllib.parse
from collections.abc import Callable
from pathlib import Path

# An import would list the directory, which the user of a sandbox may not.
spec = importlib.util.spec_from_file_location('install_python', Path(__file__).with_name('install-python.py'))
assert spec and spec.loader
base = importlib.util.module_from_spec(spec)
spec.loader.exec_module(base)

# Files are renamed from here to the target. In a sandbox, $TMPDIR is another mount.
TOOLS = Path(__file__).resolve().with_name('install-tools')
VENV = TOOLS / 'venv'
VENV_PYTHON = str(VENV / 'bin/python')
PROJECT_MARK = '@FEITIAN_PROJECT@'
NODE_INDEX_VARIABLES = ('UV_DEFAULT_INDEX', 'UV_INDEX_URL', 'UV_INDEX')
DEFAULT_INDEX_SETTING = re.compile(r'^\s*(?:index-url *=|no-index *= *true)|\bdefault *= *true', re.M)
# With PYTHONPATH, Poetry would find its own dependencies in the project's environment, and leave them out.
RUN_POETRY = 'import site, sys; site.addsitedir(sys.argv.pop(1)); from poetry.console.application import main; sys.exit(main())'


def run(command: list[str], env: dict[str, str] | None = None, capture: bool = False) -> str:
    done = subprocess.run(command, env=env, stdout=subprocess.PIPE if capture else None, encoding='utf-8')
    if done.returncode != 0:
        sys.exit(done.returncode)
    return done.stdout


def find_uv() -> str:
    return str(base.find_uv() or base.fail('uv is not on this node and could not be downloaded'))


def tool_environment() -> dict[str, str]:
    """The node's settings, without those that make uv behave like pip or hide the project's own settings."""
    env: dict[str, str] = base.uv_environment()
    for name in {'UV_INDEX_STRATEGY', 'UV_CONFIG_FILE'} - set(os.environ):
        del env[name]
    if 'SSL_CERT_FILE' in env:
        env.setdefault('REQUESTS_CA_BUNDLE', env['SSL_CERT_FILE'])
    # A lock file has no logins. Both tools read them from a netrc file, so those in the node's index URLs are added to one.
    netrc = Path(env.get('NETRC') or os.path.expanduser('~/.netrc'))
    urls = [urllib.parse.urlsplit(url) for name in (*NODE_INDEX_VARIABLES, 'UV_EXTRA_INDEX_URL') for url in env.get(name, '').split()]
    logins = [(url.hostname, *(urllib.parse.unquote(part or '') for part in (url.username, url.password))) for url in urls if url.password]
    if logins:
        lines = ''.join(f'machine {host} login {user} password {password}\n' for host, user, password in logins)
        env['NETRC'] = str(TOOLS / 'netrc')
        Path(env['NETRC']).write_text(lines + (netrc.read_text() if os.access(netrc, os.R_OK) else ''))
    return {**env, 'VIRTUAL_ENV': str(VENV), 'UV_PROJECT_ENVIRONMENT': str(VENV), 'POETRY_KEYRING_ENABLED': 'false'}


def has_mirror() -> bool:
    """Whether the node has an index of its own in the place of PyPI."""
    env = base.uv_environment()
    in_settings = DEFAULT_INDEX_SETTING.search(Path(env['UV_CONFIG_FILE']).read_text(encoding='utf-8'))
    return bool(env.get('UV_DEFAULT_INDEX') or env.get('UV_INDEX_URL') or in_settings or base.is_on('no-index'))


def install_from_mirror(lock: str, needs_pypi: Callable[[str], bool], export: Callable[[], str]) -> None:
    """
    Both tools would fetch from PyPI what is locked there, which a node with a mirror may be unable to reach. They keep what is installed, so these
    packages are first taken from the mirror, in the locked versions and with the locked hashes. It is asked for no other name.
    """
    entries = Path(lock).read_text(encoding='utf-8').split('[[package]]\n')[1:]
    sources = [(canonical(entry.split('"')[1]), needs_pypi(entry)) for entry in entries]
    names = {name for name, is_public in sources if is_public} - {name for name, is_public in sources if not is_public}
    if not names or not has_mirror():
        return
    # Poetry names an editable package only by its URL.
    exported = export().replace('\\\n', '').splitlines()
    lines = [line for line in exported if line.startswith(('-e file:', '-e git+')) or canonical(re.split(r'[ =\[]', line)[0]) in names]
    if not lines:
        return
    requirements, packages = TOOLS / 'mirrored.txt', TOOLS / 'mirrored'
    requirements.write_text('\n'.join(lines), encoding='utf-8')
    base.install(str(packages), '--no-deps', '-r', str(requirements))
    if (packages / 'bin').is_dir():
        move_into(packages / 'bin', VENV / 'bin')
    move_into(packages, site_packages())


def canonical(name: str) -> str:
    return re.sub(r'[-_.]+', '-', name).lower()


def site_packages() -> Path:
    return next(VENV.glob('lib/*/site-packages'))


def move_into(source: Path, target: Path) -> None:
    """Merges a directory into another, and removes it."""
    target.mkdir(parents=True, exist_ok=True)
    for each in list(source.iterdir()):
        if each.is_dir() and (target / each.name).is_dir():
            move_into(each, target / each.name)
        else:
            each.replace(target / each.name)
    source.rmdir()


def sync(target: str, install: Callable[[], None]) -> None:
    """Lets a tool install into a new virtual environment, and moves all that it has added to the target."""
    run([sys.executable, '-m', 'venv', '--without-pip', str(VENV)])
    own = [each for each in [*VENV.iterdir(), *(VENV / 'bin').iterdir()] if each.is_symlink() or each.is_file()]
    install()
    for each in own:
        each.unlink()
    move_into(site_packages(), Path(target))
    for name in ('bin', 'etc', 'include', 'share'):
        if (VENV / name).is_dir() and any(each.is_file() for each in (VENV / name).rglob('*')):
            move_into(VENV / name, Path(target, name))
    for script in Path(target).glob('bin/*'):
        base.make_portable(str(script))


def uv_settings() -> str:
    """The project's own settings, as text, because a Python before 3.11 has no parser for TOML."""
    text = ''.join(file.read_text(encoding='utf-8') for file in map(Path, ('uv.toml', 'pyproject.toml')) if file.exists())
    return re.sub(r'^\[+tool\.(?!uv\b).*\n(?:(?!\[).*\n?)*', '', text, flags=re.M)


def required_uv(env: dict[str, str]) -> str:
    """uv refuses a project that has another `required-version`, so that one is downloaded."""
    uv = find_uv()
    required = re.search(r'^required-version *= *["\']([^"\']+)', uv_settings(), re.M)
    if not required or subprocess.run([uv, 'cache', 'dir'], env=env, capture_output=True).returncode == 0:
        return uv
    base.install(str(TOOLS / 'required'), '--quiet', f'uv{"==" * required[1][0].isdigit()}{required[1]}')
    return str(TOOLS / 'required/bin/uv')


def sync_with_uv(selection: list[str]) -> None:
    env = tool_environment()
    if DEFAULT_INDEX_SETTING.search(uv_settings()):  # The node's variables would take precedence.
        env = {name: value for name, value in env.items() if name not in ('UV_DEFAULT_INDEX', 'UV_INDEX_URL')}
    uv = required_uv(env)
    python = ['--python', VENV_PYTHON]
    if not os.path.exists('uv.lock'):
        run([uv, 'lock', *python], env)
    else:
        # A new resolution could ask another index than the author's, so an outdated lock file is only reported.
        plain = {name: value for name, value in env.items() if not re.match(r'UV_\w*(?:INDEX|FIND_LINKS)', name)}
        if subprocess.run([uv, 'lock', '--locked', '--offline', *python], env=plain, capture_output=True).returncode != 0:
            print('feitian: uv.lock is installed as it is, but may not match pyproject.toml; "uv lock" updates it', flush=True)
    options = ['--frozen', '--no-dev', *python, *(selection or ['--no-install-project'])]
    export = [uv, 'export', *(option.replace('--no-install', '--no-emit') for option in options)]
    install_from_mirror(
        'uv.lock',
        lambda entry: '\nsource = { registry = "https://pypi.org/simple' in entry,
        lambda: run(export, env, capture=True),
    )
    run([uv, 'sync', *options, '--inexact'], env)


def sync_with_poetry() -> None:
    # A recent Poetry may not run on the project's Python.
    python = os.environ.get('FEITIAN_NODE_PYTHON', sys.executable) if sys.version_info < (3, 10) else sys.executable
    tools, env = str(TOOLS / 'poetry'), tool_environment()
    plugins = ['poetry-plugin-export'] if has_mirror() else []
    run([python, str(base.__file__), 'install', tools, '--quiet', 'poetry', *plugins])
    poetry = [python, '-S', '-c', RUN_POETRY, tools, '--no-interaction']
    if not os.path.exists('poetry.lock'):
        run([*poetry, 'lock'], env)
    # Local and Git packages count too, because Poetry would fetch their build backends from PyPI.
    install_from_mirror('poetry.lock', lambda entry: '\ntype = "legacy"' not in entry, lambda: run([*poetry, 'export'], env, capture=True))
    run([*poetry, 'install', '--only', 'main', '--no-root'], env)


def install_project(target: str) -> None:
    base.install(target, '--no-deps', '-e', '.')


def detach_editables(target: str, *kept: str) -> None:
    """
    The packages at the paths `kept` stay editable: their files go to editables.json, from which each container gets its own copy. The project itself
    is otherwise dropped, and any other editable package is replaced by a copy.
    """
    project = Path.cwd()
    files: dict[str, str] = {}
    for origin_file in list(Path(target).glob('*.dist-info/direct_url.json')):
        origin = json.loads(origin_file.read_text(encoding='utf-8'))
        if not origin.get('dir_info', {}).get('editable'):
            continue
        source = Path(urllib.parse.unquote(urllib.parse.urlsplit(origin['url']).path)).resolve()
        removed = uninstall(origin_file.parent)
        if source in [(project / path).resolve() for path in kept]:
            for path, text in removed.items():
                files[path] = text.replace(project.as_uri(), f'file://{PROJECT_MARK}').replace(str(project), PROJECT_MARK)
        elif source != project:
            base.install(target, '--no-deps', str(source))
    Path(target, 'editables.json').write_text(json.dumps(files), encoding='utf-8')


def uninstall(metadata: Path) -> dict[str, str]:
    """Removes a package, and returns its texts by path. Empty files are copies of placeholders, and are left out."""
    target, texts = metadata.parent, {}
    for row in filter(None, csv.reader((metadata / 'RECORD').read_text(encoding='utf-8').splitlines())):
        recorded = Path(row[0])
        if recorded.is_absolute():  # as Poetry writes them
            recorded = Path(re.sub(r'.*/site-packages/', '', row[0]))
        if recorded.is_absolute() or '..' in recorded.parts:
            recorded = Path(recorded.parent.name, recorded.name)
        file = target / recorded
        if file.is_file():
            if file.stat().st_size > 0 and file.suffix != '.pyc':
                texts[recorded.as_posix()] = file.read_text(encoding='utf-8', errors='replace')
            file.unlink()
    shutil.rmtree(metadata)
    return texts


def fetch_python(target: str, *requests: str) -> None:
    """The builds that uv downloads work in any directory."""
    home = TOOLS / 'pythons'
    env = {**base.uv_environment(), 'UV_PYTHON_INSTALL_DIR': str(home), 'UV_PYTHON_INSTALL_BIN': '0'}
    env['UV_PYTHON_DOWNLOADS'] = os.environ.get('UV_PYTHON_DOWNLOADS', 'manual')
    if not any(subprocess.call([find_uv(), 'python', 'install', request], env=env) == 0 for request in requests):
        sys.exit(1)
    move_into(next(each for each in home.glob('[a-z]*-*') if not each.is_symlink()), Path(target))
    # The cache is read-only, so Python could not add the bytecode of its standard library later.
    run([f'{target}/bin/python3', str(base.__file__), 'compile', f'{target}/lib'])


if __name__ == '__main__':
    os.makedirs(base.TOOLS, mode=0o700, exist_ok=True)
    commands: dict[str, Callable[..., None]] = {
        'uv': lambda target, *member: sync(target, lambda: sync_with_uv(list(member))),
        'poetry': lambda target: sync(target, sync_with_poetry),
        'project': install_project,
        'editables': detach_editables,
        'python': fetch_python,
    }
    commands[sys.argv[1]](*sys.argv[2:])
