/** `rds import`, `rds export`, locales and extensions in a cluster. The tests follow each other. */
import { chmod } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { TRANSFERS_DIRECTORY } from '../../../services/rds/transfer-contract.ts';
import { useClusterForDatabases } from '../../services/rds/cluster-for-databases.ts';
import { commandsOf } from '../../services/rds/commands.ts';
import { lacksServers, type Server, SHOP, startServer } from '../../services/rds/transfer/servers.ts';
import { query } from '../../services/rds/writers.ts';

describe.skipIf(lacksServers())('a database', { timeout: 600_000 }, () => {
  const cluster = useClusterForDatabases();
  const { rds, refused } = commandsOf(cluster);
  let source: Server;
  let elsewhere: Server;
  beforeAll(async () => {
    source = await startServer(15);
    elsewhere = await startServer(18);
    await source.psql('postgres', `${SHOP} set role shop; create table many as select generate_series(1, 1000000) as n`);
  });
  afterAll(() => Promise.all([source?.stop(), elsewhere?.stop()]));

  test('moves in from Postgres 15 although Postgres crashes, and out again with an equal dump', async () => {
    expect(await refused('import', 'shop', source.urlOf('none'))).toContain('database "none" does not exist');
    const admin = await rds('url', 'shop', '--user', 'postgres');
    const importing = rds('import', 'shop', source.urlOf('shop'));
    const loaders = () => query(admin, "select pid from pg_stat_activity where application_name = 'psql'").catch(() => []);
    process.kill(await vi.waitUntil(async () => (await loaders())[0]?.pid as number, { timeout: 240_000 }), 'SIGKILL');
    expect(await importing).toMatch(/^shop has 1,000,150 rows in 4 tables.* without their passwords/);
    expect(await refused('import', 'shop', source.urlOf('shop'))).toContain('shop is not empty');

    const file = join(elsewhere.dir, 'shop.dump');
    expect(await rds('export', 'shop', file)).toContain('The target needs these extensions: vector');
    for (const each of [file, `${file}.roles.sql`]) await chmod(each, 0o644);
    await elsewhere.psql('postgres', `\\i ${file}.roles.sql`);
    await elsewhere.run('pg_restore', '--exit-on-error', '--create', '--dbname=postgres', file);
    expect((await elsewhere.dump('shop')) === (await elsewhere.dump(source.urlOf('shop')))).toBe(true);
  });

  test('with a locale and a standby gets extensions on both instances, and keeps them in the import of a file', async () => {
    expect(await refused('create', 'maps', '--locale', 'xx-XX')).toContain('no ICU locale xx-XX');
    const url = await rds('create', 'maps', '--locale', 'de_DE.UTF-8', '--instances', '2');
    expect(await refused('set', 'maps', '--extension', 'unheard')).toContain('lacks the extension unheard');
    await rds('set', 'maps', ...['postgis', 'pgvector', 'pg_stat_statements'].flatMap((name) => ['--extension', name]));
    await rds('import', 'maps', join(elsewhere.dir, 'shop.dump'));
    await query(url, 'select pg_stat_statements_reset()');
    const question = `select 'ä' < 'b' as sorts, st_distance('point(0 0)'::geometry, 'point(3 4)') as distance, name from items order by embedding <-> '[7,1,2]' limit 1`;
    for (const each of [url, await rds('url', 'maps', '--read')])
      await expect.poll(() => query(each, question)).toEqual([{ sorts: true, distance: 5, name: 'Äpfel 7' }]);
    expect(await query(url, "select from pg_stat_statements where query like '%st_distance%'")).toHaveLength(1);
    expect(await cluster().pangu.glob(`${TRANSFERS_DIRECTORY}/*`)).toEqual([]);
  });
});
