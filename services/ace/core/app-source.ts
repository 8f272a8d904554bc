import { PROCFILE_NAME } from './procfile.ts';

/** The parts of an app's directory from which `detectApp` finds its runtime, build steps and start command. */
export interface AppSource {
  /** All files that are uploaded, relative to the directory. */
  paths: readonly string[];
  /** Contents of the files that detection needs, by path. See `isNeededForDetection`. */
  texts: Readonly<Record<string, string>>;
}

const ROOT_FILES = [
  'package.json',
  'Dockerfile',
  'requirements.txt',
  'pyproject.toml',
  'Pipfile',
  'manage.py',
  // Files that pin tool versions:
  'pnpm-lock.yaml',
  'yarn.lock',
  '.nvmrc',
  '.node-version',
  '.python-version',
  '.tool-versions',
  'runtime.txt',
];
/** Modules that typically create the Python application object, the most common first. */
export const PYTHON_ENTRIES = ['app', 'main', 'wsgi', 'asgi', 'application', 'server', 'api', 'index', 'run', '__init__'];
const PYTHON_ENTRY = new RegExp(`^(?:\\w+/){0,2}(?:${PYTHON_ENTRIES.join('|')})\\.py$`);

export function isNeededForDetection(path: string): boolean {
  return ROOT_FILES.includes(path) || PROCFILE_NAME.test(path) || PYTHON_ENTRY.test(path);
}
