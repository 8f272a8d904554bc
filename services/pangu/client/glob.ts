import { hasCode, ignoreCodes } from '../../base/errors.ts';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import type { GlobOptions } from '../contract.ts';
import { parseGlob } from '../core/glob-pattern.ts';
import { childPath, compareBytewise } from '../core/path.ts';
import { TRASH_PATH } from '../core/trash.ts';

const DIRECTORIES_AT_ONCE = 16;

export interface GlobEntry {
  path: string;
  /** `link`: a link to a directory. Names and wildcards of a pattern follow it, but `**` does not, because links can form cycles. */
  type: 'file' | 'directory' | 'link';
}

/** A file tree that `glob` can search. */
export interface GlobSource<Entry extends GlobEntry> {
  readonly cluster: string;
  stat(path: string): Promise<Entry>;
  readdir(path: string): AsyncIterable<Entry>;
}

/**
 * Finds the paths that match a pattern, reading only directories that can contain matches. The trash is only searched if the pattern names it,
 * because removing files there deletes them permanently.
 */
export async function glob<Entry extends GlobEntry>(
  source: GlobSource<Entry>,
  pattern: string,
  { directories = false, onListed }: GlobOptions = {},
): Promise<Entry[]> {
  const segments = parseGlob(pattern, source.cluster);
  const lastIndex = segments.length - 1;
  const found = new Map<string, Entry>();

  /** The directories of the next depth, each with the segments that its entries may match. So each is read once, however many `**` lead to it. */
  const next = new Map<string, Set<number>>();

  const enqueue = (directory: string, index: number): void => {
    next.set(directory, (next.get(directory) ?? new Set<number>()).add(index));
    if (segments[index]!.kind === 'deep' && index < lastIndex) enqueue(directory, index + 1);
  };

  const matchEntry = (entry: Entry, index: number): void => {
    const [segment, last] = [segments[index]!, index === lastIndex];
    if (segment.kind === 'deep') {
      if (entry.type === 'directory') enqueue(entry.path, index);
      else if (last && entry.type === 'file') found.set(entry.path, entry);
    } else if (segment.kind !== 'literal' && segment.matches(entry.path.slice(entry.path.lastIndexOf('/') + 1))) {
      if (last && (directories || entry.type === 'file')) found.set(entry.path, entry);
      else if (!last && entry.type !== 'file') enqueue(entry.path, index + 1);
    }
  };

  const matchLiteral = async (path: string, index: number): Promise<void> => {
    if (index < lastIndex) return enqueue(path, index + 1);
    // A literal segment of the pattern that does not exist is no error: nothing matches.
    const stat = await source.stat(path).catch(ignoreCodes('ENOENT', 'ENOTDIR'));
    if (stat && (directories || stat.type === 'file')) found.set(path, stat);
  };

  const visit = async ([directory, indexes]: [string, Set<number>]): Promise<void> => {
    const wildcards: number[] = [];
    for (const index of indexes) {
      const segment = segments[index]!;
      if (segment.kind === 'literal') await matchLiteral(childPath(directory, segment.name), index);
      else wildcards.push(index);
    }
    if (wildcards.length === 0) return;
    for await (const entry of entriesOf(directory)) {
      onListed?.(entry.path);
      if (entry.path !== TRASH_PATH) for (const index of wildcards) matchEntry(entry, index);
    }
  };

  async function* entriesOf(directory: string): AsyncGenerator<Entry> {
    try {
      yield* source.readdir(directory);
    } catch (error) {
      if (!hasCode(error, 'ENOENT', 'ENOTDIR')) throw error;
    }
  }

  enqueue('/', 0);
  while (next.size > 0) {
    const level = [...next];
    next.clear();
    await inParallelUntilFailure(level, DIRECTORIES_AT_ONCE, visit);
  }
  return [...found.values()].sort((a, b) => compareBytewise(a.path, b.path));
}
