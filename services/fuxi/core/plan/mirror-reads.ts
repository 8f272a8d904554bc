/** Decides for each table of a mirror whether its changes suffice, and which readers read it. */

import { READER_BYTES_MIN } from '../../connections-contract.ts';
import {
  type Copy,
  copyNameOf,
  type GivenMirror,
  type MirrorProgram,
  type MirrorSnapshot,
  type SourceTable,
} from '../../mirror-contract.ts';
import { isCopyOf, mirrorProblems } from './mirror-problems.ts';

/** Postgres compares transaction ids modulo 2^32. The rest of 2^31 is for the ids that are used up while a run reads. */
const TRANSACTIONS_MAX = 2n ** 31n - 2n ** 27n;
/** Each table takes about as long as reading this much of it. */
const TABLE_BYTES = 1 << 20;
/** How much quicker a scan for changes is than a read. */
const SCAN_SPEEDUP = 5;

/** The work of reading these tables whole. */
export const workBytesOf = (tables: readonly { bytes: number }[]): number =>
  tables.reduce((sum, { bytes }) => sum + TABLE_BYTES + bytes, 0);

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
  const [{ tables }, origin] = [snapshot, { group, connection: program.connection, schema: program.schema }];
  const copies = new Map(given.copies.map((copy) => [copy.state.name, copy]));
  const reads = tables.map((table, index): TableRead => {
    const name = copyNameOf(program.schema, table.name);
    const copy = copies.get(name);
    const whyWhole = !copy
      ? 'it is new'
      : (table.whyWhole ?? whyOutdated(copy, table, snapshot, given, isCopyOf(copy.state, table, origin)));
    return { index, name, ...(whyWhole ? { whyWhole } : { since: copy!.state.oldest }), readers: [] };
  });
  return {
    reads: assignReaders(reads, tables, snapshot.hasOneReader ? 1 : program.run!.readers),
    ...mirrorProblems(snapshot, given, origin),
  };
}

function whyOutdated(
  { state, isEdited }: Copy,
  { identity, settings }: SourceTable,
  { server, transactions }: MirrorSnapshot,
  { isFresh }: GivenMirror,
  hasSameSource: boolean,
): string | undefined {
  if (isFresh) return 'a fresh run was asked for';
  if (isEdited) return 'its copy was edited';
  if (!hasSameSource) return 'it has another source';
  const passed = transactions && state.oldest !== undefined ? BigInt(transactions.next) - BigInt(state.oldest) : -1n;
  if (state.server !== server || passed < 0n)
    return 'the server has restarted, failed over or changed its settings, or it or the database is another one';
  if (passed >= TRANSACTIONS_MAX) return 'two billion transactions have passed';
  if (state.identity !== identity) return 'its definition, privileges or files have changed';
  return state.settings === settings ? undefined : 'its entries in "types" or "invalid" have changed';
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
