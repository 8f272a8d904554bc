import { PanguError } from '../contract.ts';
import { globMatcher } from './glob-match.ts';
import { piecesOf, unescaped } from './glob-set.ts';
import { parsePath } from './path.ts';

/**
 * A segment of a glob pattern between slashes. `literal`: a name that is accessed directly; `wild`: matched against the names in a directory;
 * `deep` (`**`): matches any number of directories, including none.
 */
export type GlobSegment = { kind: 'literal'; name: string } | { kind: 'wild'; matches: (name: string) => boolean } | { kind: 'deep' };

export function parseGlob(pattern: string, cluster: string): GlobSegment[] {
  const path = pattern.replace(/^pangu:\/\/[^/]*/u, (prefix) => {
    parsePath(prefix, cluster); // fails for another cluster
    return '';
  });
  if (!path.startsWith('/')) throw new PanguError('EINVAL', `pattern "${pattern}" does not start with / or pangu://`);
  return path
    .slice(1)
    .split('/')
    .filter((segment, i, all) => segment !== '**' || all[i - 1] !== '**') // two in a row match the same as one
    .map((segment) => {
      if (segment === '') throw new PanguError('EINVAL', `pattern "${pattern}" has an empty name`);
      if (segment === '**') return { kind: 'deep' };
      const pieces = piecesOf(segment);
      // Only `*`, `?`, `[…]`, `{a,b}` and `\` are special.
      if (!pieces.some((piece) => '*?[{'.includes(piece))) return { kind: 'literal', name: pieces.map(unescaped).join('') };
      if (/(?<!\\)\{[^{},\\]*\.\.[^{},\\]*\}/.test(segment))
        throw new PanguError('EINVAL', `pattern "${pattern}" has a range in braces: write {1,2,3} or [1-3]`);
      return { kind: 'wild', matches: globMatcher(segment) };
    });
}

/** The pattern that matches all files below a directory, with the special characters of its path escaped. */
export const patternBelow = (directory: string): string => `${directory.replace(/[*?[\]{}\\]/g, '\\$&').replace(/\/$/, '')}/**`;
