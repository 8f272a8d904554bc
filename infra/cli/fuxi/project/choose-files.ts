/** Chooses the files of a project, or of a local `package`, and words the warnings about what stays behind. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join, normalize } from 'node:path';
import { findEntries } from '../../../../services/dayu/package/pack.ts';
import type { FoundEntry } from '../../../../services/dayu/package/walk.ts';
import { BUILD_RECORD } from '../../../../services/fuxi/core/reuse/file-order.ts';
import { UsageError } from '../../../terminal/action.ts';
import type { JsonObject } from '../packing.ts';
import { findBuildRecords, snakemakeDirectories } from './build-records.ts';
import type { Project } from './find-project.ts';
import { directoriesOf, IGNORE_FILE, IgnoredFiles, isPrivate } from './ignored-files.ts';
import { type LeftOutPaths, type ListedFile, leftOutAs, listProject, type ProjectListing, whyLeftOut } from './list-project.ts';

const NAMES_SHOWN_MAX = 20;

export function listNames(names: readonly string[]): string {
  const more = names.length > NAMES_SHOWN_MAX ? ` and ${names.length - NAMES_SHOWN_MAX} more` : '';
  return names.slice(0, NAMES_SHOWN_MAX).join(', ') + more;
}

const warn = (names: readonly string[], message: (names: string) => string): string[] =>
  names.length > 0 ? [message(listNames(names))] : [];

const privateWarning = (paths: readonly string[]): string[] =>
  warn(
    paths,
    (names) =>
      `not sent, because it may hold passwords: ${names}. Give the task "secrets", or add a line such as !${paths[0]} to ${IGNORE_FILE}`,
  );

/** Installs need this file, so it is sent. A login in it should be the name of a variable. */
const NPM_SETTINGS = '.npmrc';
const hasLogin = (file: string): boolean => /_(auth\w*|password)\s*=\s*["']?[^\s"'$]/i.test(readFileSync(file, 'utf8'));

/** Such a file may be a job's settings, or a member's key from `feitian key create`. */
const isEnvFile = (path: string): boolean => path.endsWith('.env');

export const sentPrivateWarning = (directory: string, paths: readonly string[]): string[] =>
  warn(
    paths.filter((path) => isPrivate(path) || isEnvFile(path) || (path === NPM_SETTINGS && hasLogin(join(directory, path)))),
    (names) => `sent, although it may hold passwords: ${names}. Tasks can have "secrets", and nodes their own logins for installs`,
  );

export interface ProjectNeeds {
  /** The files that tasks run, by the path of their field. */
  entries: ReadonlyMap<string, string>;
  /** The files that the job would get without a project. An implied one has them even if Git ignores them. */
  named: readonly string[];
  /** Paths that the job gets in another way. */
  others: ReadonlySet<string>;
}

/** `files` is absent if an implied project is too large. Errors: UsageError. */
export function chooseProjectFiles(
  { directory, kind }: Project,
  { entries, named, others }: ProjectNeeds,
): { files?: ListedFile[]; warnings: string[] } {
  const rules = new IgnoredFiles(directory);
  const listing = listProject(directory, others, rules);
  if (listing.problem && kind === 'named') throw new UsageError(`project: ${directory} ${listing.problem}`);
  if (listing.problem) return { warnings: [`only the files that the tasks name are sent, because ${directory} ${listing.problem}`] };
  const leftOut = named.filter((path) => whyLeftOut(listing, path) !== undefined);
  const added = kind === 'implied' ? leftOut.filter((path) => whyLeftOut(listing, path) !== 'excluded') : [];
  const records = findBuildRecords(directory, listing).filter(({ path }) => !added.includes(path));
  const files = [...listing.files, ...records, ...added.map((path) => ({ path, stats: statSync(join(directory, path)) }))];
  const sent = new Set(files.map(({ path }) => path));
  for (const [at, path] of entries) {
    const problem = !sent.has(normalize(path)) && describeLeftOut(listing, normalize(path));
    if (problem) throw new UsageError(`${at}: ${problem}`);
  }
  const withReason = (reason: string): string[] =>
    [...listing.leftOut].flatMap(([path, each]) => (each === reason && !sent.has(path) ? path : []));
  const ignored = leftOut.filter((path) => !sent.has(path) && whyLeftOut(listing, path) === 'ignored');
  const mayHoldPasswords = (path: string): boolean =>
    path === NPM_SETTINGS || rules.kindOf(path, false) === 'private' || (isEnvFile(path) && !rules.isWanted(path, false));
  const warnings = [
    ...privateWarning([...withReason('private'), ...ignored.filter(isPrivate)]),
    ...sentPrivateWarning(directory, [...sent].filter(mayHoldPasswords)),
    ...checkoutWarnings(directory, listing, rules),
    ...warn(
      added.filter((path) => !isPrivate(path)),
      (names) => `sent, although it is ignored, because a program names it: ${names}. To leave it out, name it in ${IGNORE_FILE}`,
    ),
    ...warn(listing.linksOut, (names) => `sent, although it is a link that leads out of the project: ${names}`),
    ...warn(
      withReason('linked'),
      (names) => `not sent, because it links to what is not sent either: ${names}. To send it, name it with "!" in ${IGNORE_FILE}`,
    ),
    ...warn(withReason('unreadable'), (names) => `not sent, because it can't be read: ${names}`),
    ...warn(
      ignored.filter((path) => !isPrivate(path)),
      (names) =>
        `not sent, because Git ignores it, although the job's libraries need it: ${names}. To send it, name it with "!" in ${IGNORE_FILE}`,
    ),
  ];
  return { files, warnings };
}

/** A pointer has three short lines. */
const isLfsPointer = (directory: string, { path, stats: { size } }: ListedFile): boolean =>
  size > 120 && size < 150 && readFileSync(join(directory, path), 'latin1').startsWith('version https://git-lfs.github.com/spec/');

/** Warns where the job may get something else than the repository has. */
function checkoutWarnings(directory: string, listing: ProjectListing, rules: IgnoredFiles): string[] {
  const withReason = (reason: string): string[] => [...listing.leftOut].flatMap(([path, each]) => (each === reason ? path : []));
  return [
    ...warn(
      rules.gitProblem ? withReason('ignored') : [],
      (names) => `not sent, although Git may track it: ${names}. Git can't be asked: ${rules.gitProblem}`,
    ),
    ...warn(
      withReason('generated').filter((path) => rules.isTracked(path)),
      (names) =>
        `not sent, although Git tracks it, because it was installed for this machine: ${names}. To send it, name it with "!" in ${IGNORE_FILE}`,
    ),
    ...warn(
      listing.files.filter((file) => isLfsPointer(directory, file)).map(({ path }) => path),
      (names) => `sent as a pointer of Git LFS, without its content: ${names}. To get that, run: git lfs pull`,
    ),
    ...warn(
      snakemakeDirectories(listing)
        .map((path) => `${path}/metadata.db`)
        .filter((path) => existsSync(join(directory, path))),
      (names) =>
        `not sent, because it is valid only in its directory: ${names}. Snakemake won't notice changed rules or parameters; give it --forceall`,
    ),
  ];
}

const WHY_LEFT_OUT = {
  excluded: `${IGNORE_FILE} names it`,
  ignored: 'Git ignores it',
  private: 'it may hold passwords',
  generated: 'tools have written it for this machine',
  unreadable: "it can't be read",
  linked: 'it links to what is not sent',
};

/** Says why a path is not sent, and how to send it. */
export function describeLeftOut(listing: LeftOutPaths, path: string): string | undefined {
  const reason = whyLeftOut(listing, path);
  if (reason === undefined) return undefined;
  const problem = `${path} is not sent, because ${WHY_LEFT_OUT[reason]}`;
  if (reason === 'excluded' || reason === 'unreadable') return problem;
  const line = `!/${leftOutAs(listing, path).replace(/[*?[\]\\]/g, '\\$&')}`;
  return `${problem}; ${isPrivate(path) ? 'give the task "secrets", or' : 'to send it,'} add the line ${line} to ${IGNORE_FILE}`;
}

/** A package leaves out the developer's own files as a project does. It keeps `node_modules` and the build output that Git ignores. */
export async function choosePackageEntries(
  directory: string,
  { run, env }: JsonObject,
): Promise<LeftOutPaths & { entries: FoundEntry[]; warnings: string[] }> {
  const rules = new IgnoredFiles(directory);
  // A task may run a program of an environment that was made for the nodes.
  const words = JSON.stringify([run, env]).split(/[\s"':;=]+(?:\.\/|\$PWD\/)?/);
  const isNamed = (path: string): boolean =>
    [...directoriesOf(path), path].some((each) => words.some((word) => word.startsWith(`${each}/`)) && rules.kindOf(each, true));
  const reasonFor = (entry: FoundEntry): ReturnType<typeof whyLeftOut> => {
    const { path } = entry;
    const reason = rules.reasonFor(path, entry.kind === 'directory');
    if (reason === undefined || reason === 'excluded') return reason;
    if (/(^|\/)(node_modules(\/|$)|\.snakemake$)/.test(path) || BUILD_RECORD.test(`${path}/`)) return undefined;
    if (reason === 'ignored' && isPrivate(path)) return 'private';
    return rules.kindOf(path, entry.kind === 'directory') === 'generated' && !isNamed(path) ? 'generated' : undefined;
  };
  const leftOut: LeftOutPaths['leftOut'] = new Map();
  const entries = await findEntries(directory, (entry) => {
    const reason = reasonFor(entry);
    if (reason) leftOut.set(entry.path, reason);
    return !reason;
  });
  const isOwnSecret = ({ path, kind }: FoundEntry): boolean =>
    kind !== 'directory' && !path.includes('node_modules/') && rules.kindOf(path, false) === 'private';
  const warnings = [
    ...privateWarning([...leftOut.keys()].filter((path) => leftOut.get(path) === 'private')),
    ...sentPrivateWarning(
      directory,
      entries.filter(isOwnSecret).map(({ path }) => path),
    ),
  ];
  return { entries, leftOut, warnings };
}
