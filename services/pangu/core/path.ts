/**
 * Paths are compared byte by byte, with `/` between names. Nothing is decoded, case-folded or normalised, and `.` and `..` are not allowed. So
 * each file has exactly one path, and whether a path is below another is a comparison of names.
 */
import { PanguError } from '../contract.ts';

export const NAME_BYTES_MAX = 255;
export const PATH_BYTES_MAX = 4096;

export interface ParsedPath {
  names: string[];
  /** Written with a `/` at its end, so it must be a directory. */
  directory: boolean;
}

const encoder = new TextEncoder();
/** A UTF-16 unit takes at most 3 bytes, so a short text need not be encoded. */
const isLongerThan = (text: string, bytes: number): boolean => 3 * text.length > bytes && encoder.encode(text).length > bytes;
/** Half of a surrogate pair has no UTF-8 encoding, so writing it would change the name. */
const LONE_SURROGATE = /\p{Surrogate}/u;

/** Parses `/a/b` or `pangu://<cluster>/a/b`; throws EINVAL or ENAMETOOLONG. `cluster`: the only cluster name that is accepted. */
export function parsePath(path: string, cluster?: string): ParsedPath {
  if (typeof path !== 'string') throw new PanguError('EINVAL', `a path must be a string, not ${path === null ? 'null' : typeof path}`);
  let rest = path;
  const url = /^pangu:\/\/([^/]*)(.*)$/su.exec(path);
  if (url) {
    if (cluster !== undefined && url[1] !== cluster)
      throw new PanguError('EINVAL', `${path} is in cluster "${url[1]}", this one is "${cluster}"`);
    rest = url[2] === '' ? '/' : url[2]!;
  }
  if (!rest.startsWith('/')) throw new PanguError('EINVAL', `path "${path}" does not start with / or pangu://`);
  if (isLongerThan(rest, PATH_BYTES_MAX)) throw new PanguError('ENAMETOOLONG', `a path has more than ${PATH_BYTES_MAX} bytes`);
  const names = rest.slice(1).split('/');
  const directory = names.at(-1) === '';
  if (directory) names.pop();
  for (const name of names) checkName(name, path);
  return { names, directory };
}

export function checkName(name: string, path: string): void {
  if (name === '') throw new PanguError('EINVAL', `path "${path}" has an empty name`);
  if (name === '.' || name === '..') throw new PanguError('EINVAL', `path "${path}" contains "${name}", which is not allowed`);
  if (name.includes('\0')) throw new PanguError('EINVAL', 'a name contains NUL');
  if (name.includes('/')) throw new PanguError('EINVAL', `name "${name}" contains a /`);
  if (LONE_SURROGATE.test(name)) throw new PanguError('EINVAL', 'a name is not well-formed Unicode');
  if (isLongerThan(name, NAME_BYTES_MAX)) throw new PanguError('ENAMETOOLONG', `a name has more than ${NAME_BYTES_MAX} bytes`);
}

export function formatPath(names: readonly string[]): string {
  return `/${names.join('/')}`;
}

export function childPath(parent: string, name: string): string {
  return parent === '/' ? `/${name}` : `${parent}/${name}`;
}

export function isWithin(inner: readonly string[], outer: readonly string[]): boolean {
  return inner.length >= outer.length && outer.every((name, i) => name === inner[i]);
}

/** Orders by UTF-8 bytes, like the collation "C" of Postgres. Comparing UTF-16 units would order surrogates wrongly. */
export function compareBytewise(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    if (a.charCodeAt(i) === b.charCodeAt(i)) continue;
    // If only the second halves of two pairs differ, the first halves are equal, and comparing the units gives the right order.
    return a.codePointAt(i)! - b.codePointAt(i)!;
  }
  return a.length - b.length;
}
