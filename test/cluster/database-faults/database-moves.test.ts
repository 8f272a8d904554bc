import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { feitian } from '../../infra/feitian.ts';
import { commandsOf } from '../../services/rds/commands.ts';
import { until } from '../../services/rds/hosts.ts';
import { type Move, MovingDatabase } from '../../services/rds/moves/moving-database.ts';
import { query } from '../../services/rds/writers.ts';

const SEED = 1;
/** In this order, each upgrade, takeover and the first restore meet another version of ICU. `npm run soak -- rds-moves` tries other orders. */
const ORDER: readonly Move[] = [
  'restart with another build',
  'major upgrade',
  'restart with another build',
  'restore without a record of the build',
  'minor upgrade',
  'add a standby',
  'a standby with another build takes over',
  'leave',
];

describe.skipIf(lacks('micromamba'))('a database with everything in it is equal, and passes amcheck', { timeout: 900_000 }, () => {
  let cluster: TestCluster;
  let database: MovingDatabase;
  beforeAll(async () => {
    cluster = await openCluster({ nodes: 3, cpuPerNode: 2 });
    database = new MovingDatabase(cluster.dir, SEED);
    await database.create();
  }, 900_000);
  afterAll(async () => {
    await cluster?.stop();
    await database?.remove();
  });

  test.each(ORDER)('after step %$: %s', (move) => database.go(move));

  test('also from Postgres 16, whose replication pg_upgrade forgets, and restored to a time before that', async () => {
    const { rds, refused } = commandsOf(() => cluster);
    await rds('create', 'aged', '--version', '16', 'work_mem=9MB');
    const [url, publisher] = await Promise.all([rds('url', 'aged', '--user', 'postgres'), rds('url', 'publisher', '--user', 'postgres')]);
    const table = 'create table visits (id int)';
    await query(publisher, `${table}; insert into visits values (1); create publication visits for table visits`);
    for (const text of [table, `create subscription visits connection '${publisher}' publication visits`]) await query(url, text);
    await query(publisher, 'insert into visits values (2)');
    await until('the first copy', async () => (await query(url, `select from pg_subscription_rel where srsubstate = 'r'`)).length > 0);
    await query(url, `select pg_create_logical_replication_slot('captured', 'pgoutput')`);
    expect(await refused('upgrade', 'aged', '--version', '18')).toContain('would lose these logical replication slots: captured');
    await query(url, `select pg_drop_replication_slot('captured')`);
    const moment = new Date().toISOString();

    await rds('upgrade', 'aged', '--version', '18');
    await query(publisher, 'insert into visits values (3)');
    await expect.poll(() => query(url, 'select id from visits order by id')).toEqual([{ id: 1 }, { id: 2 }, { id: 3 }]);

    await rds('set', 'aged', 'transaction_timeout=1h');
    const { stdout, stderr } = await feitian(['rds', 'restore', 'aged', '--to', moment], { FEITIAN_DIR: cluster.dir });
    expect(stderr).toContain('Postgres 16 does not accept them: transaction_timeout=1h');
    expect(await query(stdout.trim(), 'show work_mem')).toEqual([{ work_mem: '9MB' }]);
  });
});
