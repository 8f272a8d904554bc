/**
 * The commands that install a Python project's packages. They all go into a plain directory: a virtual environment has absolute paths and works only
 * where it was created. uv and Poetry install from their own lock files, and Pipenv first exports its file as requirements.
 */
import type { InstallSteps, ProjectSource } from './project.ts';

export interface PythonOptions {
  /** This directory has both installers, and the packages are installed in `python` below it. */
  directory: string;
}

export const PYTHON_INSTALLER = 'install-python.py';
export const PROJECT_INSTALLER = 'install-project.py';
/** Where that installer keeps its tools, beside itself. */
export const PROJECT_TOOLS = 'install-tools';
export const EXPORTED = '"$TMPDIR/requirements.txt"';
const RUN_TOOL = 'PYTHONPATH="$TMPDIR/tools" python3 -m';

/** Conventional locations of the production requirements, in order of precedence. */
const REQUIREMENTS = ['requirements.txt', 'requirements/production.txt', 'requirements/prod.txt', 'requirements/base.txt'];
/** Files of other tools, which pip can't read. */
const UNSUPPORTED_FILES = /^(?:environment\.ya?ml|conda-lock\.yml|pixi\.(?:toml|lock)|pylock\.toml|setup\.cfg)$/;
export const PYTHON_LOCK_FILES = ['poetry.lock', 'uv.lock', 'Pipfile.lock', 'pdm.lock'];
const POETRY_DEPENDENCIES = /^\[tool\.poetry\.dependencies\]/m;

/** The steps of an app's build. */
export function pythonPackages(source: ProjectSource, options: PythonOptions): InstallSteps {
  const requirements = requirementsOf(source, options);
  if (!requirements) {
    const unread = source.paths.filter((path) => UNSUPPORTED_FILES.test(path));
    return { build: [], notes: unread.map((path) => `the packages in ${path} are not installed; list them in requirements.txt`) };
  }
  const { file, build, lacksProject } = requirements;
  return {
    build: [...build, ...(lacksProject ? installProject(source, options) : [])],
    notes: unusedLockFiles(source.paths, file),
  };
}

/** `install` has the arguments, as for `pip install`. */
export const installCommand = (install: string, options: PythonOptions): string =>
  `${installer(options)} install ${options.directory}/python ${install}`;

export const installer = ({ directory }: PythonOptions): string => `python3 ${directory}/${PYTHON_INSTALLER}`;

export function unusedLockFiles(paths: readonly string[], used: string): string[] {
  const unused = PYTHON_LOCK_FILES.filter((lock) => lock !== used && paths.includes(lock));
  return unused.length > 0 ? [`the packages are those of ${used}, not of ${unused.join(' and ')}`] : [];
}

interface Requirements {
  /** The file that lists the packages. */
  file: string;
  build: string[];
  /** `build` installs only the dependencies. */
  lacksProject?: true;
}

/** Picks the first supported kind of requirements that the project has. */
function requirementsOf({ paths, texts }: ProjectSource, options: PythonOptions): Requirements | undefined {
  const has = (path: string): boolean => paths.includes(path);
  const { directory } = options;
  const exported = (file: string, write: string[]): Requirements => ({
    file,
    build: [...write, installCommand(`-r ${EXPORTED}`, options)],
    lacksProject: true,
  });
  const step = (command: string): string => `python3 ${directory}/${PROJECT_INSTALLER} ${command} ${directory}/python`;
  const synced = (tool: string): Requirements => ({
    file: `${tool}.lock`,
    build: [step(tool), step('editables'), `rm -rf ${directory}/${PROJECT_TOOLS}`],
    lacksProject: true,
  });
  const listed = REQUIREMENTS.find(has);
  if (listed) return { file: listed, build: [installCommand(`-r ${listed}`, options)] };

  if (has('uv.lock')) return synced('uv');
  if (has('poetry.lock') || POETRY_DEPENDENCIES.test(texts['pyproject.toml'] ?? '')) return synced('poetry');
  if (has('Pipfile')) {
    const lock = has('Pipfile.lock') ? [] : [`${RUN_TOOL} pipenv lock`];
    // Pipenv goes into a temporary directory, so that it is not packaged with the libraries.
    const addPipenv = `${installer(options)} install "$TMPDIR/tools" --quiet pipenv`;
    return exported('Pipfile.lock', [addPipenv, ...lock, `${RUN_TOOL} pipenv requirements --hash > ${EXPORTED}`]);
  }
  if (has('pyproject.toml')) return exported('pyproject.toml', [`${installer(options)} dependencies > ${EXPORTED}`]);
  return has('setup.py') ? { file: 'setup.py', build: [installCommand('.', options)] } : undefined;
}

/**
 * Installs the project itself if the app needs that: for modules below `src`, or for scripts that the project defines. Other projects are imported in
 * place, and many can't be installed. A failure is tolerated, because a project may only look like a package.
 */
function installProject({ paths, texts }: ProjectSource, options: PythonOptions): string[] {
  const project = texts['pyproject.toml'] ?? '';
  const isPackage = !/^(?:package-mode|package) *= *false/m.test(project) && /^\[build-system\]/m.test(project);
  const isNeeded = paths.some((path) => /^src\/\w+\/__init__\.py$/.test(path)) || /^\[(?:project|tool\.poetry)\.scripts\]/m.test(project);
  const install = `${installer(options)} install ${options.directory}/project --no-deps .`;
  return isPackage && isNeeded ? [`${install} || echo 'feitian: the project itself is not installed, because that failed'`] : [];
}
