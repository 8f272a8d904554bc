/** Asks Git for the commit of a repository, and whether it is older than another. */

import { realpathSync } from 'node:fs';
import type { Revision } from '../../../services/fuxi/repository-contract.ts';
import { UsageError } from '../../terminal/action.ts';
import { askGit, repositoryOf, TrackedFiles } from '../fuxi/project/tracked-files.ts';

type Commit = Pick<Revision, 'commit' | 'committedAtMs' | 'isDirty'>;

const isInGit = (directory: string): boolean => repositoryOf(directory) !== undefined;

/** Empty outside Git. @param files those that count as a change if they are untracked. Errors: UsageError. */
export function readCommit(directory: string, files: readonly string[]): Commit {
  if (!isInGit(directory)) return {};
  const { answer: edits, problem } = askGit(directory, '--no-optional-locks', 'status', '--porcelain', '--untracked-files=no', '.');
  if (problem) throw new UsageError(`the commit of ${directory} can't be read: ${problem}`);
  const [commit, seconds] = askGit(directory, 'log', '-1', '--no-show-signature', '--format=%H %ct').answer.trim().split(' ');
  if (!commit) return {};
  const tracked = new TrackedFiles(directory);
  const isDirty = edits !== '' || files.some((file) => !tracked.has(realpathSync.native(file)));
  return { commit, committedAtMs: Number(seconds) * 1_000, ...(isDirty && { isDirty }) };
}

/** The history decides. A shallow clone, an outdated one and another branch lack it, so their times do. Files without a commit may be older. */
export function mayBeOlder(directory: string, own: Commit, applied: Commit): boolean {
  if (!applied.commit || own.commit === applied.commit) return false;
  if (!own.commit) return true;
  const isAncestor = (earlier: string, later: string): boolean =>
    askGit(directory, 'merge-base', '--is-ancestor', earlier, later).problem === undefined;
  // Even a shallow clone has the names of its commit's parents.
  const header = askGit(directory, 'cat-file', 'commit', own.commit).answer.split('\n\n')[0]!;
  if (header.includes(`\nparent ${applied.commit}`) || isAncestor(applied.commit, own.commit)) return false;
  return isAncestor(own.commit, applied.commit) || own.committedAtMs! <= applied.committedAtMs!;
}
