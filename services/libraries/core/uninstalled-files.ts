/** Finds the files that list libraries which no node installs. They only cause warnings, because a job may need none of those libraries. */
import type { Language } from '../contract.ts';

const CONDA_FILES = ['environment.yml', 'environment.yaml', 'conda-lock.yml', 'pixi.toml', 'pixi.lock'];
const BUN_LOCK_FILES = ['bun.lock', 'bun.lockb'];
/** These decide what Python gets. pyproject.toml alone does not: pixi keeps its own packages there too. */
const PYTHON_FILES = ['requirements.txt', 'uv.lock', 'poetry.lock'];

const REASONS: Record<Language, string> = {
  python: `jobs don't use conda. List them in requirements.txt, or give the tasks an "image"`,
  node: 'Bun also needs the package.json. Put it beside the lock file',
};

/** Whether the top of a project has this file. */
type HasFile = (name: string) => boolean;

export function uninstalledFiles(language: Language, has: HasFile): string[] {
  if (language === 'python') return CONDA_FILES.filter(has);
  return has('package.json') ? [] : BUN_LOCK_FILES.filter(has);
}

export const hasPythonList = (has: HasFile): boolean => PYTHON_FILES.some(has);

export const describeUninstalled = (language: Language, paths: readonly string[]): string =>
  `the packages in ${paths.join(' and ')} are not installed, because ${REASONS[language]}`;
