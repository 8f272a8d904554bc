/** Finds all that keeps a mirror from reading, and the copies that it leaves behind. */

import {
  type CopyState,
  copyNameOf,
  type GivenMirror,
  MIRRORED_TABLES_MAX,
  type MirrorSnapshot,
  namesTable,
  type SourceTable,
  sourceNameOf,
} from '../../mirror-contract.ts';
import { briefly } from '../job-master/warnings.ts';
import { possibleLeaks } from './mirror-leaks.ts';

/** The mirror's connection in the job's quota group, and the schema of its copies. */
export interface MirrorOrigin {
  group: string;
  connection: string;
  schema: string;
}

const isOfConnection = ({ source }: CopyState, { group, connection }: MirrorOrigin): boolean =>
  source.group === group && source.connection === connection;

export const isCopyOf = (state: CopyState, table: SourceTable, origin: MirrorOrigin): boolean =>
  isOfConnection(state, origin) && sourceNameOf(state.source) === sourceNameOf(table);

/** @param readersOf describes those that are known to read a copy */
export function mirrorProblems(
  snapshot: MirrorSnapshot,
  given: GivenMirror,
  origin: MirrorOrigin,
  readersOf: (copy: string) => string[] = () => [],
): { problems: string[]; warnings: string[] } {
  const { tables, unmatched } = snapshot;
  const copies = new Map(given.copies.map((copy) => [copy.state.name, copy]));
  const names = tables.map(({ name }) => copyNameOf(origin.schema, name));
  const [others, firstOf] = [new Set(given.others), new Map<string, SourceTable>()];
  const problemOf = (table: SourceTable, name: string): string | undefined => {
    const [source, state, twin] = [sourceNameOf(table), copies.get(name)?.state, firstOf.get(name)];
    firstOf.set(name, twin ?? table);
    if (/[./\\]/.test(table.name)) return `${source} has a dot or a slash in its name, which no SQL table can; add it to "except"`;
    if (twin)
      return `${sourceNameOf(twin)} and ${source} would both become ${name}; add one to "except", or give it a mirror into another schema`;
    // So either the job or its connection may be renamed.
    const isForeign = state ? state.job !== given.job && !isCopyOf(state, table, origin) : others.has(name);
    const maker = state ? `is the copy that the job ${state.job} keeps of ${sourceNameOf(state.source)}` : 'was not made by a mirror';
    return isForeign
      ? `${name} ${maker}, so it is not replaced; rename it, choose another "schema", or add ${source} to "except"`
      : undefined;
  };
  const chosen = new Set(names);
  const left = given.copies.map(({ state }) => state).filter((state) => !chosen.has(state.name) && state.job === given.job);
  const leaks = possibleLeaks(
    tables,
    given.copies.filter(({ state }) => state.job === given.job || isOfConnection(state, origin)),
    (index) => copies.get(names[index]!),
  );
  const problems = [
    ...(tables.length > MIRRORED_TABLES_MAX
      ? [`"tables" matches ${tables.length} tables; a mirror has at most ${MIRRORED_TABLES_MAX}, so divide them among several jobs`]
      : []),
    ...unmatched
      .filter((pattern) => !left.some(({ source }) => namesTable(pattern, source)))
      .map((pattern) => `"tables" has ${pattern}, which matches no table that the login can see`),
    ...snapshot.problems,
    ...(given.isFresh
      ? []
      : leaks.map((leak) => `${leak}; add it to "except". Only if it is meant to be copied, run the job once with --fresh`)),
    ...tables.flatMap((table, i) => problemOf(table, names[i]!) ?? []),
  ];
  const warnings = left.map(({ name, source }) => {
    const readers = readersOf(name);
    const advice = readers.length > 0 ? `These old rows are still read by ${briefly(readers)}` : 'If nothing needs them, drop that copy';
    return `${name} keeps its last rows, because ${sourceNameOf(source)} has vanished or is left out now. ${advice}`;
  });
  warnings.push(...leaks.map((leak) => `${leak}; this fresh run copies it`));
  return { problems, warnings };
}
