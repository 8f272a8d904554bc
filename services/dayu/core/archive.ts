/**
 * Checks the entries of a package, the tar archive of a release. Unpacking must not write outside the target directory, nor create links that lead
 * outside. All entries are checked in order before the first byte is written, and also when a package is created, for its author.
 *
 * 1. Paths are relative, without `..`, and unique.
 * 2. Every parent of an entry is a directory, so nothing is written through a link.
 * 3. A symbolic link's target is relative and stays inside. `..` may only come first, because `a/..` may lead anywhere if `a` is a link.
 * 4. A hard link refers to an earlier file.
 * 5. There are only files, directories and links, and their number and total size are limited.
 */
import type { Problem } from '../contract.ts';

export interface ArchiveEntry {
  path: string;
  kind: 'file' | 'directory' | 'symlink' | 'hardlink' | 'other';
  /** Unpacked size of a file. */
  bytes: number;
  target?: string;
}

/** A service with all its modules has some thousand files and some hundred MiB. Larger packages are a mistake or an attack. */
export const ENTRIES_MAX = 50_000;
export const UNPACKED_BYTES_MAX = 2 * 1024 ** 3;
export const PACKAGE_BYTES_MAX = 512 * 1024 ** 2;

/** Whether a relative path leaves the directory that it starts in. */
export function leadsOutside(path: string): boolean {
  let depth = 0;
  for (const segment of path.split('/')) {
    if (segment === '..') depth--;
    else if (segment !== '' && segment !== '.') depth++;
    if (depth < 0) return true;
  }
  return false;
}

export class ArchiveCheck {
  readonly #kinds = new Map<string, ArchiveEntry['kind']>();
  #bytes = 0;

  /** Checks the next entry of the archive. @returns its problem, if any */
  add(entry: ArchiveEntry): Problem | undefined {
    const refuse = (message: string): Problem => ({ path: entry.path, message });
    if (entry.path.startsWith('/') || /^[A-Za-z]:/.test(entry.path)) return refuse('is an absolute path, here or on another system');
    if (entry.path.includes('\\')) return refuse('has a backslash, which is a separator on other systems');
    const segments = entry.path.split('/').filter((segment) => segment !== '' && segment !== '.');
    if (segments.includes('..')) return refuse('leads out of the package');
    const path = segments.join('/');
    if (path === '') return entry.kind === 'directory' ? undefined : refuse('is not a valid name');
    if (entry.kind === 'other') return refuse('is neither a file, nor a directory, nor a link');

    for (let i = 1; i < segments.length; i++) {
      const parentKind = this.#kinds.get(segments.slice(0, i).join('/'));
      if (parentKind !== undefined && parentKind !== 'directory') return refuse(`is below a ${parentKind}`);
      this.#kinds.set(segments.slice(0, i).join('/'), 'directory');
    }
    const before = this.#kinds.get(path);
    if (before !== undefined && !(before === 'directory' && entry.kind === 'directory')) return refuse('occurs twice');
    const link = this.#linkProblem(entry, segments);
    if (link) return refuse(link);

    this.#kinds.set(path, entry.kind);
    if (this.#kinds.size > ENTRIES_MAX) return refuse(`exceeds the limit: a package can have at most ${ENTRIES_MAX} files and directories`);
    this.#bytes += entry.bytes;
    if (this.#bytes > UNPACKED_BYTES_MAX) return refuse(`exceeds the limit: a package can have at most ${UNPACKED_BYTES_MAX} bytes`);
    return undefined;
  }

  #linkProblem({ kind, target = '' }: ArchiveEntry, segments: string[]): string | undefined {
    if (kind === 'hardlink') {
      const targetNames = target.split('/').filter((segment) => segment !== '' && segment !== '.');
      if (target.startsWith('/') || targetNames.includes('..')) return `is a hard link that leads out of the package: ${target}`;
      return this.#kinds.get(targetNames.join('/')) === 'file' ? undefined : `is a hard link to ${target}, which is not an earlier file`;
    }
    if (kind !== 'symlink') return undefined;
    if (target === '') return 'is a link without a target';
    if (target.startsWith('/')) return `is a link to an absolute path: ${target}`;
    if (leadsOutside([...segments.slice(0, -1), target].join('/'))) return `is a link that leads out of the package: ${target}`;
    const steps = target.split('/').filter((segment) => segment !== '' && segment !== '.');
    const firstName = steps.findIndex((segment) => segment !== '..');
    return firstName >= 0 && steps.lastIndexOf('..') > firstName ? `is a link with ".." after a name: ${target}` : undefined;
  }
}
