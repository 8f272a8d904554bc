import { sql } from 'drizzle-orm';
import postgres from 'postgres';
import { expect, onTestFinished, test } from 'vitest';
import { releaseLocks } from '../../../infra/hosts/release-locks.ts';
import { openDatabase, rows } from '../../../services/base/database.ts';
import { eventually } from '../../helpers/eventually.ts';
import { withPostgres } from '../../helpers/postgres.ts';

test('all transactions of a lost host end once one of them blocks another, and those of a live host stay', async () => {
  const server = await withPostgres();
  const { db, close } = openDatabase(server.url);
  const frozen = postgres(server.url.split('?')[0]!);
  onTestFinished(async () => {
    await Promise.all([frozen.end({ timeout: 0 }), close()]);
    await server.stop();
  });
  const lockAndStall = (): void =>
    void frozen.begin((tx) => tx`select pg_advisory_xact_lock(1)`.then(() => new Promise(() => {}))).catch(() => {});
  const awaitLocks = (count: number) =>
    eventually(async () => expect(await rows(db, sql`select from pg_locks where locktype = 'advisory'`)).toHaveLength(count));

  lockAndStall();
  await awaitLocks(1);
  expect(await releaseLocks(db, async () => [], 0)).toEqual([]);
  for (let i = 0; i < 3; i++) lockAndStall();
  await awaitLocks(4);
  expect(await releaseLocks(db, async () => ['127.0.0.1'], 0)).toEqual([]);
  expect(await releaseLocks(db, async () => [], 3_600_000)).toEqual([]);
  await eventually(async () => expect(await releaseLocks(db, async () => [], 0)).toEqual(['127.0.0.1']));
  await awaitLocks(0);
});
