"""Installs Python packages on a node that may have nothing but python3.

    install TARGET ARGUMENT...   installs into a plain directory; the arguments are those of `pip install`
    dependencies [ITSELF]        prints the dependencies in pyproject.toml, or else the requirement ITSELF
    compile TARGET               adds the bytecode of the modules in $FEITIAN_SOURCES, or else in TARGET

It prefers uv, and downloads it if the node has none. That takes pip, which is downloaded first if the node has none either. uv does not read
pip's settings, so they are translated for it. Downloaded tools stay in $TMPDIR for the next step. With FEITIAN_RETRY_WITH_PIP set,
pip repeats an install that uv has refused."""

import configparser
import contextlib
import functools
import glob
import hashlib
import html
import importlib.util
import os
import py_compile
import re
import shutil
import ssl
import subprocess
import sys
import tempfile
import urllib.parse
import urllib.request

TOOLS = os.path.join(tempfile.gettempdir(), f'installers-{os.getuid()}')
DEFAULT_INDEX = 'https://pypi.org/simple'
# A site that requires virtual environments, or installs for the user, means other installs than this one.
PIP_ENV = {**os.environ, 'PIP_REQUIRE_VIRTUALENV': '0', 'PIP_USER': '0', 'PIP_NO_INPUT': '1'}
# Options of requirements files that uv ignores.
PIP_ONLY = re.compile(r'(?:^|\s)--(?:trusted-host|pre|prefer-binary|require-hashes|use-feature|config-settings|global-option)\b', re.M)


def fail(reason):
    sys.exit(f'ERROR: {reason}')


@functools.lru_cache(None)
def pip_settings():
    """The settings of `pip install`, from its configuration files and variables."""
    home = os.path.expanduser('~')
    files = [
        *(f'{each}/pip/pip.conf' for each in os.environ.get('XDG_CONFIG_DIRS', '/etc/xdg').split(':')),
        '/etc/pip.conf',
        '/Library/Application Support/pip/pip.conf',
        f'{home}/.pip/pip.conf',
        f'{os.environ.get("XDG_CONFIG_HOME", home + "/.config")}/pip/pip.conf',
        f'{home}/Library/Application Support/pip/pip.conf',
        f'{sys.prefix}/pip.conf',
        os.environ.get('PIP_CONFIG_FILE', ''),
    ]
    parser = configparser.RawConfigParser()
    for file in filter(os.path.isfile, [] if files[-1] == os.devnull else files):
        if not parser.read(file):
            fail(f'{file} of this node cannot be read by the user that installs')
    pairs = [pair for section in ('global', 'install') if parser.has_section(section) for pair in parser.items(section)]
    pairs += [(name[4:], value) for name, value in os.environ.items() if name.startswith('PIP_')]
    return {name.lower().replace('_', '-'): value for name, value in pairs if value}


def words(setting):
    return pip_settings().get(setting, '').split()


def is_on(setting):
    return pip_settings().get(setting, '').lower() in ('1', 'true', 'yes', 'on')


def find_links():
    return [each for each in words('find-links') if '://' in each or os.path.exists(each)]


def download(url, index):
    """Reads a URL with pip's settings. Only the host of `index` gets the credentials in that URL."""
    settings = pip_settings()
    parts, own = urllib.parse.urlsplit(url), urllib.parse.urlsplit(index)
    host = parts.netloc.rpartition('@')[2]
    context = ssl.create_default_context(cafile=settings.get('cert'))
    if 'client-cert' in settings:
        context.load_cert_chain(settings['client-cert'])
    if {host, parts.hostname} & set(words('trusted-host')):
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    passwords = urllib.request.HTTPPasswordMgrWithPriorAuth()
    if own.username and own.hostname == parts.hostname:
        credentials = [urllib.parse.unquote(each or '') for each in (own.username, own.password)]
        passwords.add_password(None, f'{own.scheme}://{host}', *credentials, is_authenticated=True)
    opener = urllib.request.build_opener(
        urllib.request.HTTPSHandler(context=context),
        urllib.request.HTTPBasicAuthHandler(passwords),
        urllib.request.ProxyHandler(dict.fromkeys(('http', 'https'), settings['proxy']) if 'proxy' in settings else None),
    )
    with opener.open(parts._replace(netloc=host, fragment='').geturl(), timeout=60) as response:
        return response.geturl(), response.read()


def download_pip(index):
    """Saves the newest wheel of pip in the index that supports this Python."""
    base, page = download(f'{index.rstrip("/")}/pip/', index)
    wheels = []
    for attributes in re.findall(r'<a\s((?:"[^"]*"|[^>])*)>', page.decode()):
        link = re.search(r'href="([^"]*?pip-([\d.]+)-py3-none-any\.whl[^"]*)"', attributes)
        needs = re.search(r'requires-python=">= *3\.(\d+)', html.unescape(attributes))
        if link and 'data-yanked' not in attributes and (not needs or int(needs[1]) <= sys.version_info[1]):
            wheels.append(([int(part) for part in link[2].split('.')], urllib.parse.urljoin(base, html.unescape(link[1]))))
    if not wheels:
        raise OSError('the index has no wheel of pip')
    url = max(wheels)[1]
    content = download(url, index)[1]
    if '#sha256=' in url and not url.endswith(hashlib.sha256(content).hexdigest()):
        raise OSError('the wheel of pip has a wrong checksum')
    with open(f'{TOOLS}/pip.whl', 'wb') as file:
        file.write(content)


@functools.lru_cache(None)
def pip_wheel():
    """A wheel from which pip can run, or None if pip is installed."""
    if importlib.util.find_spec('pip'):
        return None
    bundled = importlib.util.find_spec('ensurepip')
    directories = [*find_links(), *([f'{os.path.dirname(bundled.origin)}/_bundled'] if bundled and bundled.origin else [])]
    found = glob.glob(f'{TOOLS}/pip.whl') + [wheel for each in directories for wheel in glob.glob(f'{each}/pip-*.whl')]
    if found:
        return found[0]
    problem = 'pip is set to use no index'
    for index in [] if is_on('no-index') else [pip_settings().get('index-url', DEFAULT_INDEX), *words('extra-index-url')]:
        try:
            download_pip(index)
            return f'{TOOLS}/pip.whl'
        except OSError as error:
            problem = error
    fail(f'this node has neither uv nor pip, and pip could not be downloaded: {problem}')


def pip_install(target):
    pip = [f'{pip_wheel()}/pip'] if pip_wheel() else ['-m', 'pip']
    return [sys.executable, *pip, 'install', '--no-compile', '--no-warn-script-location', '--no-warn-conflicts', '--target', target]


def succeeds(command):
    return subprocess.run(command, env=PIP_ENV, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode == 0


def find_uv():
    own = shutil.which('uv')
    # A version manager has a `uv` on the PATH even if the chosen Python has none.
    if own and succeeds([own, '--version']):
        return own
    if not os.path.exists(f'{TOOLS}/uv'):
        os.mkdir(f'{TOOLS}/uv')
        succeeds([*pip_install(f'{TOOLS}/uv'), '--only-binary', ':all:', '--retries', '1', '--timeout', '15', 'uv'])
    return shutil.which('uv', path=f'{TOOLS}/uv/bin')


def uv_environment(has_own_index=False):
    """pip's settings as variables of uv. As with pip, the index of a requirements file replaces that of the node."""
    settings = pip_settings()
    translated = {
        'UV_INDEX_URL': settings.get('index-url'),
        'UV_EXTRA_INDEX_URL': ' '.join(words('extra-index-url')),
        'UV_FIND_LINKS': ','.join(find_links()),
        'UV_INSECURE_HOST': ' '.join(words('trusted-host')),
        'UV_CONSTRAINT': ' '.join(words('constraint')),
        'UV_HTTP_TIMEOUT': settings.get('timeout', settings.get('default-timeout', '')).partition('.')[0],
        'UV_HTTP_RETRIES': settings.get('retries'),
        'SSL_CLIENT_CERT': settings.get('client-cert'),
        'HTTP_PROXY': settings.get('proxy'),
        'HTTPS_PROXY': settings.get('proxy'),
        # pip, too, trusts the system's certificates and takes the best version of all indexes.
        'UV_NATIVE_TLS': '1',
        'UV_SYSTEM_CERTS': '1',
        'UV_INDEX_STRATEGY': 'unsafe-best-match',
        'UV_CACHE_DIR': f'{TOOLS}/cache',
        'UV_PYTHON_DOWNLOADS': 'never',
        'UV_LINK_MODE': 'copy',
        'UV_NO_WRAP': '1',
    }
    env = {**{name: value for name, value in translated.items() if value}, **os.environ}
    if 'cert' in settings:
        env['SSL_CERT_FILE'] = settings['cert']
    # Without a named file, uv would take the settings of any project above the working directory.
    files = filter(os.path.isfile, [os.path.expanduser('~/.config/uv/uv.toml'), '/etc/uv/uv.toml'])
    env.setdefault('UV_CONFIG_FILE', next(files, os.devnull))
    return {name: value for name, value in env.items() if not (has_own_index and name in ('UV_INDEX_URL', 'UV_DEFAULT_INDEX'))}


def requirements_text(file, depth=0):
    """The text of a requirements file and of those that it includes."""
    if depth > 10 or not os.path.isfile(file):
        return ''
    with open(file, 'rb') as opened:
        text = opened.read().replace(b'\0', b'').decode('ascii', 'ignore')
    included = re.findall(r'^\s*(?:-[rc]|--requirement|--constraint)[ =]*(\S+)', text, re.M)
    return '\n'.join([text, *(requirements_text(os.path.join(os.path.dirname(file), each), depth + 1) for each in included)])


def install(target, *arguments):
    text = '\n'.join(requirements_text(file) for option, file in zip(arguments, arguments[1:]) if option == '-r')
    uv = None if PIP_ONLY.search(text) else find_uv()
    if uv:
        options = ['--no-index'] if is_on('no-index') else []
        options += [f'--{name}={each}' for name in ('only-binary', 'no-binary') for each in words(name)]
        env = uv_environment(has_own_index=bool(re.search(r'^\s*(?:-i|--index-url)', text, re.M)))
        code = subprocess.call([uv, 'pip', 'install', '--python', sys.executable, '--target', target, *options, *arguments], env=env)
    if not uv or (code != 0 and 'FEITIAN_RETRY_WITH_PIP' in os.environ):
        code = subprocess.call([*pip_install(target), *arguments], env=PIP_ENV)
    if code != 0:
        sys.exit(code)
    os.makedirs(target, exist_ok=True)
    for script in glob.glob(f'{glob.escape(target)}/bin/*'):
        make_portable(script)


def make_portable(script):
    """Installers write the path of this node's Python into scripts: as a shebang, or as a shell command if the path is long."""
    if not os.path.isfile(script):
        return
    with open(script, 'rb') as file:
        content = file.read()
    shebang = re.match(rb"#!(?:.*python.*|/bin/sh\n'''exec' .*\n' ''')\n", content)
    if shebang:
        with open(script, 'wb') as file:
            file.write(b'#!/usr/bin/env python3\n' + content[shebang.end() :])


def print_dependencies(itself='.'):
    """pip can install these only together with the project itself, which fails for projects that are not libraries."""
    try:
        import tomllib
    except ModuleNotFoundError:  # before Python 3.11
        if succeeds([*pip_install(f'{TOOLS}/tomli'), '--retries', '1', '--timeout', '15', 'tomli']):
            sys.path.append(f'{TOOLS}/tomli')
            import tomli as tomllib
        else:  # A private index may lack it. Then pip's internal copy is the only one.
            sys.path.extend(filter(None, [pip_wheel()]))
            from pip._vendor import tomli as tomllib
    try:
        with open('pyproject.toml', encoding='utf-8') as file:
            project = tomllib.loads(file.read())
    except ValueError as error:
        fail(f'pyproject.toml is not TOML: {error}')
    # Projects of other tools use their own format. Installing `.` lets their build backend read it.
    print('\n'.join(project.get('project', {}).get('dependencies', [itself])))


def compile_modules(target):
    """The bytecode does not depend on file times, which an archive may change. Files that don't compile, such as templates, are skipped."""
    mode = py_compile.PycInvalidationMode.UNCHECKED_HASH
    sources = os.environ.get('FEITIAN_SOURCES', target)
    if sources != target:  # Tasks are running already.
        os.nice(10)
    for directory, below, names in os.walk(sources):
        below[:] = [name for name in below if name not in ('test', 'tests')]
        for source in (os.path.join(directory, name) for name in names if name.endswith('.py')):
            compiled = importlib.util.cache_from_source(os.path.join(target, os.path.relpath(source, sources)))
            with contextlib.suppress(py_compile.PyCompileError, FileNotFoundError):
                py_compile.compile(source, compiled, doraise=True, invalidation_mode=mode)


if __name__ == '__main__':
    os.makedirs(TOOLS, mode=0o700, exist_ok=True)
    commands = {'install': install, 'dependencies': print_dependencies, 'compile': compile_modules}
    commands[sys.argv[1]](*sys.argv[2:])
