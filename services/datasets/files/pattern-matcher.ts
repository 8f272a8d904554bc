import { tryOr } from '../../base/errors.ts';
import { globMatcher } from '../../pangu/client.ts';
import { isObjectPath, splitAtKey } from '../core/object-path.ts';
import { keyMatcher } from './find-objects.ts';

/** Returns a test for whether `findFiles` or `findObjects` would find a path if it existed. Paths in Pangu have no `pangu://`. */
export function patternMatcher(pattern: string): (path: string) => boolean {
  if (isObjectPath(pattern)) {
    const { root, key } = splitAtKey(pattern);
    const matches = keyMatcher(key);
    return (path) => path.startsWith(root) && matches(path.slice(root.length));
  }
  const literal = pattern.replace(/\/+$/, '');
  // A `**` at the end matches only what is below a directory.
  const glob = literal.replace(/\/\*\*$/, '/**/*');
  // The name of an existing file need not be a valid glob.
  const segments = tryOr(() => glob.split('/').map((segment) => (segment === '**' ? segment : globMatcher(segment))), []);
  return (path) => {
    if (path === literal || path.startsWith(`${literal}/`)) return true;
    const names = path.split('/');
    // The numbers of names that the segments so far can match, ascending.
    let counts = [0];
    for (const segment of segments) {
      if (counts.length === 0) return false;
      const least = counts[0]!;
      counts =
        segment === '**'
          ? Array.from({ length: names.length + 1 - least }, (_, i) => least + i)
          : counts.filter((count) => count < names.length && segment(names[count]!)).map((count) => count + 1);
    }
    return counts.includes(names.length);
  };
}
