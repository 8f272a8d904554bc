import { cp, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import postgres from 'postgres';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { checkExistingDatabase } from '../../infra/cluster/existing-database.ts';
import { recordClusterPath } from '../../infra/cluster/home-file.ts';
import { resolveClusterOptions } from '../../infra/cluster/options.ts';
import { migrateDatabase } from '../../infra/database.ts';
import { clusterLayoutOf } from '../../infra/directory/layout.ts';
import { openDatabase } from '../../services/base/database.ts';
import { databaseMark } from '../../services/pangu/master/chunks/storage-parts.ts';
import { type TestPostgres, withPostgres } from '../helpers/postgres.ts';

let dir: string;
let server: TestPostgres;
beforeAll(async () => {
  [dir, server] = [await mkdtemp(join(tmpdir(), 'feitian-test-database-')), await withPostgres()];
});
afterAll(async () => {
  await server?.stop();
  await rm(dir, { recursive: true, force: true });
});

const check = (name: string, accept: 'nuwa'[] = []) =>
  checkExistingDatabase(server.url, clusterLayoutOf(join(dir, name)), resolveClusterOptions({ accept })).then(
    () => 'fits',
    (error: Error) => error.message,
  );

test('a new cluster does not take the database of another one, nor does a copy while the original uses it', async () => {
  expect(await check('new')).toBe('fits');
  await migrateDatabase(server.url);
  expect(await check('new')).toBe('fits');

  // Another cluster begins to use it.
  const { db, close } = openDatabase(server.url, { connectionsMax: 1 });
  await databaseMark(db);
  await mkdir(join(dir, 'own'));
  recordClusterPath(clusterLayoutOf(join(dir, 'own')));
  await cp(join(dir, 'own'), join(dir, 'copy'), { recursive: true });
  expect(await check('own')).toBe('fits');
  expect(await check('new')).toMatch(/^BadConfig: another cluster is using the database .*unset FEITIAN_DATABASE_URL/);
  expect(await check('new', ['nuwa'])).toMatch(/another cluster is using the database/);
  expect(await check('copy')).toMatch(/the cluster in .*own, of which .*copy is a copy, is using/);

  // It has stopped.
  await close();
  expect(await check('new')).toMatch(/belongs to a cluster that was not started in .*new.*--accept nuwa disks/);
  expect(await check('new', ['nuwa'])).toBe('fits');
  expect(await check('copy')).toBe('fits');

  // A session of a person is no cluster.
  const person = postgres(server.url, { max: 1 });
  await person`update pangu.parts set at = now() - interval '1 hour'`;
  expect(await check('new')).toMatch(/belongs to/);
  await person.end();
});
