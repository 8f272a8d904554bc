import type { Database } from '../base/database.ts';
import type { LineageClient, LineageReader } from './client.ts';
import type { LineageContext, LocationRights } from './context.ts';
import { ALL_RIGHTS } from './context.ts';
import { describe } from './ops/describe.ts';
import { liveOutputs } from './ops/live-outputs.ts';
import { publishersOf } from './ops/publishers-of.ts';
import { readersOf } from './ops/readers-of.ts';
import { recordsOfJob } from './ops/records-of-job.ts';
import { stepsOfRun } from './ops/steps-of-run.ts';
import { tableStates } from './ops/tables.ts';
import { withSnapshot } from './snapshot.ts';
import type { Storage } from './storage-contract.ts';

/** Lineage for a role, straight from the database. Its key has no rights on SQL tables, so the service would withhold their records. */
export function localLineage(
  db: Database,
  storage: Storage,
  cluster: string,
  rights: LocationRights = ALL_RIGHTS,
): LineageReader & Pick<LineageClient, 'publishersOf' | 'describe' | 'tableStates'> {
  const read = <Reply>(op: (context: LineageContext) => Promise<Reply>): Promise<Reply> =>
    withSnapshot(db, storage, (snapshot) => op({ snapshot, cluster, ...rights }));
  return {
    recordsOfJob: (request) => read((context) => recordsOfJob(context, request)),
    readersOf: (request) => read((context) => readersOf(context, request)),
    liveOutputs: (request) => read((context) => liveOutputs(context, request)),
    stepsOfRun: (request) => read((context) => stepsOfRun(context, request)),
    describe: (request) => read((context) => describe(context, request)),
    tableStates: (request) => read((context) => tableStates(context, request)),
    publishersOf: (request) => read((context) => publishersOf(context, request)),
  };
}
