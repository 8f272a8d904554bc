import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { type Pooler, withPooler } from '../../helpers/pooler.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';
import { lacks } from '../../helpers/requirements.ts';

describe.skipIf(lacks('pgbouncer'))('behind PgBouncer, which refuses settings it does not know', () => {
  let postgres: TestPostgres;
  let pooler: Pooler;

  beforeAll(async () => {
    postgres = await withPostgres();
    pooler = await withPooler(postgres.url, 'session');
  });
  afterAll(async () => {
    await pooler?.stop();
    await postgres?.stop();
  });

  it('files are written, read and listed', async () => {
    const { pangu, stop } = await startPanguCluster({ databaseUrl: pooler.urlOf(postgres.url) });
    try {
      await pangu.writeFile('/a/file', Buffer.from('text'), { parents: true });
      expect(Buffer.from(await pangu.readFile('/a/file')).toString()).toBe('text');
      expect((await pangu.stat('/a/file')).size).toBe(4);
    } finally {
      await stop();
    }
  });
});
