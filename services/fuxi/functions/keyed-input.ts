/** Reads the input of a function with `cache.by`, which has one row for each key (core/plan/key-stages.ts). */

import type { DuckDBConnection } from '@duckdb/node-api';
import { KeyBatches, type KeyBatchLimits } from '../core/node/key-batches.ts';

/** The rows that the function gets. */
export const MEMBER_ROWS = '(select member.* from (select unnest(members) as member from input))';

export interface InputKeys {
  batches: KeyBatches;
  /** Empty unless keys may be rejected. */
  names: string[];
}

export interface KeyOptions {
  limits: KeyBatchLimits;
  needsNames: boolean;
}

export async function readKeys(connection: DuckDBConnection, { limits, needsNames }: KeyOptions): Promise<InputKeys> {
  const keys: InputKeys = { batches: new KeyBatches(limits), names: [] };
  const result = await connection.stream(`select len(members)::double, size::double, ${needsNames ? 'key' : 'null'} from input`);
  for await (const chunk of result.yieldRows())
    for (const [rows, bytes, name] of chunk) {
      keys.batches.add(rows as number, bytes as number);
      if (needsNames) keys.names.push(name as string);
    }
  return keys;
}
