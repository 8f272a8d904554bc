/** A job that is terminated, times out or has an invalid document can't report its end, so Shennong polls Temporal for these (`abruptEnds`). */
import type { Database } from '../base/database.ts';
import { hasEndRecord } from './job-records.ts';
import type { JobRecord, JobRunsPort } from './jobs-contract.ts';

/** The first poll after a start looks back this far, which is how long jobs keep retrying to write their own records. */
const FIRST_LOOKBACK_MS = 7 * 86_400_000;
/** Overlap between polls: Temporal's lists can lag behind, and its clock can differ from ours. */
const LOOKBACK_MS = 300_000;

/** @returns a function that records newly ended runs. Calls can overlap, since a run is recorded only once */
export function createEndRecorder(db: Database, jobRuns: JobRunsPort, record: (record: JobRecord) => Promise<void>): () => Promise<void> {
  let sinceMs = Date.now() - FIRST_LOOKBACK_MS;
  return async () => {
    const nowMs = Date.now();
    let failure: unknown;
    for await (const { runId, read } of jobRuns.abruptEnds(sinceMs)) {
      if (await hasEndRecord(db, runId)) continue;
      // A run that can't be read must not hold up the others.
      await read()
        .then(record)
        .catch((error) => {
          failure ??= error;
        });
    }
    if (failure !== undefined) throw failure;
    sinceMs = Math.max(sinceMs, nowMs - LOOKBACK_MS);
  };
}
