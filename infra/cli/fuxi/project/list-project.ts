/** Lists the files of a project that are sent with its job. Links are followed, so a program finds what it finds on the developer's machine. */
import { accessSync, constants, fstatSync, readdirSync, realpathSync, type Stats, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { tryOr } from '../../../../services/base/errors.ts';
import { insidePath } from '../../../../services/base/inside-path.ts';
import { formatBytes, formatCount } from '../../../../services/base/units.ts';
import { PROJECT_BYTES_MAX, PROJECT_FILES_MAX } from '../../../../services/fuxi/project-contract.ts';
import { directoriesOf, IGNORE_FILE, IgnoredFiles, type Reason } from './ignored-files.ts';

export interface ListedFile {
  path: string;
  stats: Stats;
}

/** `linked`: it is reached by a link, and would be left out under its real name. */
type LeftOut = Reason | 'unreadable' | 'linked';

export interface LeftOutPaths {
  /** The files and directories that are not sent. Those below such a directory are not listed. */
  leftOut: Map<string, LeftOut>;
}

export interface ProjectListing extends LeftOutPaths {
  files: ListedFile[];
  /** The links that lead out of the project, and are followed. */
  linksOut: string[];
  /** Why the project can't be sent whole, and what to do. `files` may then be incomplete. */
  problem?: string | undefined;
}

const LARGEST_SHOWN = 5;
/** The walk goes on past the limit, so that its message can name what is largest. */
const LISTED_MAX = 3 * PROJECT_FILES_MAX;

/** @param others paths that the job gets in another way */
export function listProject(root: string, others: ReadonlySet<string>, ignored = new IgnoredFiles(root)): ProjectListing {
  const listing: ProjectListing = { files: [], leftOut: new Map(), linksOut: [] };
  const { files, leftOut, linksOut } = listing;
  // The command's own log would differ in each run.
  const logs = [1, 2].flatMap((descriptor) => tryOr(() => idOf(fstatSync(descriptor)), []));
  const realRoot = realpathSync(root);
  /** @param real the path without links, relative to the root */
  const reasonFor = (path: string, real: string, stats: Stats): LeftOut | undefined => {
    const isDirectory = stats.isDirectory();
    const reason = ignored.reasonFor(path, isDirectory);
    if (reason) return reason;
    if (real !== path && !ignored.isWanted(path, isDirectory) && ignored.reasonForTarget(real, isDirectory)) return 'linked';
    return isReadable(join(root, path), stats) ? undefined : 'unreadable';
  };
  // The list grows during the iteration. Files near the top come first.
  const directories = [{ prefix: '', ancestors: [realRoot] }];
  for (const { prefix, ancestors } of directories) {
    for (const entry of readdirSync(join(root, prefix), { withFileTypes: true })) {
      const path = prefix + entry.name;
      // Broken links, loops, sockets and pipes have no content.
      const stats = tryOr(() => statSync(join(root, path)), undefined);
      if (!(stats?.isFile() || stats?.isDirectory()) || others.has(path) || logs.includes(idOf(stats))) continue;
      const absolute = entry.isSymbolicLink() ? realpathSync(join(root, path)) : join(ancestors.at(-1)!, entry.name);
      if (ancestors.includes(absolute)) continue;
      const real = relative(realRoot, absolute);
      const reason = reasonFor(path, real, stats);
      if (reason) leftOut.set(path, reason);
      else if (stats.isFile()) files.push({ path, stats });
      else directories.push({ prefix: `${path}/`, ancestors: [...ancestors, absolute] });
      if (!reason && entry.isSymbolicLink() && insidePath(real) === undefined) linksOut.push(path);
      if (files.length + directories.length > LISTED_MAX) return { ...listing, problem: tooMany(files) };
    }
  }
  return { ...listing, problem: files.length > PROJECT_FILES_MAX ? tooMany(files) : tooLarge(files) };
}

const idOf = ({ dev, ino }: Stats): string => `${dev} ${ino}`;

const isReadable = (path: string, stats: Stats): boolean =>
  tryOr(() => accessSync(path, constants.R_OK | (stats.isDirectory() ? constants.X_OK : 0)) === undefined, false);

/** What keeps a file from being sent: its own path, or that of a directory above it. */
export const leftOutAs = ({ leftOut }: LeftOutPaths, path: string): string =>
  directoriesOf(path).find((directory) => leftOut.has(directory)) ?? path;

export const whyLeftOut = (listing: LeftOutPaths, path: string): LeftOut | undefined => listing.leftOut.get(leftOutAs(listing, path));

const ADVICE = `Name what the job doesn't need in ${IGNORE_FILE}, and put data into Pangu (feitian fs put) as a task's "input"`;

function largest(sizes: Iterable<[string, number]>, format: (size: number) => string): string {
  const sorted = [...sizes].sort(([, a], [, b]) => b - a);
  return sorted
    .slice(0, LARGEST_SHOWN)
    .map(([path, size]) => `${path} (${format(size)})`)
    .join(', ');
}

function tooLarge(files: readonly ListedFile[]): string | undefined {
  const bytes = files.reduce((sum, { stats }) => sum + stats.size, 0);
  if (bytes <= PROJECT_BYTES_MAX) return undefined;
  const names = largest(
    files.map(({ path, stats }) => [path, stats.size]),
    formatBytes,
  );
  return `has ${formatBytes(bytes)}, and at most ${formatBytes(PROJECT_BYTES_MAX)} are sent. The largest files are ${names}. ${ADVICE}`;
}

function tooMany(files: readonly ListedFile[]): string {
  const counts = new Map<string, number>();
  for (const { path } of files) {
    const top = /^[^/]+\//.exec(path)?.[0] ?? './';
    counts.set(top, (counts.get(top) ?? 0) + 1);
  }
  return `has more than ${formatCount(PROJECT_FILES_MAX)} files. Most are in ${largest(counts, formatCount)}. ${ADVICE}`;
}
