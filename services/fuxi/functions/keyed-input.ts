/** Reads the input of a function with `cache.by`, which has one row for each key (core/plan/key-stages.ts). */

import type { DuckDBConnection } from '@duckdb/node-api';
import { KeyBatches, type KeyBatchLimits } from '../core/node/key-batches.ts';
import type { RowRange } from '../files/journal.ts';
import type { SavedCall } from '../files-contract.ts';
import { describeRows } from './write-table.ts';

/** The rows that the function gets. */
export const MEMBER_ROWS = '(select member.* from (select unnest(members) as member from input))';

export interface InputKeys {
  batches: KeyBatches;
  /** The text of each key. */
  names: string[];
  /** The hash of each key's rows. Empty if release 0.4 has planned the input. */
  contents: string[];
  /** The keys that an earlier run has rejected with the same rows. */
  rejectedBefore: Set<number>;
}

export async function readKeys(connection: DuckDBConnection, limits: KeyBatchLimits): Promise<InputKeys> {
  const keys: InputKeys = { batches: new KeyBatches(limits), names: [], contents: [], rejectedBefore: new Set() };
  const columns = (await describeRows(connection, 'input')).map(({ name }) => name);
  const orNull = (column: string): string => (columns.includes(column) ? column : 'null');
  const result = await connection.stream(
    `select len(members)::double, size::double, key, ${orNull('content')}::varchar, ${orNull('was_rejected')} from input`,
  );
  for await (const chunk of result.yieldRows())
    for (const [rows, bytes, name, content, wasRejected] of chunk) {
      if (wasRejected) keys.rejectedBefore.add(keys.batches.count);
      keys.batches.add(rows as number, bytes as number);
      keys.names.push(name as string);
      if (content) keys.contents.push(content as string);
    }
  return keys;
}

/** What a journal records of the keys `[from, to)`. */
export const keysOfCall = ({ names, contents }: InputKeys, { from, to }: RowRange): SavedCall['keys'] =>
  contents.slice(from, to).map((content, i) => [names[from + i]!, content]);
