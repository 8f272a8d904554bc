import { eq } from 'drizzle-orm';
import type { Queryable } from '../base/database.ts';
import type { RunDatasets } from '../shennong/jobs-contract.ts';
import { readRecords } from './read-records.ts';
import { records } from './tables.ts';

/** Lists the locations that a run has read and published, for its OpenLineage events. */
export async function runDatasets(db: Queryable, runId: string): Promise<RunDatasets> {
  const found = await readRecords(db, eq(records.runId, runId));
  return {
    inputs: [...new Set(found.flatMap(({ inputs }) => inputs.map(({ root }) => root)))],
    outputs: [...new Set(found.map(({ location }) => location))],
  };
}
