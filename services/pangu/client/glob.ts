import { hasCode, ignoreCodes } from '../../base/errors.ts';
import type { GlobOptions } from '../contract.ts';
import { parseGlob } from '../core/glob-pattern.ts';
import { childPath, compareBytewise } from '../core/path.ts';
import { TRASH_PATH } from '../core/trash.ts';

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
  { directories = false }: GlobOptions = {},
): Promise<Entry[]> {
  const segments = parseGlob(pattern, source.cluster);
  const found = new Map<string, Entry>();

  /** Several `**` can lead to the same directory in many ways. */
  const visited = new Set<string>();

  const visit = async (directory: string, index: number): Promise<void> => {
    const visiting = `${index} ${directory}`;
    if (visited.has(visiting)) return;
    visited.add(visiting);
    const segment = segments[index]!;
    const last = index === segments.length - 1;
    if (segment.kind === 'literal') return visitLiteral(childPath(directory, segment.name), index);
    if (segment.kind === 'deep' && !last) await visit(directory, index + 1);
    for await (const entry of entriesOf(directory)) {
      if (entry.path === TRASH_PATH) continue;
      const name = entry.path.slice(entry.path.lastIndexOf('/') + 1);
      if (segment.kind === 'deep') {
        if (entry.type === 'directory') await visit(entry.path, index);
        else if (last && entry.type === 'file') found.set(entry.path, entry);
      } else if (segment.matches(name)) {
        if (last && (directories || entry.type === 'file')) found.set(entry.path, entry);
        else if (!last && entry.type !== 'file') await visit(entry.path, index + 1);
      }
    }
  };

  const visitLiteral = async (path: string, index: number): Promise<void> => {
    if (index < segments.length - 1) return visit(path, index + 1);
    // A literal segment of the pattern that does not exist is no error: nothing matches.
    const stat = await source.stat(path).catch(ignoreCodes('ENOENT', 'ENOTDIR'));
    if (stat && (directories || stat.type === 'file')) found.set(path, stat);
  };

  async function* entriesOf(directory: string): AsyncGenerator<Entry> {
    try {
      yield* source.readdir(directory);
    } catch (error) {
      if (!hasCode(error, 'ENOENT', 'ENOTDIR')) throw error;
    }
  }

  await visit('/', 0);
  return [...found.values()].sort((a, b) => compareBytewise(a.path, b.path));
}
