import { PanguError } from '../contract.ts';
import { ALTERNATIVES_MAX, globMatcher, isLiteral } from './glob-match.ts';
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
      if (isLiteral(pieces)) return { kind: 'literal', name: pieces.map(unescaped).join('') };
      if (/(?<!\\)\{[^{},\\]*\.\.[^{},\\]*\}/.test(segment))
        throw new PanguError('EINVAL', `pattern "${pattern}" has a range in braces: write {1,2,3} or [1-3]`);
      return { kind: 'wild', matches: globMatcher(segment) };
    });
}

export const escapeGlob = (text: string): string => text.replace(/[*?[\]{}\\]/g, '\\$&');

/** The pattern that matches all files below a directory, with the special characters of its path escaped. */
export const patternBelow = (directory: string): string => `${escapeGlob(directory).replace(/\/$/, '')}/**`;

/** Short patterns that together match exactly these names, such as `part-{00001,00007}.csv`. */
export function patternsOfNames(names: readonly string[]): string[] {
  const groups = new Map<string, string[]>();
  for (const name of names) {
    // No name has a slash, so one can mark the place of the first number.
    const [shape, digits] = [escapeGlob(name).replace(/\d+/, '/'), /\d+/.exec(name)?.[0] ?? ''];
    groups.get(shape)?.push(digits) ?? groups.set(shape, [digits]);
  }
  return [...groups].flatMap(([shape, all]) =>
    Array.from({ length: Math.ceil(all.length / ALTERNATIVES_MAX) }, (_, i) => {
      const numbers = all.slice(i * ALTERNATIVES_MAX, (i + 1) * ALTERNATIVES_MAX);
      return shape.replace('/', numbers.length > 1 ? `{${numbers.join(',')}}` : numbers[0]!);
    }),
  );
}
