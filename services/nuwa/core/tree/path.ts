const SEGMENT_BYTES_MAX = 255;
export const PATH_BYTES_MAX = 4_096;

/** The segments of a path in Nuwa's tree (`[]` for the root), or the reason why it is invalid. */
export type ParsedPath = { segments: string[]; problem?: undefined } | { segments?: undefined; problem: string };

export function parsePath(path: string): ParsedPath {
  if (path === '/') return { segments: [] };
  if (!path.startsWith('/')) return { problem: 'a path must begin with /' };
  if (exceedsUtf8Bytes(path, PATH_BYTES_MAX)) return { problem: PATH_TOO_LONG };
  const segments = path.slice(1).split('/');
  let at = 1;
  for (const segment of segments) {
    const problem = segmentProblem(segment, at);
    if (problem) return { problem };
    at += segment.length + 1;
  }
  return { segments };
}

/** The parent of any path except the root. */
export function parentPath(path: string): string {
  const slash = path.lastIndexOf('/');
  return slash <= 0 ? '/' : path.slice(0, slash);
}

/** The last name of any path except the root. */
export function lastName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

/** Returns why a child cannot have this name, or undefined. The parent is known to be valid. */
export function childNameProblem(path: string, name: string): string | undefined {
  return segmentProblem(name, path.length - name.length) ?? (exceedsUtf8Bytes(path, PATH_BYTES_MAX) ? PATH_TOO_LONG : undefined);
}

export function joinPath(segments: readonly string[]): string {
  return `/${segments.join('/')}`;
}

export function childPath(parent: string, name: string): string {
  return parent === '/' ? `/${name}` : `${parent}/${name}`;
}

/** Whether `path` is `root` itself or, with `recursive`, below it. */
export function isUnder(path: string, root: string, recursive: boolean): boolean {
  if (path === root) return true;
  if (!recursive) return false;
  return root === '/' || (path.length > root.length && path.charCodeAt(root.length) === SLASH && path.startsWith(root));
}

const SLASH = 47;
const PATH_TOO_LONG = `a path can have at most ${PATH_BYTES_MAX} bytes`;

/** `at`: position in the path where the segment starts. */
function segmentProblem(segment: string, at: number): string | undefined {
  if (segment === '') return `a path cannot have an empty segment (at position ${at})`;
  if (segment === '.' || segment === '..') return `a path cannot have the segments . and .. (at position ${at})`;
  for (let i = 0; i < segment.length; i++)
    if (isForbiddenCharacter(segment.charCodeAt(i)))
      return `a path cannot contain ${unitName(segment.charCodeAt(i))} (at position ${at + i})`;
  if (exceedsUtf8Bytes(segment, SEGMENT_BYTES_MAX)) return `a segment can have at most ${SEGMENT_BYTES_MAX} bytes`;
  return undefined;
}

/**
 * The characters that ZooKeeper's `PathUtils` refuses, so that every path is valid for both native and ZooKeeper clients: control characters,
 * which are invisible; surrogates, because a single one has no UTF-8 encoding, so two different names could become equal on disk; private-use
 * characters; and non-characters.
 */
function isForbiddenCharacter(unit: number): boolean {
  if (unit < 0x7f) return unit < 0x20;
  return unit <= 0x9f || (unit >= 0xd800 && unit <= 0xf8ff) || unit >= 0xfff0;
}

function unitName(unit: number): string {
  return `U+${unit.toString(16).toUpperCase().padStart(4, '0')}`;
}

/** A UTF-16 unit takes at most three bytes in UTF-8, so the length alone is usually enough to decide. */
function exceedsUtf8Bytes(text: string, bytesMax: number): boolean {
  return text.length * 3 > bytesMax && new TextEncoder().encode(text).length > bytesMax;
}
