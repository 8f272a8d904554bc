import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { secretsClient } from '../../../services/secrets/client.ts';
import { progressOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { mirrorJobs } from '../../helpers/mirrors.ts';
import { ORACLE_MYSQLD, OUTSIDE_PASSWORD, type OutsideDatabase, startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { lacks } from '../../helpers/requirements.ts';

export const mirrorMysqlSuite = (cluster: () => TestCluster) =>
  describe('a mirror of MySQL', () => {
    const { mirror, start, fail, sql, versionOf } = mirrorJobs(cluster);

    for (const [product, schema, program] of [
      ['mysql', 'mariadb', 'mariadb-install-db'],
      ['oracle-mysql', 'oracle', ORACLE_MYSQLD],
    ] as const)
      describe.skipIf(lacks(program))(schema, () => {
        let source: OutsideDatabase;
        beforeAll(async () => {
          source = await startOutsideDatabase(product, undefined, 'America/New_York');
          await source.query(`create user reader identified by '${OUTSIDE_PASSWORD}'; grant select, show view on shop.* to reader`);
          await secretsClient(cluster().kuafu, 'local').setConnection({
            group: 'default',
            name: schema,
            url: source.url.replace('app', 'reader'),
          });
        }, 240_000);
        afterAll(() => source?.stop());
        const tasks = (tables: string | string[]) => ({ copy: { input: { connection: schema, tables }, output: { schema } } });

        it('writes only the differences, and warns of an engine without snapshots', async () => {
          await source.query(`create table Orders (id varchar(9) primary key, price decimal(65, 30) comment 'Net', at timestamp null, hidden int invisible) comment 'All';
        insert into Orders values ('a', 1.5, '2026-11-01 01:30:00'), ('b', -0.25, null), ('c', null, null), ('d', 4, null), ('e', 5, null);
        create table log (line text) engine myisam; insert into log values ('x'), ('x'); create view cheap as select id from Orders where price < 0`);
          const { warnings } = await mirror(tasks('*'), { name: schema });
          expect(warnings).toMatch(/^copy: shop.log: its engine MyISAM has no snapshots[^\n]*$/);
          await source.query("update Orders set id = 'A' where id = 'a'; delete from Orders where id = 'c'");
          const { orders } = (await mirror(tasks('*'), { name: schema })).tables;
          expect(orders).toMatchObject({ rows: 4, addedRows: 1, removedRows: 2, key: ['id'] });
          expect(await sql(`select min(id), sum(price)::varchar, count(hidden)::int from ${schema}.orders`)).toEqual([
            ['A', '10.250000000', 0],
          ]);
          expect([await versionOf(`${schema}.log`), await versionOf(`${schema}.cheap`)]).toEqual([1, 1]);
          expect(String(await sql(`show create table ${schema}.orders`))).toContain('Net');
        });

        it('names the row of a zero date, and follows "types" and "invalid"', async () => {
          await source.query(`set sql_mode = ''; create table odd (id binary(2) primary key, born date, took time, rate decimal(65, 12));
        insert into odd values ('a', '2020-01-02', '9:00:00', 0.125), ('b', '0000-00-00', '100:00:00', 0.000000000001)`);
          const odd = (input: object) => ({ copy: { input: { connection: schema, tables: 'odd', ...input }, output: { schema } } });
          const job = { name: `${schema}-odd` };
          expect((await fail(odd({}), job)).message).toMatch(/0000-00-00 in the row with id = 6200, .* invalid: { odd.born: null }/);
          const invalid = { 'odd.born': null };
          const { warnings } = await mirror(odd({ invalid }), job);
          for (const part of ['row with id = 6200 has 0.000000000001', 'odd.took (time) arrives as text', 'null for 1 invalid value'])
            expect(warnings).toContain(part);
          await mirror(odd({ invalid, types: { 'odd.took': 'interval', 'odd.rate': 'decimal(3,2)' } }), job);
          expect(await sql(`select count(born)::int, max(took)::text, max(rate)::double from ${schema}.odd`)).toEqual([
            [1, '100:00:00', 0.13],
          ]);
        });

        it('reads all tables at one instant, and gives way to a migration', async () => {
          await source.query(`create table t1 (n int); create table t3 (n int); insert into t1 values (1); insert into t3 values (1);
        create view t2 as select get_lock('gate', 3600 * n) as passed from t1`);
          const [gate, isWaiting] = [await source.connect(), "select 1 from information_schema.processlist where state = 'User lock'"];
          const whileReading = async (statements: string) => {
            await gate.query("select get_lock('gate', 60)");
            const handle = await start(tasks('t*'), { name: `${schema}-t` });
            await eventually(async () => expect(await source.query(isWaiting)).toHaveLength(1));
            await source.query(statements);
            await gate.query("select release_lock('gate')");
            await handle.result();
            return [(await progressOf(handle)).tasks.copy!.failedAttempts > 0, await sql(`from ${schema}.t1, ${schema}.t3`)];
          };
          expect(await whileReading('begin; update t1 set n = 2; update t3 set n = 2; commit')).toEqual([false, [[1, 1]]]);
          expect(await whileReading('set lock_wait_timeout = 15; alter table t3 add m int')).toEqual([true, [[2, 2, null]]]);
          await gate.end();
        });
      });
  });
