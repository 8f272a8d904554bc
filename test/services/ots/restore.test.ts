import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { paginateScan, type RestoreTableToPointInTimeInput } from '@aws-sdk/client-dynamodb';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { migrateDatabase } from '../../../infra/database.ts';
import { writeArchiveSettings } from '../../../infra/postgres/archive/settings.ts';
import { otsHost } from '../../../infra/roles/ots.ts';
import { publicDirectory } from '../../../infra/setup/postgres.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { sendSignal } from '../../../services/base/process.ts';
import { Fields } from '../../../services/ots/core/fields.ts';
import { parseRestore, restoredDefinition } from '../../../services/ots/core/requests/restore-table.ts';
import { ownArchive } from '../../../services/ots/restore/own-archive.ts';
import { Replays } from '../../../services/ots/restore/replays.ts';
import { workHandlers } from '../../../services/ots/work/handlers.ts';
import { eventually } from '../../helpers/eventually.ts';
import { ArchivedDatabase } from '../../infra/archive/archived-database.ts';
import { clientsOf, openFrontend } from './frontend-under-test.ts';

type Opened = Awaited<ReturnType<typeof open>>;
let database: ArchivedDatabase;
let dataDir: string;
let one: Opened;
let isArchived = true;
/** When `carts` had these items. It was damaged afterwards, and `gone` was deleted. */
let then: Date;
let items: object[];

async function open(nowMs = Date.now) {
  const machine = otsHost(dataDir, database.clusterDir);
  const replays = new Replays(machine, silentLogger);
  const archive = async () =>
    isArchived ? ownArchive(machine, { cluster: 'local', url: database.url, db: opened.front.store.db }) : undefined;
  const opened: Awaited<ReturnType<typeof openFrontend>> = await openFrontend(database.url, { replays, archive, nowMs });
  return { ...opened, close: () => replays.close().then(opened.close) };
}

const BY_OWNER = {
  IndexName: 'by-owner',
  KeySchema: [{ AttributeName: 'owner', KeyType: 'HASH' as const }],
  Projection: { ProjectionType: 'ALL' as const },
};
const create = (TableName: string) =>
  one.client.createTable({
    TableName,
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [
      { AttributeName: 'id', AttributeType: 'N' },
      { AttributeName: 'owner', AttributeType: 'S' },
    ],
    GlobalSecondaryIndexes: [BY_OWNER],
    BillingMode: 'PAY_PER_REQUEST',
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
    Tags: [{ Key: 'team', Value: 'shop' }],
  });

async function scan(TableName: string, IndexName?: string): Promise<object[]> {
  const all: object[] = [];
  for await (const { Items = [] } of paginateScan({ client: one.client }, { TableName, IndexName })) all.push(...Items);
  return all;
}

/** @returns the task */
async function begin(TargetTableName: string, more: Partial<RestoreTableToPointInTimeInput> = {}): Promise<string> {
  const answer = await one.client.restoreTableToPointInTime({ SourceTableName: 'carts', TargetTableName, RestoreDateTime: then, ...more });
  return answer.TableDescription!.TableId!;
}

const step = ({ front }: Opened, task: string, cursor?: string) =>
  workHandlers(front).step({ kind: 'restore', work: { user: 'test', task }, cursor, stepMs: 0 }, undefined as never);

const abandon = ({ front }: Opened, task: string) =>
  workHandlers(front).abandon({ kind: 'restore', task, reason: 'it failed', isCancelled: false }, undefined as never);

/** Copies the first items. @returns the cursor */
const firstItems = (task: string): Promise<string> =>
  eventually(async () => (await step(one, task)).cursor ?? Promise.reject(new Error('the replay goes on')));

async function scratch(): Promise<string[]> {
  const own = async (parent: string) =>
    (await readdir(parent)).filter((name) => name.startsWith(`past-${process.pid}-`)).map((name) => join(parent, name));
  return [...(await own(dataDir)), ...(await own(await publicDirectory()))];
}

beforeAll(async () => {
  [database, dataDir] = await Promise.all([ArchivedDatabase.start(), mkdtemp(join(tmpdir(), 'feitian-test-restore-'))]);
  writeArchiveSettings(database.clusterDir, { directory: database.backups, keepMs: 7 * 86_400_000 });
  await migrateDatabase(database.url);
  one = await open();
  for (const name of ['carts', 'gone']) await create(name);
  await one.client.updateTimeToLive({ TableName: 'carts', TimeToLiveSpecification: { AttributeName: 'until', Enabled: true } });
  const itemOf = (id: number) => ({
    id: { N: `${id}` },
    owner: { S: `owner\0${id % 7}` },
    bytes: { B: randomBytes(id < 5 ? 390_000 : 9) },
  });
  await Promise.all(Array.from({ length: 450 }, (_, id) => one.client.putItem({ TableName: 'carts', Item: itemOf(id) })));
  await one.client.putItem({ TableName: 'gone', Item: { id: { N: '9007199254740993' } } });
  items = await scan('carts');
  then = new Date(await database.write('then'));
  await one.client.deleteItem({ TableName: 'carts', Key: { id: { N: '1' } } });
  await one.client.putItem({ TableName: 'carts', Item: { id: { N: '2' } } });
  await one.client.updateTable({ TableName: 'carts', GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'by-owner' } }] });
  await one.client.deleteTable({ TableName: 'gone' });
});
afterEach(async () => {
  isArchived = true;
  expect(await scratch()).toEqual([]);
});
afterAll(async () => {
  await one?.close();
  await database?.remove();
  await rm(dataDir, { recursive: true, force: true });
});

test('the new table has the items and indexes of that point in time, and no stream, time to live or tags', async () => {
  const task = await begin('copy');
  expect((await one.client.describeTable({ TableName: 'copy' })).Table).toMatchObject({
    TableStatus: 'CREATING',
    RestoreSummary: { RestoreDateTime: then, RestoreInProgress: true },
  });
  const cursor = await firstItems(task);
  await expect(scan('copy')).rejects.toMatchObject({ name: 'ResourceNotFoundException' });
  // All steps are repeated from the beginning.
  expect(await one.work('restore', { task })).toMatchObject({ objects: 450, message: `copy has what carts had at ${then.toISOString()}` });
  expect(await scan('copy')).toEqual(items);
  expect(await scan('copy', 'by-owner')).toHaveLength(450);
  const { Table } = await one.client.describeTable({ TableName: 'copy' });
  expect(Table).toMatchObject({
    TableStatus: 'ACTIVE',
    ItemCount: 450,
    GlobalSecondaryIndexes: [{ IndexStatus: 'ACTIVE', ItemCount: 450 }],
  });
  expect(Table!.StreamSpecification).toBeUndefined();
  expect((await one.client.describeTimeToLive({ TableName: 'copy' })).TimeToLiveDescription).toEqual({ TimeToLiveStatus: 'DISABLED' });
  expect((await one.client.listTagsOfResource({ ResourceArn: Table!.TableArn })).Tags).toEqual([]);
  expect(await step(one, task, cursor)).toMatchObject({ done: true, objects: 0 });
});

test('a deleted table is restored, with the overrides of the request', async () => {
  const ProvisionedThroughputOverride = { ReadCapacityUnits: 3, WriteCapacityUnits: 4 };
  const overrides = { GlobalSecondaryIndexOverride: [], BillingModeOverride: 'PROVISIONED' as const, ProvisionedThroughputOverride };
  await one.work('restore', { task: await begin('gone', { SourceTableName: 'gone', ...overrides }) });
  expect(await scan('gone')).toEqual([{ id: { N: '9007199254740993' } }]);
  const { Table } = await one.client.describeTable({ TableName: 'gone' });
  expect(Table).toMatchObject({ AttributeDefinitions: [{ AttributeName: 'id' }], ProvisionedThroughput: ProvisionedThroughputOverride });
  expect(Table!.GlobalSecondaryIndexes).toBeUndefined();
});

test('the latest time has every write before the call and none after it, also if the replay is killed and another frontend takes over', async () => {
  await one.client.putItem({ TableName: 'carts', Item: { id: { N: '1000' } } });
  const latest = await scan('carts');
  const task = await begin('latest', { RestoreDateTime: undefined, UseLatestRestorableTime: true });
  await one.client.putItem({ TableName: 'carts', Item: { id: { N: '1001' } } });
  await database.archivedTo(await database.write('later'));
  const cursor = await firstItems(task);
  const pids = await Promise.all((await scratch()).map((path) => readFile(join(path, 'data/postmaster.pid'), 'utf8').catch(() => '')));
  const pid = Number.parseInt(pids.join(''), 10);
  process.kill(pid, 'SIGQUIT');
  await eventually(() => expect(sendSignal(pid, 0)).toBe(false));
  await expect(step(one, task, cursor)).rejects.not.toMatchObject({ code: 'WorkFailed' });
  let aheadMs = 0;
  const other = await open(() => Date.now() + aheadMs);
  try {
    expect(await step(other, task, cursor)).toMatchObject({ objects: 0, cursor });
    expect(await scratch()).toEqual([]);
    aheadMs = 60_000;
    await other.work('restore', { task });
  } finally {
    await other.close();
  }
  expect(await scan('latest')).toEqual(latest);
});

test('a restore that another frontend abandons leaves no table, no Postgres and no files', async () => {
  const task = await begin('half');
  await firstItems(task);
  const other = await open();
  await abandon(other, task).finally(other.close);
  await expect(one.client.describeTable({ TableName: 'half' })).rejects.toMatchObject({ name: 'ResourceNotFoundException' });
  await expect(step(one, task)).rejects.toMatchObject({ code: 'WorkFailed', reason: 'it failed' });
  await eventually(async () => expect(await scratch()).toEqual([]));
});

test('a restore fails with the reason if there was no such table', async () => {
  const task = await begin('never', { SourceTableName: 'catrs' });
  await expect(one.work('restore', { task })).rejects.toMatchObject({
    code: 'WorkFailed',
    reason: expect.stringContaining('no table catrs at'),
  });
  await abandon(one, task);
});

test('an override must be an index that the source had', async () => {
  const source = (await one.front.store.findTable('copy'))!;
  const withOverride = (index: object) => {
    const request = { SourceTableName: 'copy', TargetTableName: 'new', RestoreDateTime: 1, GlobalSecondaryIndexOverride: [index] };
    return restoredDefinition(source, parseRestore(new Fields(request)).overrides, { uuid: '', createdAtMs: 0 });
  };
  expect(withOverride(BY_OWNER).indexes).toMatchObject([{ name: 'by-owner' }]);
  expect(() => withOverride({ ...BY_OWNER, Projection: { ProjectionType: 'KEYS_ONLY' } })).toThrow('had no global index by-owner');
});

test('a restore fails with the reason if the archive is damaged', async () => {
  const path = join(
    database.backups,
    (await readdir(database.backups, { recursive: true })).find((name) => name.endsWith('files.tar.gz'))!,
  );
  const whole = await readFile(path);
  await writeFile(path, whole.subarray(0, 50_000));
  const task = await begin('damaged');
  try {
    await expect(one.work('restore', { task })).rejects.toMatchObject({
      code: 'WorkFailed',
      reason: expect.stringContaining('cannot be used'),
    });
  } finally {
    await writeFile(path, whole);
  }
  await abandon(one, task);
});

test.each<[string, Partial<RestoreTableToPointInTimeInput>, string]>([
  ['InvalidRestoreTimeException', { RestoreDateTime: new Date(0) }, 'The archive has 20'],
  ['InvalidRestoreTimeException', { RestoreDateTime: new Date('2999-01-01') }, 'in the future'],
  ['TableAlreadyExistsException', { TargetTableName: 'carts' }, 'carts'],
  ['TableNotFoundException', { SourceTableName: 'none', RestoreDateTime: undefined, UseLatestRestorableTime: true }, 'before its deletion'],
  ['ValidationException', { UseLatestRestorableTime: true }, 'Exactly one'],
  ['ValidationException', { SourceTableName: undefined }, 'Exactly one'],
])('%s: %j', async (name, request, text) => {
  await expect(begin('refused', request)).rejects.toMatchObject({ name, message: expect.stringContaining(text) });
});

test.each([
  ['carts.read', 'ots://local/denied:admin'],
  ['denied.admin', 'ots://local/carts:read'],
])('a key with only %s lacks %s', async (key, right) => {
  const { client } = clientsOf(one.endpoint, key);
  const asked = client.restoreTableToPointInTime({ SourceTableName: 'carts', TargetTableName: 'denied', RestoreDateTime: then });
  await expect(asked.finally(() => client.destroy())).rejects.toThrow(right);
});

test('recovery is enabled only with an archive that keeps enough, and is described with its times', async () => {
  const enable = (RecoveryPeriodInDays?: number) =>
    one.client.updateContinuousBackups({
      TableName: 'carts',
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays },
    });
  const described = async () => (await one.client.describeContinuousBackups({ TableName: 'carts' })).ContinuousBackupsDescription!;
  const off = { PointInTimeRecoveryDescription: { PointInTimeRecoveryStatus: 'DISABLED' } };
  expect(await described()).toEqual({ ContinuousBackupsStatus: 'ENABLED', ...off });
  await expect(enable(8)).rejects.toThrow('--keep 8d');
  await enable();
  await database.archivedTo(await database.write('enabled'));
  const recovery = (await described()).PointInTimeRecoveryDescription!;
  expect(recovery).toMatchObject({ PointInTimeRecoveryStatus: 'ENABLED', RecoveryPeriodInDays: 7 });
  expect(recovery.EarliestRestorableDateTime!.getTime()).toBeGreaterThan(then.getTime());
  await eventually(async () =>
    expect((await described()).PointInTimeRecoveryDescription!.LatestRestorableDateTime).toEqual(
      new Date(database.status.moments![0]!.toMs),
    ),
  );
  isArchived = false;
  expect(await described()).toEqual({ ContinuousBackupsStatus: 'DISABLED', ...off });
  const message = expect.stringContaining('feitian archive start');
  await expect(enable()).rejects.toMatchObject({ name: 'ContinuousBackupsUnavailableException', message });
  await expect(begin('refused')).rejects.toMatchObject({ name: 'PointInTimeRecoveryUnavailableException', message });
});
