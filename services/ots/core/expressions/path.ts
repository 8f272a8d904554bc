/** A document path addresses a value in an item: `a.b[2]` is `['a', 'b', 2]`. */
import type { Item, Value } from '../../contract.ts';
import { attribute } from '../value.ts';

export type Step = string | number;
export type Path = readonly [string, ...Step[]];

export const childAt = (value: Value | undefined, step: Step): Value | undefined =>
  typeof step === 'number' ? value?.L?.[step] : attribute(value?.M, step);

export const valueAt = (item: Item | undefined, path: readonly Step[]): Value | undefined => path.reduce(childAt, item && { M: item });

export const formatPath = (path: Path): string => `[${path.map((step) => (typeof step === 'number' ? `[${step}]` : step)).join(', ')}]`;

/** Orders paths step by step; list indexes are compared numerically. */
export function comparePaths(a: Path, b: Path): number {
  const at = a.findIndex((step, i) => step !== b[i]);
  if (at < 0 || at >= b.length) return a.length - b.length;
  return a[at]! < b[at]! ? -1 : 1;
}

/** Why these paths cannot be used together, if so: one is a prefix of another, or they treat one value as both a list and a map. */
export function pathConflictOf(paths: readonly Path[]): string | undefined {
  for (const [i, a] of paths.entries())
    for (const b of paths.slice(i + 1)) {
      const at = a.findIndex((step, k) => step !== b[k]);
      const overlaps = at < 0 || at >= b.length;
      if (!overlaps && typeof a[at] === typeof b[at]) continue;
      const both = `path one: ${formatPath(a)}, path two: ${formatPath(b)}`;
      return `Two document paths ${overlaps ? 'overlap' : 'conflict'} with each other; must remove or rewrite one of these paths; ${both}`;
    }
  return undefined;
}

/** The item reduced to these paths. Selected list elements are compacted. */
export const project = (item: Item, paths: readonly Path[]): Item => projected({ M: item }, paths)?.M ?? {};

function projected(value: Value | undefined, paths: readonly (readonly Step[])[]): Value | undefined {
  if (!value || paths.some((path) => path.length === 0)) return value;
  const below = new Map<Step, Step[][]>();
  for (const [step, ...rest] of paths) below.set(step!, [...(below.get(step!) ?? []), rest]);
  const parts = [...below].flatMap(([step, rests]) => {
    const part = projected(childAt(value, step), rests);
    return part ? [[step, part] as const] : [];
  });
  if (parts.length === 0) return undefined;
  return value.L ? { L: parts.sort(([a], [b]) => Number(a) - Number(b)).map(([, part]) => part) } : { M: Object.fromEntries(parts) };
}
