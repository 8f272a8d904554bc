/**
 * The commands that install a Python app's packages. pip installs them all, because only pip can put them into a relocatable directory. For a Poetry,
 * uv or Pipenv project, that tool first exports its lock file as requirements.
 */
import type { AppSource } from './app-source.ts';

export interface PythonPackages {
  build: string[];
  notes: string[];
}

/** Install target. A virtual environment would not do: it has absolute paths and works only where it was created. */
const MODULES = '.ace/python';
/** Python compiles modules on first import. Compiling here would double the number of files. */
const PIP = 'python3 -m pip install --no-compile --no-warn-script-location --target';
const EXPORTED_REQUIREMENTS = '.ace/requirements.txt';

/** Conventional locations of the production requirements, in order of precedence. */
const REQUIREMENTS = ['requirements.txt', 'requirements/production.txt', 'requirements/prod.txt', 'requirements/base.txt'];
/** Files of other tools, which pip can't read. */
const UNSUPPORTED_FILES = /^(?:environment\.ya?ml|conda-lock\.yml|pixi\.toml|pylock\.toml|setup\.cfg)$/;
const LOCK_FILES = ['poetry.lock', 'uv.lock', 'Pipfile.lock', 'pdm.lock'];

export function pythonPackages(source: AppSource): PythonPackages {
  const requirements = requirementsOf(source);
  if (!requirements) {
    const unread = source.paths.filter((path) => UNSUPPORTED_FILES.test(path));
    return { build: [], notes: unread.map((path) => `the packages in ${path} are not installed; list them in requirements.txt`) };
  }
  const { file, write, install } = requirements;
  const unused = LOCK_FILES.filter((lock) => lock !== file && source.paths.includes(lock));
  return {
    build: [...write, `${PIP} ${MODULES} ${install}`, ...(write.length > 0 ? installProject(source) : [])],
    notes: unused.length > 0 ? [`the packages are those of ${file}, not of ${unused.join(' and ')}`] : [],
  };
}

interface Requirements {
  /** The file that lists the packages. */
  file: string;
  /** Commands that convert `file` to a requirements file. */
  write: string[];
  /** Arguments for `pip install`. */
  install: string;
}

/** Picks the first supported kind of requirements that the app has. */
function requirementsOf({ paths, texts }: AppSource): Requirements | undefined {
  const has = (path: string): boolean => paths.includes(path);
  const exported = (file: string, write: string[]): Requirements => ({ file, write, install: `-r ${EXPORTED_REQUIREMENTS}` });
  const listed = REQUIREMENTS.find(has);
  if (listed) return { file: listed, write: [], install: `-r ${listed}` };

  if (has('uv.lock'))
    return exported('uv.lock', [
      addTool('uv'),
      `"$TMPDIR/tools/bin/uv" export --frozen --no-dev --no-emit-project --quiet -o ${EXPORTED_REQUIREMENTS}`,
    ]);
  if (has('poetry.lock') || /^\[tool\.poetry\.dependencies\]/m.test(texts['pyproject.toml'] ?? '')) {
    const lock = has('poetry.lock') ? [] : [`${RUN_TOOL} poetry lock`];
    return exported('poetry.lock', [
      addTool('poetry poetry-plugin-export'),
      ...lock,
      `${RUN_TOOL} poetry export -o ${EXPORTED_REQUIREMENTS}`,
    ]);
  }
  if (has('Pipfile')) {
    const lock = has('Pipfile.lock') ? [] : [`${RUN_TOOL} pipenv lock`];
    return exported('Pipfile.lock', [addTool('pipenv'), ...lock, `${RUN_TOOL} pipenv requirements --hash > ${EXPORTED_REQUIREMENTS}`]);
  }
  if (has('pyproject.toml')) return exported('pyproject.toml', [`python3 .ace/project-requirements.py > ${EXPORTED_REQUIREMENTS}`]);
  return has('setup.py') ? { file: 'setup.py', write: [], install: '.' } : undefined;
}

/** The command that installs build tools in a temporary directory, so that they are not packaged with the app. */
const addTool = (names: string): string => `python3 -m pip install --quiet --target "$TMPDIR/tools" ${names}`;
const RUN_TOOL = 'PYTHONPATH="$TMPDIR/tools" python3 -m';

/**
 * Installs the project itself if the app needs that: for modules below `src`, or for scripts that the project defines. Other projects are imported in
 * place, and many can't be installed. A failure is tolerated, because a project may only look like a package.
 */
function installProject({ paths, texts }: AppSource): string[] {
  const project = texts['pyproject.toml'] ?? '';
  const isPackage = !/^(?:package-mode|package) *= *false/m.test(project) && /^\[build-system\]/m.test(project);
  const isNeeded = paths.some((path) => /^src\/\w+\/__init__\.py$/.test(path)) || /^\[(?:project|tool\.poetry)\.scripts\]/m.test(project);
  const install = `${PIP} .ace/project --no-deps . || echo 'feitian: the project itself is not installed, because that failed'`;
  return isPackage && isNeeded ? [install] : [];
}
