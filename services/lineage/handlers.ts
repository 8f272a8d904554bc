/** The RPC handlers of lineage. Each call reads one database snapshot, and sees only the locations that its caller may read. */

import { type Database, isDatabaseUnavailable } from '../base/database.ts';
import type { CallContext, Implementation } from '../kuafu/contract.ts';
import { implement, unavailableWhile } from '../kuafu/server.ts';
import type { LineageContext } from './context.ts';
import { locationRights } from './context.ts';
import { LineageError, lineageService } from './contract.ts';
import { checkExamples } from './ops/check-examples.ts';
import { describe } from './ops/describe.ts';
import { liveOutputs } from './ops/live-outputs.ts';
import { publishersOf } from './ops/publishers-of.ts';
import { readersOf } from './ops/readers-of.ts';
import { recordsOfJob } from './ops/records-of-job.ts';
import { stepsOfRun } from './ops/steps-of-run.ts';
import { tablePublishers, tableStates } from './ops/tables.ts';
import { withSnapshot } from './snapshot.ts';
import type { Storage } from './storage-contract.ts';

/** The maximum size of a reply, measured as JSON. Kuafu's limit is 8 MiB of MessagePack, which is more compact. */
const REPLY_BYTES_MAX = 8_000_000;

/** Errors: TooManyRecords. */
export function assertReplyFits(reply: unknown): void {
  if (Buffer.byteLength(JSON.stringify(reply)) > REPLY_BYTES_MAX)
    throw new LineageError('TooManyRecords', 'the lineage has more than 8 MB; ask for fewer days, or for one directory or partition');
}

export function implementLineage(db: Database, storage: Storage, cluster: string): Implementation {
  const guard = unavailableWhile(isDatabaseUnavailable, 'Postgres');
  const handle =
    <Request, Reply>(op: (context: LineageContext, request: Request) => Promise<Reply>) =>
    async (request: Request, { caller }: CallContext): Promise<Reply> => {
      const rights = locationRights(storage, cluster, (operation, resource) => caller.refusal(operation, resource) === undefined);
      const reply = await guard(() => withSnapshot(db, storage, (snapshot) => op({ snapshot, cluster, ...rights }, request)))(request);
      assertReplyFits(reply);
      return reply;
    };
  return implement(lineageService, {
    describe: handle(describe),
    recordsOfJob: handle(recordsOfJob),
    readersOf: handle(readersOf),
    liveOutputs: handle(liveOutputs),
    stepsOfRun: handle(stepsOfRun),
    checkExamples: handle(checkExamples),
    publishersOf: handle(publishersOf),
    tablePublishers: handle(tablePublishers),
    tableStates: handle(tableStates),
  });
}
