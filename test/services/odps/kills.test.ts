import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sql } from 'drizzle-orm';
import pg from 'pg';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../../infra/setup/ports.ts';
import { ensureClusterKey } from '../../../services/access-keys/client.ts';
import { newAccessKeyId, secretOf } from '../../../services/access-keys/secret.ts';
import { accessKeys } from '../../../services/access-keys/tables.ts';
import { type OpenDatabase, openDatabase, rows } from '../../../services/base/database.ts';
import { odpsService } from '../../../services/odps/contract.ts';
import { removeLeftovers } from '../../../services/odps/store/remove-leftovers.ts';
import { TABLES_DIRECTORY } from '../../../services/odps/store/store-files.ts';
import { createTableStore } from '../../../services/odps/store/table-store.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { type RoleProcess, startRoleProcess } from '../../helpers/role-process.ts';

const DAY_MS = 24 * 3_600_000;
let cluster: PanguCluster;
let database: OpenDatabase;
let directory: string;
const processes: RoleProcess[] = [];
beforeAll(async () => {
  cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }] });
  database = openDatabase(cluster.databaseUrl);
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-odps-kills-'));
});
afterAll(async () => {
  for (const process of processes) await process.kill();
  await database?.close();
  await cluster?.stop();
  await rm(directory, { recursive: true, force: true });
});

async function startOdps(sqlPort = 0): Promise<RoleProcess> {
  const { nuwaAddress, databaseUrl } = cluster;
  const dataDir = join(directory, `${processes.length}`);
  const settings = { memoryMiB: 128, inputMiB: 64 };
  const config = { cluster: 'test', dataDir, listen: 'tcp://127.0.0.1:0', nuwa: [nuwaAddress], databaseUrl, settings };
  processes.push(await startRoleProcess('odps', { ...config, endpoint: { listen: `127.0.0.1:${sqlPort}` } }));
  return processes.at(-1)!;
}

async function ask({ address }: RoleProcess, text: string): Promise<unknown[]> {
  const identity = { version: 1, present: () => ({ token: 'ann', proof: new Uint8Array(64) }) };
  const found: unknown[] = [];
  for await (const { body } of cluster.cluster.kuafu.as(identity).service(odpsService, address).query({ sql: text }))
    found.push(...body.rows);
  return found;
}

test('a process that dies before it publishes has changed nothing, and its files are deleted', async () => {
  const files = async () => (await cluster.pangu.glob(`${TABLES_DIRECTORY}/**`)).length;
  const dying = await startOdps();
  await ask(dying, 'create table t as select 1 as n');
  const { stopped } = await dying.stopAt('odps.stored');
  const update = ask(dying, 'update t set n = 2');
  const lost = expect(update).rejects.toThrow();
  await stopped;
  expect(await files()).toBe(2);
  await dying.kill();
  await lost;

  const next = await startOdps();
  expect(await ask(next, 'from t')).toEqual([[1]]);
  await ask(next, 'update t set n = n + 10');
  expect(await ask(next, 'from t')).toEqual([[11]]);
  await removeLeftovers(database.db, cluster.pangu, Date.now() + 2 * DAY_MS);
  expect(await files()).toBe(1);
  expect(await ask(next, 'from t')).toEqual([[11]]);
});

test.each([
  ['before its commit', 'odps.stored', false],
  ['in the middle of its commit', 'odps.committing', false],
  ['after its commit', 'odps.committed', true],
])('a process that dies %s leaves a transaction whole or not at all, and its files are deleted', async (_, point, isCommitted) => {
  const [user, port] = [newAccessKeyId(), await freePort()];
  await database.db
    .insert(accessKeys)
    .values({ id: user, name: 'ann', capabilities: [{ resource: 'odps://test/', operations: ['read', 'write'] }] });
  const survivor = processes.find(({ child }) => !child.killed) ?? (await startOdps());
  const dying = await startOdps(port);
  const password = secretOf(user, await ensureClusterKey(cluster.cluster.nuwa));
  const client = new pg.Client({ host: '127.0.0.1', port, user, password }).on('error', () => {});
  await client.connect();
  await client.query('drop table if exists t; drop table if exists made; create table t as from range(2) r(n)');
  await client.query('begin; delete from t where n = 0; create table made as from t');
  const { stopped } = await dying.stopAt(point);
  const lost = expect(client.query('commit')).rejects.toThrow();
  await stopped;
  await dying.kill();
  await lost;

  await database.db.execute(sql`update odps.pending_files set renewed_at = now() - interval '2 minutes'`);
  await createTableStore(database.db, cluster.pangu).sweep();
  const published = await rows<{ path: string }>(
    database.db,
    sql`select path from odps.table_files union select path from odps.past_files`,
  );
  // The survivor may have begun to delete them.
  await expect.poll(() => cluster.pangu.glob(`${TABLES_DIRECTORY}/**`)).toHaveLength(published.length);

  await removeLeftovers(database.db, cluster.pangu, Date.now() + 2 * DAY_MS);
  const tables = await ask(survivor, 'show tables');
  expect(tables.map((table) => (table as unknown[])[0])).toEqual(isCommitted ? ['made', 't'] : ['t']);
  expect(await ask(survivor, 'select count(n)::int from t')).toEqual([[isCommitted ? 1 : 2]]);
  expect(await cluster.pangu.glob(`${TABLES_DIRECTORY}/**`)).toHaveLength(tables.length);
});

test('a process that only seemed dead does not publish the files that were deleted meanwhile', async () => {
  const slow = processes.find(({ child }) => !child.killed) ?? (await startOdps());
  await ask(slow, 'create table kept as select 1 as n');
  const { stopped } = await slow.stopAt('odps.stored');
  const refused = expect(ask(slow, 'insert into kept values (2)')).rejects.toThrow('the new files were deleted');
  await stopped;
  await database.db.execute(sql`update odps.pending_files set renewed_at = now() - interval '2 minutes'`);
  await createTableStore(database.db, cluster.pangu).sweep();
  slow.child.kill('SIGCONT');
  await refused;
  expect(await ask(slow, 'from kept')).toEqual([[1]]);
});
