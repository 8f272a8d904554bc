/** Finds a table that two mirrors into one schema would both write. */

import { copyNameOf, type MirrorProgram, namesTable } from '../../mirror-contract.ts';
import type { NextCopy } from './next-copies.ts';

type Source = NextCopy['source'];

export interface MirrorClaim {
  /** The job's quota group, in which the name of its connection holds. */
  group: string;
  program: MirrorProgram;
  next: readonly NextCopy[];
  /** `next` is from the source's catalogue. Otherwise there may be more. */
  isComplete: boolean;
}

/** @returns the name of one such copy, or a pattern of them. Unless both claims are complete, undefined proves nothing. */
export function findSharedCopy(a: MirrorClaim, b: MirrorClaim): string | undefined {
  const names = new Set(sourcesOf(b).map((source) => nameOf(b, source)));
  const shared = sourcesOf(a).find((source) => !isPattern(source) && names.has(nameOf(a, source))) ?? alsoChosen(a, b) ?? alsoChosen(b, a);
  return shared && nameOf(a, shared);
}

const nameOf = ({ program }: MirrorClaim, { name }: Source): string => copyNameOf(program.schema, name);
const isPattern = ({ schema, name }: Source): boolean => `${schema}${name}`.includes('*');

/** Without a catalogue, each entry of `tables` stands for its matches. */
function sourcesOf({ program, next, isComplete }: MirrorClaim): Source[] {
  const entries = isComplete ? [] : program.tables.filter((pattern) => !pattern.includes('"'));
  const written = entries.map((pattern) => pattern.split('.')).map((parts) => ({ schema: parts.at(-2) ?? '', name: parts.at(-1)! }));
  return [...next.map(({ source }) => source), ...written.filter((source) => chooses(program, source))];
}

const chooses = ({ tables, except }: MirrorProgram, source: Source): boolean =>
  tables.some((pattern) => namesTable(pattern, source)) && !except.some((pattern) => namesTable(pattern, source));

/** A source of `known` that the patterns of `other` choose in the same database. */
function alsoChosen(known: MirrorClaim, other: MirrorClaim): Source | undefined {
  if (other.isComplete || known.group !== other.group || known.program.connection !== other.program.connection) return undefined;
  // An entry that only `other` has may leave out all matches of a pattern.
  const exceptsMore = other.program.except.some((entry) => !known.program.except.includes(entry));
  return sourcesOf(known).find((source) => chooses(other.program, source) && !(isPattern(source) && exceptsMore));
}
