import { mkdtemp, rm, truncate } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { inSnapshot } from '../../../infra/backup/dump-database.ts';
import { endSessions } from '../../../infra/backup/restore-nuwa.ts';
import { type Snapshots, whileWorkflowsWait, withSnapshots } from '../../../infra/backup/snapshots.ts';
import { checkTemporalDump, dumpTemporal, loadTemporal, temporalUrlOf } from '../../../infra/backup/temporal-dump.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { assertRoom } from '../../../infra/hosts/backup/check-restore.ts';
import { changesToForgetNodes } from '../../../infra/hosts/backup/forget-nodes.ts';
import { databaseNames } from '../../../infra/temporal-server/database-url.ts';
import { withSql } from '../../../infra/temporal-server/setup-lock.ts';
import { DirectoryStore } from '../../../services/backup/client.ts';
import { volumeSetPath } from '../../../services/dayu/core/volumes.ts';
import { encode } from '../../../services/hosts/client.ts';
import { CONTROL_PATH } from '../../../services/hosts/contract.ts';
import { applyBatch } from '../../../services/nuwa/core/tree/apply.ts';
import { unpackBytes } from '../../../services/nuwa/core/tree/bytes.ts';
import type { Command } from '../../../services/nuwa/core/tree/command.ts';
import { nodeRows } from '../../../services/nuwa/core/tree/snapshot.ts';
import { newState } from '../../../services/nuwa/core/tree/state.ts';
import { loadSnapshot, writeSnapshot } from '../../../services/nuwa/log/snapshot-file.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';

let dir: string;
beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'feitian-test-host-backup-'));
  return () => rm(dir, { recursive: true, force: true });
});

/** The tables stand for Temporal's. test/cluster/host-backup/host-backup.test.ts uses the real server. */
describe('three databases', () => {
  let server: TestPostgres;
  let urls: Snapshots['ids'];
  beforeAll(async () => {
    server = await withPostgres();
    for (const name of Object.values(databaseNames(server.url))) await withSql(server.url, (sql) => sql`create database ${sql(name)}`);
    urls = { feitian: server.url, temporal: temporalUrlOf(server.url), visibility: temporalUrlOf(server.url, 'visibility') };
    const tables = `create table shards as select 1 as id; create table steps (n serial);
      create table cluster_membership as select '10.0.0.1' as address; create table feitian_versions as select '1.32.0' as schema`;
    for (const url of Object.values(urls)) await withSql(url, (sql) => sql.unsafe(tables));
  });
  afterAll(() => server?.stop());

  const STEP = 'select from shards for share; insert into steps default values';
  const stepsIn = (kind: keyof typeof urls, ids?: typeof urls): Promise<number> =>
    inSnapshot(urls[kind], ids?.[kind], async (sql) => (await sql`select from steps`).length);

  it('have snapshots in which the effects of a workflow are at most one activity ahead of its history', async () => {
    let isRunning = true;
    const workflow = withSql(urls.feitian, (effects) =>
      withSql(urls.temporal, async (history) => {
        while (isRunning) for (const sql of [effects, history]) await sql.unsafe(STEP);
      }),
    );
    try {
      for (let round = 0; round < 5; round++)
        expect([0, 1]).toContain(
          await withSnapshots(server.url, async ({ ids }) => (await stepsIn('feitian', ids)) - (await stepsIn('temporal', ids))),
        );
    } finally {
      isRunning = false;
      await workflow;
    }
  });

  it('let workflows continue if the backup freezes, and its snapshots are then refused', async () => {
    const frozen = whileWorkflowsWait(urls.temporal, () => withSql(urls.temporal, (sql) => sql.unsafe(STEP)).then(() => urls));
    await expect(frozen).rejects.toThrow('Temporal continued');
  });

  it("are dumped without the servers' addresses, and load unless they are damaged", async () => {
    const [store, before] = [new DirectoryStore(dir), await stepsIn('temporal')];
    const dump = await withSnapshots(server.url, async (snapshots) => {
      await withSql(urls.temporal, (sql) => sql.unsafe(STEP));
      return await dumpTemporal(server.url, snapshots, store, 'temporal/');
    });
    const { tables } = dump.databases.temporal;
    expect(tables.map(({ name }) => name)).toEqual(['shards', 'steps']);
    await loadTemporal(server.url, store, dump);
    expect(await stepsIn('temporal')).toBe(before);
    await truncate(join(dir, tables[1]!.file.name), 15);
    await expect(checkTemporalDump(store, dump)).rejects.toThrow('Damaged');
    await expect(loadTemporal(server.url, store, dump)).rejects.toThrow('Damaged');
  });
});

it("a restored tree has none of the original's hosts, and its volumes are free", async () => {
  const [state, volume, value] = [newState(), volumeSetPath('shop', 'web', 1), { node: 'h1', inUse: true }];
  const paths = [CONTROL_PATH, '/nodes/h1', '/fuxi/drained/h1', '/fuxi/epoch', '/dayu/guests/feitian/failsafe', '/hosts/of-a-user', volume];
  const creations = paths.map(
    (path): Command => ({ kind: 'create', session: 's', request: 0, settled: 0, path, value: encode(value), parents: true }),
  );
  applyBatch(state, [{ kind: 'openSession', session: 's', ttlMs: 10_000, creator: 'test' }, ...creations], { index: 1, nowMs: 1 });
  await writeSnapshot(dir, 'saved', { mark: { index: 1, term: 1, config: { members: [] } }, state, events: [] } as never);
  await endSessions(join(dir, 'saved'), dir, 'adapted', changesToForgetNodes);
  const rows = [...nodeRows((await loadSnapshot(join(dir, 'adapted'))).state)].filter(([path]) => paths.includes(path));
  expect(Object.fromEntries(rows.map(([path, bytes]) => [path, JSON.parse(Buffer.from(unpackBytes(bytes)).toString())]))).toEqual({
    '/fuxi/epoch': {},
    '/hosts/of-a-user': value,
    [volume]: { node: 'h1', inUse: false },
  });
});

it('a restore is refused if the files do not fit on the first host', async () => {
  const host = { layout: clusterLayoutOf(dir), member: { name: 'h1' }, variables: {} } as never;
  const backupOf = (bytes: number) => ({ parts: { postgres: { leftOut: '' }, temporal: { leftOut: '' }, files: { bytes } } }) as never;
  await assertRoom(host, backupOf(1_000));
  await expect(assertRoom(host, backupOf(2 ** 52))).rejects.toThrow('must fit on the first host');
});
