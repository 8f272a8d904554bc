/** Plans the install of a job's Python libraries: those of its document, of its requirement files, and pyarrow for functions. */
import { shellWords } from '../../base/shell-words.ts';
import { LibraryError, type LibraryRequest } from '../contract.ts';
import { filesAt, JOB_OPTIONS, localPath, textsOf } from './local-paths.ts';
import type { InstallPlan, ProjectReader } from './project.ts';
import { installCommand, installer, POETRY_DEPENDENCIES, PYTHON_LOCK_FILES, requirementsOf, unusedLockFiles } from './python-packages.ts';
import { readRequirements } from './requirements-file.ts';

interface PythonFiles {
  texts: Record<string, string>;
  packages: string[];
  constraints: string[];
}

const NO_FILES: PythonFiles = { texts: {}, packages: [], constraints: [] };
const TARGET = `${JOB_OPTIONS.directory}/python`;

/** Undefined if there is nothing to install. */
export function planPython(project: ProjectReader, request: LibraryRequest): InstallPlan | undefined {
  const { texts, packages, constraints } = (request.files && findFiles(project)) || NO_FILES;
  const source = requirementsOf({ paths: Object.keys(texts), texts }, JOB_OPTIONS);
  const listed = shellWords([...new Set(request.requirements?.map((each) => each.trim()))].sort());
  const wanted = [source?.install, listed].filter(Boolean).join(' ');
  const build = [...(source?.write ?? []), ...(wanted ? [installCommand(wanted, JOB_OPTIONS)] : [])];
  if (request.needsArrow) {
    // This is a step of its own, because pip accepts no extra package beside requirements with hashes.
    const pins = constraints.filter((line) => /^pyarrow(?![\w.-])/i.test(line)).map((line) => line.replace(/ --.*/, ''));
    build.push(`${installer(JOB_OPTIONS)} add-arrow ${shellWords([TARGET, ...pins])}`);
  }
  if (build.length === 0) return undefined;
  const locks = PYTHON_LOCK_FILES.filter((path) => project.kindOf(path));
  return {
    language: 'python',
    files: [...new Set([...Object.keys(texts), ...packages])].sort(),
    texts,
    build: [...build, `${installer(JOB_OPTIONS)} compile ${TARGET}`],
    notes: source ? unusedLockFiles(locks, source.file) : [],
  };
}

function findFiles(project: ProjectReader): PythonFiles | undefined {
  if (project.kindOf('requirements.txt') === 'file') {
    const found = readRequirements(project, 'requirements.txt');
    if (found.hasRequirements) return found;
  }
  return project.kindOf('pyproject.toml') === 'file' ? findProjectFiles(project) : undefined;
}

/** Matches the paths of local packages in uv.lock, in poetry.lock, and in Poetry's part of pyproject.toml. */
const LOCAL_SOURCE = /(?:\{ *(?:path|directory|editable)|^type = "(?:file|directory)"\nurl) *= *"([^"]+)"/gm;

function findProjectFiles(project: ProjectReader): PythonFiles | undefined {
  const text = project.read('pyproject.toml');
  const section = /^\[project\][\s\S]*?(?=^\[[\w.-]+\]|(?![\s\S]))/m.exec(text)?.[0] ?? '';
  const isDynamic = /^\s*dynamic *= *\[[^\]]*["']dependencies["']/m.test(section);
  // Many projects have the file only for the settings of their tools.
  if (!/^\s*dependencies *= *\[(?!\s*\])/m.test(section) && !isDynamic && !POETRY_DEPENDENCIES.test(text)) return undefined;

  const lock = ['uv.lock', 'poetry.lock'].find((path) => project.kindOf(path) === 'file');
  if (lock === undefined) assertNeedsNoLock(project, text);
  const texts = textsOf(project, ['pyproject.toml', ...(lock ? [lock] : [])]);
  const namedIn = lock ?? 'pyproject.toml';
  const paths = [...texts[namedIn]!.replaceAll('\r\n', '\n').matchAll(LOCAL_SOURCE)].map(([, path]) => localPath(path!, '.', namedIn));
  // Only a build of the project itself reveals dynamic dependencies.
  const needed = isDynamic && lock === undefined ? ['.'] : paths.filter((path) => path !== '.');
  return { texts, packages: needed.flatMap((path) => filesAt(project, path)), constraints: [] };
}

/** Refuses projects that would get other packages than their author has. */
function assertNeedsNoLock(project: ProjectReader, text: string): void {
  const unsupported = ['pdm.lock', 'pylock.toml'].find((path) => project.kindOf(path));
  if (unsupported) throw new LibraryError('InstallFailed', `${unsupported} can't be installed; export it as requirements.txt`);
  if (/^\[+tool\.uv\.(?:sources|index)\b/m.test(text))
    throw new LibraryError('InstallFailed', 'pyproject.toml has sources or indexes of uv, but there is no uv.lock; run "uv lock"');
}
