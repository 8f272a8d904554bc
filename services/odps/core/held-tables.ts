import type { Change } from './change.ts';

const NEVER_CONFLICT: readonly Change['kind'][] = ['copy to', 'copy from', 'copy stdin', 'create view', 'drop view', 'create index'];
const RETRY_THEMSELVES: readonly Change['kind'][] = ['update', 'delete', 'merge'];

/** The tables whose compaction would make a statement or its transaction fail. `eu.` stands for all tables of that schema. */
export function heldTables(change: Change, isInTransaction: boolean): string[] {
  if (change.kind === 'several') return change.changes.flatMap((each) => heldTables(each, true));
  if (change.kind === 'drop schema') return [`${change.name}.`];
  if (!('table' in change) || NEVER_CONFLICT.includes(change.kind)) return [];
  if (change.kind === 'insert' && !change.overwrites) return [];
  // A steady stream of these would otherwise keep a table from ever being compacted.
  return RETRY_THEMSELVES.includes(change.kind) && !isInTransaction ? [] : [change.table];
}
