/** Tells whether the source of a program imports a package that would have to be installed. It reads import statements, and needs no parser. */
import { isBuiltin } from 'node:module';

/** From `sys.stdlib_module_names` of Python 3.11 to 3.14. Names that begin with "_" are left out. */
const PYTHON_STANDARD_MODULES = new Set(
  `abc aifc annotationlib antigravity argparse array ast asynchat asyncio asyncore atexit audioop base64 bdb binascii bisect builtins bz2
  cProfile calendar cgi cgitb chunk cmath cmd code codecs codeop collections colorsys compileall compression concurrent configparser
  contextlib contextvars copy copyreg crypt csv ctypes curses dataclasses datetime dbm decimal difflib dis distutils doctest email
  encodings ensurepip enum errno faulthandler fcntl filecmp fileinput fnmatch fractions ftplib functools gc genericpath getopt getpass
  gettext glob graphlib grp gzip hashlib heapq hmac html http idlelib imaplib imghdr imp importlib inspect io ipaddress itertools json
  keyword lib2to3 linecache locale logging lzma mailbox mailcap marshal math mimetypes mmap modulefinder msilib msvcrt multiprocessing
  netrc nis nntplib nt ntpath nturl2path numbers opcode operator optparse os ossaudiodev pathlib pdb pickle pickletools pipes pkgutil
  platform plistlib poplib posix posixpath pprint profile pstats pty pwd py_compile pyclbr pydoc pydoc_data pyexpat queue quopri random re
  readline reprlib resource rlcompleter runpy sched secrets select selectors shelve shlex shutil signal site smtpd smtplib sndhdr socket
  socketserver spwd sqlite3 sre_compile sre_constants sre_parse ssl stat statistics string stringprep struct subprocess sunau symtable sys
  sysconfig syslog tabnanny tarfile telnetlib tempfile termios textwrap this threading time timeit tkinter token tokenize tomllib trace
  traceback tracemalloc tty turtle turtledemo types typing unicodedata unittest urllib uu uuid venv warnings wave weakref webbrowser
  winreg winsound wsgiref xdrlib xml xmlrpc zipapp zipfile zipimport zlib zoneinfo`.split(/\s+/),
);

const PYTHON_IMPORT = /(?:^|[;:'"])[ \t]*(?:from[ \t]+(\w+)[\w.]*[ \t]+import\b|import[ \t]+([\w., \t]+))|(?:^|\s)-m\s+(\w+)/gm;
const SCRIPT_IMPORT = /(?:\b(?:import|export)\s+(?!type\b)[^;'"]*?\bfrom|\bimport|\b(?:import|require)\s*\()\s*['"]([^'"./][^'"]*)['"]/g;

/** @param text Python source, or a command line. @param ownModules the names of the job's own files and directories */
export function importsPythonPackage(text: string, ownModules: ReadonlySet<string>): boolean {
  const imported = [...text.matchAll(PYTHON_IMPORT)].flatMap(([, from, listed, run]) => (from ?? listed ?? run)!.split(','));
  return imported
    .map((name) => name.trim().split(/[. \t]/)[0]!)
    .some((name) => /^[A-Za-z]/.test(name) && !PYTHON_STANDARD_MODULES.has(name) && !ownModules.has(name));
}

/** Feitian itself does not count, since programs import only its types. */
export const importsNpmPackage = (source: string): boolean =>
  [...source.matchAll(SCRIPT_IMPORT)].some(([, name]) => !isBuiltin(name!) && !/^feitian(\/|$)/.test(name!));
