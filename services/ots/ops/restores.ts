/**
 * DynamoDB's calls for point-in-time recovery. The WAL archive of OTS's database covers all tables, so any can be restored, even a deleted one. So
 * enabling recovery for a table only checks that there is an archive, and records the time (`recoverySinceMs`) for `DescribeContinuousBackups`. A
 * restore is stored as a task, and `wakeWork` wakes the loop that starts the task's workflow.
 */
import { randomUUID } from 'node:crypto';
import { BackupError } from '../../backup/client.ts';
import { inTransaction } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import { type OtsCode, OtsError } from '../contract.ts';
import { describeTable } from '../core/describe.ts';
import { tableNameOf } from '../core/requests/common.ts';
import { parseRestore, restoredDefinition, UNKNOWN_SOURCE } from '../core/requests/restore-table.ts';
import type { Table } from '../core/table.ts';
import { flushArchive, newestRestorableRange, pinRestorePoint, type TableArchive } from '../restore/archive.ts';
import type { RestoreState } from '../restore/task.ts';
import { insertTable } from '../store/catalogue.ts';
import { insertTask, listOpenTasks } from '../store/tasks.ts';
import { ANY_RIGHT, type Call, type Operation, type Right, requireRight } from './call.ts';
import { changeTableAsAdmin } from './tables.ts';

const DAY_MS = 86_400_000;
/** Limit on concurrent restores: each needs a Postgres with a copy of the whole database. */
const RESTORES_MAX = 4;
const NO_ARCHIVE =
  'The database of the tables is not archived. Begin with: feitian archive start PLACE. If the cluster uses the server of FEITIAN_DATABASE_URL, ' +
  'restore with the tools of that server, or keep the tables in a database of RDS (see: feitian ots use --help)';

async function existingTable(call: Call, rights: readonly Right[], name: string): Promise<Table> {
  requireRight(call, rights, name);
  const table = await call.store.findTable(name);
  if (!table) throw new OtsError('TableNotFoundException', `Table not found: ${name}`);
  return table;
}

/** Runs `use` with the WAL archive. If that is missing, incomplete or unreadable, throws an OtsError with this `code`. */
async function withArchive<T>(call: Call, code: OtsCode, use: (archive: TableArchive) => Promise<T>): Promise<T> {
  try {
    const archive = await call.archive?.();
    if (!archive) throw new OtsError(code, NO_ARCHIVE);
    if (!(await newestRestorableRange(archive)))
      throw new OtsError(code, `The archive in ${archive.store.location} has no complete base backup. See: feitian status`);
    return await use(archive);
  } catch (cause) {
    if (hasCode(cause, 'NoMoment')) throw new OtsError('InvalidRestoreTimeException', cause.reason, { cause });
    throw cause instanceof BackupError ? new OtsError(code, `The archive cannot be read: ${cause.reason}`, { cause }) : cause;
  }
}

async function describeBackups(call: Call, { createdAtMs, recoverySinceMs }: Table): Promise<object> {
  const archive = await call.archive?.();
  const restorable = archive && (await newestRestorableRange(archive));
  const answer = (PointInTimeRecoveryDescription: object): object => ({
    ContinuousBackupsDescription: { ContinuousBackupsStatus: restorable ? 'ENABLED' : 'DISABLED', PointInTimeRecoveryDescription },
  });
  if (!archive || !restorable || recoverySinceMs === undefined) return answer({ PointInTimeRecoveryStatus: 'DISABLED' });
  // For a table newer than the archive, the time when it was completely filled is unknown, but is no later than `recoverySinceMs`.
  const fromMs = createdAtMs < restorable.fromMs ? restorable.fromMs : recoverySinceMs;
  return answer({
    PointInTimeRecoveryStatus: 'ENABLED',
    RecoveryPeriodInDays: Math.floor(archive.keepMs / DAY_MS) || undefined,
    ...(fromMs <= restorable.toMs && { EarliestRestorableDateTime: fromMs / 1_000, LatestRestorableDateTime: restorable.toMs / 1_000 }),
  });
}

const describeContinuousBackups: Operation = async (call, fields) =>
  describeBackups(call, await existingTable(call, ANY_RIGHT, tableNameOf(fields)));

const updateContinuousBackups: Operation = async (call, fields) => {
  const name = tableNameOf(fields);
  const given = fields.require('PointInTimeRecoverySpecification').object('PointInTimeRecoverySpecification');
  const isEnabled = given?.require('PointInTimeRecoveryEnabled').boolean('PointInTimeRecoveryEnabled');
  const days = given?.integer('RecoveryPeriodInDays', { min: 1, max: 35 });
  fields.throwIfInvalid();
  await existingTable(call, ['admin'], name);
  const setRecoverySince = (sinceMs: (table: Table) => number | undefined): Promise<Table> =>
    changeTableAsAdmin(call, name, (table) => ({ ...table, recoverySinceMs: sinceMs(table) }));
  if (!isEnabled) return describeBackups(call, await setRecoverySince(() => undefined));
  return withArchive(call, 'ContinuousBackupsUnavailableException', async (archive) => {
    if (days !== undefined && days * DAY_MS > archive.keepMs)
      throw new OtsError(
        'ContinuousBackupsUnavailableException',
        `The archive keeps less than ${days} days. Change that with: ${archive.keepCommand(days)}`,
      );
    const table = await setRecoverySince(({ recoverySinceMs }) => recoverySinceMs ?? call.nowMs());
    await flushArchive(archive);
    return describeBackups(call, table);
  });
};

const restoreTableToPointInTime: Operation = async (call, fields) => {
  const { source, target, targetTime, overrides } = parseRestore(fields);
  requireRight(call, ['read', 'admin'], source);
  requireRight(call, ['admin'], target);
  const { store } = call;
  const nameTakenError = (): OtsError => new OtsError('TableAlreadyExistsException', `Table already exists: ${target}`);
  if (await store.findTable(target)) throw nameTakenError();
  const sourceTable = await store.findTable(source);
  if (!sourceTable && targetTime === 'latest')
    throw new OtsError('TableNotFoundException', `Table not found: ${source}. To restore a deleted table, give a time before its deletion`);
  if (targetTime !== 'latest' && targetTime > call.nowMs())
    throw new OtsError('InvalidRestoreTimeException', `${new Date(targetTime).toISOString()} is in the future`);
  if ((await listOpenTasks(store.db)).filter(({ kind }) => kind === 'restore').length >= RESTORES_MAX)
    throw new OtsError('LimitExceededException', `${RESTORES_MAX} tables are being restored. Wait until one of them is done`);
  const restorePoint = await withArchive(call, 'PointInTimeRecoveryUnavailableException', (archive) =>
    pinRestorePoint(archive, targetTime),
  );
  // Only the replay of the WAL shows which keys and indexes the table had. Until then, the new table has the source's current keys.
  const identity = { uuid: randomUUID(), createdAtMs: call.nowMs() };
  const definition = {
    ...restoredDefinition(sourceTable ?? UNKNOWN_SOURCE, { ...overrides, global: [], local: [] }, identity),
    restoredFrom: { name: source, momentMs: restorePoint.ms },
  };
  const table = await inTransaction(store.db, async (tx) => {
    const made = await insertTable(tx, target, definition);
    await insertTask(tx, made.uuid, 'restore', {
      source,
      target: { id: made.id, name: target },
      moment: restorePoint,
      overrides,
    } satisfies RestoreState);
    return made;
  }).catch((error) => {
    throw hasCode(error, 'ResourceInUseException') ? nameTakenError() : error;
  });
  call.log.info({ source, table: target, momentMs: restorePoint.ms, task: table.uuid, by: call.caller.name }, 'ots.restore_begun');
  call.wakeWork();
  return { TableDescription: describeTable(table, new Map()) };
};

export const RESTORE_CALLS: Readonly<Record<string, Operation>> = {
  DescribeContinuousBackups: describeContinuousBackups,
  UpdateContinuousBackups: updateContinuousBackups,
  RestoreTableToPointInTime: restoreTableToPointInTime,
};
