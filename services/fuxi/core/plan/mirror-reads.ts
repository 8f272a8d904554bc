/** Decides for each table of a mirror whether its changes suffice, and which readers read it. */

import { READER_BYTES_MIN } from '../../connections-contract.ts';
import {
  type Copy,
  type CopyState,
  copyNameOf,
  type GivenMirror,
  MIRRORED_TABLES_MAX,
  type MirrorProgram,
  type MirrorSnapshot,
  namesTable,
  type SourceTable,
  sourceNameOf,
} from '../../mirror-contract.ts';
import { possibleLeaks } from './mirror-leaks.ts';

/** Postgres compares transaction ids modulo 2^32. The rest of 2^31 is for the ids that are used up while a run reads. */
const TRANSACTIONS_MAX = 2n ** 31n - 2n ** 27n;
/** Each table takes about as long as reading this much of it. */
const TABLE_BYTES = 1 << 20;
/** How much quicker a scan for changes is than a read. */
const SCAN_SPEEDUP = 5;

export interface TableRead {
  /** The index of its source in the snapshot. */
  index: number;
  name: string;
  /** It has one of these two. */
  since?: string | undefined;
  whyWhole?: string | undefined;
  /** One for each part. The first also compares the rows with the copy. */
  readers: number[];
}

export interface MirrorPlan {
  /** The largest first. */
  reads: TableRead[];
  problems: string[];
  warnings: string[];
}

/** @param group the job's quota group */
export function planMirror(snapshot: MirrorSnapshot, given: GivenMirror, program: MirrorProgram, group: string): MirrorPlan {
  const { tables, unmatched } = snapshot;
  const copies = new Map(given.copies.map((copy) => [copy.state.name, copy]));
  const names = tables.map(({ name }) => copyNameOf(program.schema, name));
  const isOfConnection = ({ source }: CopyState): boolean => source.group === group && source.connection === program.connection;
  const isOf = (state: CopyState, table: SourceTable): boolean =>
    isOfConnection(state) && sourceNameOf(state.source) === sourceNameOf(table);

  const [others, firstOf] = [new Set(given.others), new Map<string, SourceTable>()];
  const problemOf = (table: SourceTable, name: string): string | undefined => {
    const [source, state, twin] = [sourceNameOf(table), copies.get(name)?.state, firstOf.get(name)];
    firstOf.set(name, twin ?? table);
    if (/[./\\]/.test(table.name)) return `${source} has a dot or a slash in its name, which no SQL table can; add it to "except"`;
    if (twin)
      return `${sourceNameOf(twin)} and ${source} would both become ${name}; add one to "except", or give it a mirror into another schema`;
    // So either the job or its connection may be renamed.
    const isForeign = state ? state.job !== given.job && !isOf(state, table) : others.has(name);
    const maker = state ? `is the copy that the job ${state.job} keeps of ${sourceNameOf(state.source)}` : 'was not made by a mirror';
    return isForeign
      ? `${name} ${maker}, so it is not replaced; rename it, choose another "schema", or add ${source} to "except"`
      : undefined;
  };
  const chosen = new Set(names);
  const left = given.copies.map(({ state }) => state).filter((state) => !chosen.has(state.name) && state.job === given.job);
  const leaks = possibleLeaks(
    tables,
    given.copies.filter(({ state }) => state.job === given.job || isOfConnection(state)),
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
  const warnings = left.map(
    ({ name, source }) =>
      `${name} keeps its last rows, because ${sourceNameOf(source)} has vanished or is left out now. If nothing needs them, drop that copy`,
  );
  warnings.push(...leaks.map((leak) => `${leak}; this fresh run copies it`));
  const reads = tables.map((table, index): TableRead => {
    const copy = copies.get(names[index]!);
    const whyWhole = !copy ? 'it is new' : (table.whyWhole ?? whyOutdated(copy, table, snapshot, given, isOf(copy.state, table)));
    return { index, name: names[index]!, ...(whyWhole ? { whyWhole } : { since: copy!.state.oldest }), readers: [] };
  });
  return { reads: assignReaders(reads, tables, snapshot.hasOneReader ? 1 : program.run!.readers), problems, warnings };
}

function whyOutdated(
  { state, isEdited }: Copy,
  { identity }: SourceTable,
  { server, transactions }: MirrorSnapshot,
  { isFresh }: GivenMirror,
  hasSameSource: boolean,
): string | undefined {
  if (isFresh) return 'a fresh run was asked for';
  if (isEdited) return 'its copy was edited';
  if (!hasSameSource) return 'it has another source';
  const passed = transactions && state.oldest !== undefined ? BigInt(transactions.next) - BigInt(state.oldest) : -1n;
  if (state.server !== server || passed < 0n) return 'the server has restarted, failed over or changed its settings, or is another one';
  if (passed >= TRANSACTIONS_MAX) return 'two billion transactions have passed';
  return state.identity === identity ? undefined : 'its definition, privileges or files have changed';
}

/** Gives each table, from the largest down, to the readers that have the least work so far. */
function assignReaders(reads: readonly TableRead[], tables: readonly SourceTable[], readers: number): TableRead[] {
  const workOf = ({ index, whyWhole }: TableRead): number => TABLE_BYTES + tables[index]!.bytes / (whyWhole ? 1 : SCAN_SPEEDUP);
  const loads = Array.from({ length: readers }, (_, reader) => ({ reader, work: 0 }));
  return reads
    .toSorted((a, b) => workOf(b) - workOf(a))
    .map((read) => {
      const { bytes, isDivisible } = tables[read.index]!;
      const parts = read.whyWhole && isDivisible ? Math.max(1, Math.floor(bytes / READER_BYTES_MIN)) : 1;
      const chosen = loads.sort((a, b) => a.work - b.work || a.reader - b.reader).slice(0, parts);
      for (const load of chosen) load.work += workOf(read) / chosen.length;
      return { ...read, readers: chosen.map(({ reader }) => reader) };
    });
}
