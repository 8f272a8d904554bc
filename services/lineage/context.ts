/** The context of lineage's RPC handlers, and the conversion of stored records to replies, without details that the caller may not read. */

import { tryOr } from '../base/errors.ts';
import { memoize } from '../base/memoize.ts';
import { versionsByName } from '../fuxi/record-contract.ts';
import type { Checked } from './check-records.ts';
import type { CheckedRecord, LineageRecord } from './contract.ts';
import { freshnessOf } from './core/freshness.ts';
import { isOfConnection } from './core/locations.ts';
import type { StoredRecord } from './read-records.ts';
import type { Snapshot } from './snapshot.ts';
import type { Storage } from './storage-contract.ts';

export interface LineageContext {
  snapshot: Snapshot;
  cluster: string;
  mayRead(location: string): boolean;
  /** Listing a connection's bucket uses its credentials, which needs more than seeing the names that a job has recorded. */
  mayList(location: string): boolean;
}

export type LocationRights = Pick<LineageContext, 'mayRead' | 'mayList'>;

export function locationRights(
  storage: Storage,
  cluster: string,
  allows: (operation: string, resource: string) => boolean,
): LocationRights {
  const may = (operation: string, location: string): boolean =>
    tryOr(() => storage.permissionResources(location, cluster), []).some((resource) => allows(operation, resource));
  const mayList = (location: string): boolean => may(isOfConnection(location) ? 'run' : 'read', location);
  return { mayList, mayRead: memoize((location: string) => may('read', location) || mayList(location)) };
}

export const ALL_RIGHTS: LocationRights = { mayRead: () => true, mayList: () => true };

export function publicRecord(record: StoredRecord): LineageRecord {
  const { job, quotaGroup, workflowId, runId, date, period, isDated, parameters, output, version, publishedAt, task, programs } = record;
  const run = {
    job,
    quotaGroup,
    workflowId,
    runId,
    date,
    period,
    isDated,
    parameters,
    ...(record.parentRunId && { parentRunId: record.parentRunId }),
  };
  return {
    ...run,
    output,
    version,
    publishedAtMs: publishedAt.getTime(),
    task,
    ...(record.mode && { mode: record.mode }),
    ...(record.key && { key: record.key }),
    programs: Object.fromEntries(Object.entries(programs).map(([name, versions]) => [name, versionsByName(versions)])),
    ...(record.description && { description: record.description }),
  };
}

export const checkedRecord = ({ mayRead }: LineageContext, { record, reasons, ownInputs, isFedBack }: Checked): CheckedRecord => ({
  ...publicRecord(record),
  ...(ownInputs.length > 0 && { ownInputs: ownInputs.filter(({ location }) => mayRead(location)) }),
  ...(isFedBack && { isFedBack }),
  ...(record.abandonedBy && { isAbandoned: true }),
  ...(record.merges?.hasOtherRows && { hasEarlierRows: true }),
  freshness: freshnessOf(reasons),
  reasons: reasons.map(({ location, ...reason }) =>
    mayRead(location) ? reason : { kind: reason.kind, ...(reason.deletion && { deletion: reason.deletion }) },
  ),
});
