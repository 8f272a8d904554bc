import postgres from 'postgres';
import { expect, onTestFinished, test } from 'vitest';
import { checkOwnPostgres } from '../../infra/cli/shennong/postgres-health.ts';
import { withPostgres } from '../helpers/postgres.ts';

test('a Postgres that runs but refuses new connections is not healthy', async () => {
  const server = await withPostgres();
  onTestFinished(() => server.stop());
  const url = server.url.replace(/\?.*/, '');
  expect(await checkOwnPostgres(url, 'postgres.log')).toEqual([]);
  const sql = postgres(url);
  await sql`alter role feitian nologin`.finally(() => sql.end());
  expect(await checkOwnPostgres(url, 'postgres.log')).toEqual([
    { problem: expect.stringMatching(/does not answer a query: .*not permitted to log in/), advice: 'read postgres.log' },
  ]);
});
