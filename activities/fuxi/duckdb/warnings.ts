/** Warns where the tables of a private database are older than their readers may think. */

import { briefly } from '../../../services/fuxi/core/job-master/warnings.ts';
import type { DatabaseResult, GivenDatabase } from '../../../services/fuxi/duckdb-contract.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';

export interface OtherTask {
  task: string;
  writes: string[];
  /** The tables that it sees as they are published. */
  reads: string[];
}

export const unseenWarnings = (task: string, others: readonly OtherTask[], built: readonly string[]): string[] =>
  others.flatMap(({ task: reader, reads }) => {
    const table = reads.map(jobTableName).find((name) => built.includes(name));
    return table ? `task ${reader} reads ${table} as it was before this run; for the new rows, give it "needs: ${task}"` : [];
  });

/** The diff of a trial would suggest that a change of an incremental model has no effect. */
export function trialWarnings(task: string, { stored }: GivenDatabase, { built }: DatabaseResult): string[] {
  const kept = built.filter(({ table, kind, state }) => kind === 'incremental' && state === 'built' && Object.hasOwn(stored, table));
  if (kept.length === 0) return [];
  const tables = briefly(kept.map(({ table }) => table));
  return [`the earlier rows of ${tables} are not computed again; to try a change on all rows, use job submit --trial --rebuild ${task}`];
}

export const abandonedWarnings = (tables: readonly string[]): string[] =>
  tables.length === 0
    ? []
    : [`the project no longer builds ${briefly(tables)}, whose readers get old rows; drop that in SQL once nothing needs it`];
