import { type GlobSegment, parseGlob } from './glob-pattern.ts';
import { parsePath } from './path.ts';

/** Builds a test of whether a path, or a directory above it, matches a pattern (`deep` is `**`). It reads no directories. Errors: EINVAL. */
export function pathMatcher(patterns: readonly string[], cluster: string): (path: string) => boolean {
  const parsed = patterns.map((pattern) => parseGlob(pattern === '/' ? '/**' : pattern.replace(/\/$/, ''), cluster));
  return (path) => {
    const { names } = parsePath(path);
    return parsed.some((segments) => matches(segments, names));
  };
}

/** Tracks all possible positions in the pattern at once, like an NFA, so each name costs at most the length of the pattern. */
function matches(segments: readonly GlobSegment[], names: readonly string[]): boolean {
  const last = segments.length - 1;
  let positions = skipGlobstars(segments, [0]);
  for (const name of names) {
    const next: number[] = [];
    for (const position of positions) {
      const segment = segments[position]!;
      if (segment.kind === 'deep') next.push(position === last ? position + 1 : position);
      else if (segment.kind === 'literal' ? segment.name === name : segment.matches(name)) next.push(position + 1);
    }
    if (next.includes(segments.length)) return true;
    positions = skipGlobstars(segments, next);
  }
  return false;
}

/** Adds the position after each `**`, because `**` also matches zero directories. */
function skipGlobstars(segments: readonly GlobSegment[], positions: readonly number[]): Set<number> {
  const all = new Set(positions);
  for (const position of all) if (segments[position]!.kind === 'deep' && position < segments.length - 1) all.add(position + 1);
  return all;
}
