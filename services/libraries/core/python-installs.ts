/** The installs of which a task's Python is made. They are cached apart, so that tasks share what they have in common. */
import { shellWords } from '../../base/shell-words.ts';
import type { LocalPackage } from './local-package.ts';
import { JOB_OPTIONS } from './local-paths.ts';
import type { Install } from './project.ts';
import type { Dependencies } from './python-dependencies.ts';
import { EXPORTED, installCommand, installer, PROJECT_INSTALLER } from './python-packages.ts';
import { downloadRequests, type WantedPython } from './python-version.ts';

const TARGET = `${JOB_OPTIONS.directory}/python`;
const COMPILE = `${installer(JOB_OPTIONS)} compile ${TARGET}`;
const NO_FILES = { language: 'python', files: [], texts: {}, notes: [] } satisfies Partial<Install>;

const step = (command: string, words: readonly string[] = []): string =>
  `python3 ${JOB_OPTIONS.directory}/${PROJECT_INSTALLER} ${shellWords([command, TARGET, ...words])}`;

/** The packages of the project's files, and those that the document lists. */
export function dependenciesInstall(found: Dependencies | undefined, listed: readonly string[], notes: string[]): Install {
  const { tool, texts = {}, packages = [] } = found ?? {};
  const editables = packages.filter(({ skeleton }) => skeleton);
  const isSynced = tool === 'uv' || tool === 'poetry';
  const file = tool === 'requirements' ? ['-r requirements.txt'] : tool === 'pyproject' ? [`-r ${EXPORTED}`] : [];
  const wanted = [...file, shellWords(listed)].filter(Boolean).join(' ');
  // The project itself is an install of its own, so that a change of its layout doesn't repeat this one.
  const kept = editables.filter(({ path }) => path !== '.');
  return {
    language: 'python',
    files: [...new Set([...Object.keys(texts), ...packages.flatMap(({ files }) => files)])].sort(),
    texts,
    placeholders: editables.flatMap(({ skeleton }) => skeleton!.placeholders),
    layout: kept.flatMap(({ skeleton }) => skeleton!.layout),
    build: [
      ...(isSynced ? [step(tool, found?.memberOptions)] : []),
      ...(tool === 'pyproject' ? [`${installer(JOB_OPTIONS)} dependencies${editables.length > 0 ? " '-e .'" : ''} > ${EXPORTED}`] : []),
      ...(wanted ? [installCommand(wanted, JOB_OPTIONS)] : []),
      ...(isSynced || editables.length > 0
        ? [
            step(
              'editables',
              kept.map(({ path }) => path),
            ),
          ]
        : []),
    ],
    compile: COMPILE,
    notes,
  };
}

export function projectInstall({ files, skeleton }: Required<LocalPackage>): Install {
  const build = [step('project'), step('editables', ['.'])];
  return { ...NO_FILES, files, ...skeleton, build, failure: 'the project could not be built as a package', isOptional: true };
}

/** Undefined if the dependencies have pyarrow. `installed` has the names in their directory. */
export function arrowInstall(pins: readonly string[], installed: readonly string[]): Install | undefined {
  if (installed.includes('pyarrow')) return undefined;
  // Recent versions can't be imported beside NumPy 1, but don't declare that.
  const recent = installed.some((name) => name.startsWith('numpy-1.')) ? 'pyarrow>=14,<22' : 'pyarrow>=14';
  return {
    ...NO_FILES,
    build: [installCommand(shellWords(pins.length > 0 ? ['pyarrow', ...pins] : [recent]), JOB_OPTIONS)],
    compile: COMPILE,
  };
}

/** An interpreter that uv downloads. `own` is the release of the node's Python. */
export function interpreterInstall(wanted: WantedPython, own: string): Install {
  const failure = `the project requires ${wanted.description}, which this node lacks (its python3 is ${own}) and uv could not fetch`;
  return { ...NO_FILES, build: [step('python', downloadRequests(wanted))], failure };
}
