import { readSeries, type Span, spanFor } from '../archive/client.ts';
import { addressBelow, openStore, PanguStore } from '../backup/client.ts';
import type { BackupStore } from '../backup/contract.ts';
import { hasCode } from '../base/errors.ts';
import type { PanguClient } from '../pangu/contract.ts';
import { BACKUPS_DIRECTORY, type Backups, RdsError } from './contract.ts';

export function backupStoreOf({ id, backups }: Backups, pangu: PanguClient): BackupStore {
  return backups === undefined ? new PanguStore(pangu, `${BACKUPS_DIRECTORY}/${id}`) : openStore(addressBelow(backups, id));
}

/** Finds the span (base backup and WAL) that can restore a point in time. Errors: NoMoment, with times in UTC, as the user may be elsewhere. */
export async function findSpan(store: BackupStore, pointInTime: number | 'latest'): Promise<Span> {
  try {
    return spanFor(await readSeries(store), pointInTime, (ms) => new Date(ms).toISOString());
  } catch (cause) {
    throw hasCode(cause, 'NoMoment') ? new RdsError('NoMoment', cause.reason, { cause }) : cause;
  }
}
