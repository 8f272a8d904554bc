/** For `job submit`: finds the files beside a job document that the nodes need to install its libraries. */
import { statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, tryOr } from '../../../services/base/errors.ts';
import type { FoundEntry } from '../../../services/dayu/package/walk.ts';
import type { Language } from '../../../services/libraries/contract.ts';
import { planInstalls } from '../../../services/libraries/core/plan-installs.ts';
import { openProject } from '../../../services/libraries/project-reader.ts';
import { UsageError } from '../../terminal/action.ts';
import { importsNpmPackage, importsPythonPackage } from './imported-packages.ts';
import { checkMembership, documentMember, uninstalledWarnings } from './library-problems.ts';
import type { Project } from './project/find-project.ts';

export interface LibraryFiles {
  /** Sorted by path. They are sent unchanged, because the nodes decode them. */
  files: FoundEntry[];
  /** The languages that have something to install. */
  languages: Language[];
}

/**
 * The requirement files that the programs of a job need, and the fields that make the nodes install them. Unless the document names its `project`,
 * commands and modules that import no package get no libraries, since their directory may belong to a larger project.
 * @param programs the files that are sent for the document's tasks
 */
export async function findLibraries(
  document: { requirements?: unknown; tasks?: unknown },
  programs: readonly FoundEntry[],
  project: Project,
): Promise<LibraryFiles & { needsInterpreter?: true; fields: { requirements?: 'auto' }; warnings: string[]; member?: string }> {
  const { directory, kind } = project;
  const tasks = Object.values(document.tasks as Record<string, TaskLike | null>).filter(
    (task) => task?.run && !task.package && !(task.image && task.run.command && !task.requirements),
  );
  const isRequested = document.requirements === true || tasks.some((task) => task!.requirements === true);
  if (document.requirements === false && !isRequested) return { files: [], languages: [], fields: {}, warnings: [] };
  const sourcesOf = (extension: RegExp): Promise<string[]> =>
    Promise.all(programs.filter(({ path }) => extension.test(path)).map(({ path }) => readFile(join(directory, path), 'utf8')));
  const commands = tasks.map((task) => [task!.run!.command].flat().join('\n'));
  const pythonLines = [...commands, ...(await sourcesOf(/\.(ba)?sh$/))].filter((text) => /\bpython/.test(text));
  const ownModules = new Set(programs.flatMap(({ path }) => path.replace(/\.py$/, '').split('/')));
  const hasOtherPrograms = tasks.some((task) => task!.run!.command ?? task!.run!.module);
  const has = (field: keyof NonNullable<TaskLike['run']>): boolean => tasks.some((task) => task!.run![field]);
  const needsPython =
    has('python') ||
    (kind === 'named' && has('command')) ||
    [...pythonLines, ...(await sourcesOf(/\.py$/))].some((text) => importsPythonPackage(text, ownModules));
  const needsNode =
    (kind === 'named' && (hasOtherPrograms || has('typescript'))) || (await sourcesOf(/\.[cm]?[jt]sx?$/)).some(importsNpmPackage);
  const languages: Language[] = [
    ...(isRequested || (needsPython && !Array.isArray(document.requirements)) ? (['python'] as const) : []),
    ...(isRequested || needsNode ? (['node'] as const) : []),
  ];
  // conda also installs programs, so a command may need it without importing anything.
  const mayNeedConda = tasks.some((task) => !task!.image && (task!.run!.python ?? task!.run!.command));
  const warnings = [
    ...languages.flatMap((language) => checkMembership(project, language)),
    ...(mayNeedConda ? uninstalledWarnings(project, 'python') : []),
    ...(languages.includes('node') ? uninstalledWarnings(project, 'node') : []),
  ];
  const member = documentMember(project);
  const files = languages.flatMap((language) => findLibraryFiles(directory, language, member).files);
  const mayAdd = hasOtherPrograms && document.requirements === undefined;
  const runsPython = pythonLines.length > 0 || programs.some(({ path }) => path.endsWith('.py'));
  const needsInterpreter = mayAdd && kind === 'implied' && !needsPython && runsPython && choosesPython(directory);
  const fields = needsInterpreter || (mayAdd && files.length > 0) ? ({ requirements: 'auto' } as const) : {};
  return { files, languages, fields, warnings, member, ...(needsInterpreter && { needsInterpreter }) };
}

/** Whether the project names a version of Python, or is a package itself. */
const choosesPython = (directory: string): boolean =>
  tryOr(() => planInstalls(openProject(directory, { isConfined: false }), { requirements: [], language: 'python' }).length > 0, false);

/** A task of a document that has not been validated yet. */
interface TaskLike {
  run?: { python?: unknown; typescript?: unknown; module?: unknown; command?: unknown[] };
  package?: unknown;
  image?: unknown;
  requirements?: unknown;
}

/** @throws UsageError if the files can't be installed on a node */
export function findLibraryFiles(directory: string, language?: Language, member?: string): LibraryFiles {
  try {
    const plans = planInstalls(openProject(directory, { isConfined: false }), { files: true, member, ...(language ? { language } : {}) });
    const paths = [...new Set(plans.flatMap(({ files }) => files))].sort();
    return { files: paths.map((path) => entryOf(directory, path)), languages: plans.map(({ language }) => language) };
  } catch (error) {
    throw hasCode(error, 'InstallFailed') ? new UsageError(error.reason) : error;
  }
}

function entryOf(directory: string, path: string): FoundEntry {
  const { size, mode } = statSync(join(directory, path));
  return { path, kind: 'file', bytes: size, executable: (mode & 0o100) !== 0 };
}
