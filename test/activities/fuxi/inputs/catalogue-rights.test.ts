import { tmpdir } from 'node:os';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ActivityCaller, runAs } from '../../../../activities/caller.ts';
import { checkAdmitted } from '../../../../activities/fuxi/admit/check-submitter.ts';
import { resolveTask } from '../../../../activities/fuxi/inputs/resolve-task.ts';
import type { Task } from '../../../../services/fuxi/core/document/job.ts';
import type { SqlProgram } from '../../../../services/fuxi/query-contract.ts';
import { createSqlTables } from '../../../../services/odps/client.ts';
import { openPeer } from '../../../helpers/typed-tables.ts';
import { type EngineUnderTest, startEngine } from '../../../services/odps/engine/engine-under-test.ts';

let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine();
  for (const name of ['own', 'foreign_table']) await odps.ask(`create table ${name} (id int)`);
});
afterAll(() => odps?.stop());

const task = { name: 'audit', inputs: {}, program: { kind: 'sql', sql: 'from information_schema.tables' } } as Task;
const resolve = () => resolveTask({ sqlTables: createSqlTables({ db: odps.db, pangu: odps.pangu, dataDir: tmpdir() }) }, task);

test("a job's `information_schema` has only the tables that its caller may read", async () => {
  const ann: ActivityCaller = {
    name: 'ann',
    cluster: 'test',
    capabilities: [],
    may: (_, resource) => resource === 'odps://test/tables/own',
  };
  const { program } = (await runAs(ann, resolve)).task;
  const peer = await openPeer();
  const listed = await peer.cells(`select table_name from (${(program as SqlProgram).views![0]!.query})`).finally(peer.close);
  expect(listed).toEqual(['own']);
});

test('a signed job is refused, since nobody knows its rights by then', async () => {
  const resolved = await resolve();
  expect(() => checkAdmitted(resolved, [])).toThrow("lists tables, which a signed job can't");
});
