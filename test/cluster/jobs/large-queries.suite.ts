import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createWorkflowPort } from '../../../infra/temporal/workflow-port.ts';
import { openDatabase } from '../../../services/base/database.ts';
import { newId } from '../../../services/base/ids.ts';
import { connectObjects } from '../../../services/datasets/client.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import type { StageProgress } from '../../../services/odps/contract.ts';
import { createSqlEngine } from '../../../services/odps/engine/engine.ts';
import { ODPS_QUERY } from '../../../services/odps/query-contract.ts';
import { createTableStore } from '../../../services/odps/store/table-store.ts';
import { ossFilesService } from '../../../services/oss/files-contract.ts';
import { joinAsAdmin, outputLines, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { feitian } from '../../infra/feitian.ts';
import { askIn } from '../../services/odps/engine/engine-under-test.ts';

const ORDERS = 400_000;
const CITIES = 10;

export const largeQueriesSuite = (cluster: () => TestCluster) =>
  describe('a query for several processes', () => {
    let test: TestCluster;
    let directory: string;
    let scratch: string;

    beforeAll(async () => {
      test = cluster();
      directory = `/${newId('large')}`;
      scratch = await mkdtemp(join(tmpdir(), 'feitian-test-large-'));
      const connection = await (await DuckDBInstance.create()).connect();
      const tables = {
        orders: `select range as id, range % ${CITIES} as city, hash(range)::varchar as token from range(${ORDERS})`,
        cities: `select range as city, 'city ' || range as name from range(${CITIES + 1})`,
      };
      for (const [name, query] of Object.entries(tables)) {
        const path = join(scratch, `${name}.parquet`);
        await connection.run(`copy (${query}) to '${path}' (row_group_size 50000)`);
        await test.pangu.writeFile(`${directory}/${name}.parquet`, await readFile(path), { parents: true });
      }
      connection.closeSync();
    });
    afterAll(() => rm(scratch, { recursive: true, force: true }));

    /** Each city has as many orders. One has none. */
    const sql = () =>
      `select name, count(id) as orders, count(distinct token) as tokens from 'pangu://local${directory}/cities.parquet' left join
        'pangu://local${directory}/orders.parquet' using (city) group by name order by name`;
    const each = ORDERS / CITIES;
    const wanted = [...Array.from({ length: CITIES }, (_, i) => [`city ${i}`, each, each]), [`city ${CITIES}`, 0, 0]].sort();

    it('can be started by any Temporal client', async () => {
      const destination = `pangu://local${directory}/out`;
      const handle = await test.temporal.workflow.start(ODPS_QUERY, {
        taskQueue: FEITIAN_QUEUE,
        workflowId: newId('query'),
        args: [{ sql: sql(), destination, format: 'csv' }],
      });
      await resultOf(handle);
      expect(await outputLines(test.pangu, `${directory}/out`)).toEqual(['name,orders,tokens', ...wanted.map(String)].sort());
    });

    it('calls functions of users in containers', async () => {
      const ask = (statement: string) => feitian(['sql', '--csv', '-e', statement, '--dir', test.dir]);
      const slug = `create function slug(name text) returns text language python as $$
def slug(name): return name.replace(' ', '-')
$$`;
      const half = 'create function half(n bigint) returns bigint language typescript as $$ export const half = (n: bigint) => n / 2n; $$';
      const orders = `'pangu://local${directory}/orders.parquet'`;
      const query = `select slug('city ' || city) as name, sum(half(id) + 9007199254740993) as sum from ${orders} group by name order by name`;
      const sum = (city: number) =>
        Array.from({ length: each }, (_, i) => BigInt(i * CITIES + city) / 2n + 9007199254740993n).reduce((a, b) => a + b);
      const { stdout } = await ask(`${slug}; ${half}; ${query}`);
      expect(stdout.trim().split('\n').slice(-CITIES)).toEqual(Array.from({ length: CITIES }, (_, i) => `city-${i},${sum(i)}`));
      const { code, stderr } = await ask("select slug(null); select 'never'");
      expect([code, stderr]).toEqual([
        1,
        expect.stringMatching(/^feitian: InvalidSql: the function slug failed: AttributeError: .* \(line 2\)$/m),
      ]);
      await ask('drop function slug; drop function half');
    });

    it('finds the small files of a table merged by a workflow', async () => {
      const inserts = Array.from({ length: 16 }, (_, i) => `insert into trickle values (${i})`).join(';');
      const ask = async (sql: string) => (await feitian(['sql', '--csv', '-e', sql, '--dir', test.dir])).stdout;
      await ask(`create table trickle (n int); ${inserts}`);
      await expect.poll(() => ask('show versions trickle'), { interval: 3_000 }).toContain('compact');
      expect(await ask('select count(*), sum(n) from trickle; drop table trickle')).toContain('16,120');
    });

    it('runs as stages on several nodes, and is answered by the service as if it had run there', async () => {
      const { info } = test.cluster;
      const [member, workflows, database] = [
        await joinAsAdmin(info, 'test'),
        await createWorkflowPort(info.temporal),
        openDatabase(info.postgres.url),
      ];
      const seen: StageProgress[][] = [];
      const plans = () => test.pangu.glob('/.odps/queries/**').then((files) => files.map(({ path }) => path));
      const before = await plans();
      const { kuafu } = member;
      const engine = await createSqlEngine({
        cluster: info.name,
        storage: { pangu: test.pangu, objects: async () => connectObjects(kuafu, info.name) },
        files: { pangu: test.pangu, objects: kuafu.service(ossFilesService, `nuwa://${info.name}/oss/`) },
        store: createTableStore(database.db, test.pangu),
        scratchDirectory: join(scratch, 'engine'),
        memoryMiB: 128,
        spillMiB: 128,
        threads: 1,
        inputBytesMax: 1 << 20,
        limitOf: async () => undefined,
        workflows: async () => workflows,
      });
      try {
        const session = await engine.open({ name: 'ann', capabilities: [], may: () => true }, (stages) => seen.push(stages));
        const signal = new AbortController().signal;
        const query = await session.prepare(`select * from (${sql()}) where orders >= $1`);
        const answer = await query.run([1], signal);
        const rows = [];
        for await (const portion of answer.rows) rows.push(...portion.map(([name, ...counts]) => [name, ...counts.map(Number)]));
        expect(rows).toEqual(wanted.filter(([, orders]) => orders !== 0));
        expect(answer.columns.map(({ name, type }) => `${name} ${type}`)).toEqual(['name VARCHAR', 'orders BIGINT', 'tokens BIGINT']);
        expect(seen.at(-1)?.[0]).toMatchObject({ name: 's1', instances: 4 });

        const cancelled = new AbortController();
        const running = query.run([2], cancelled.signal);
        await expect.poll(() => workflows.listRunning(ODPS_QUERY)).toHaveLength(1);
        cancelled.abort();
        await expect(running).rejects.toMatchObject({ code: 'Cancelled' });
        await expect.poll(() => workflows.listRunning(ODPS_QUERY)).toEqual([]);
        expect(await plans()).toEqual(before);

        const orders = `'pangu://local${directory}/orders.parquet'`;
        const half = (rest: number) => `select id, city, token from ${orders} where id % 2 = ${rest} and id >= 10`;
        await feitian(['sql', '-e', `create table staged as ${half(0)}; insert into staged ${half(1)}`, '--dir', test.dir]);
        seen.length = 0;
        await askIn(
          session,
          `merge into staged t using ${orders} s on t.token = s.token when matched and s.id % 1000 = 1 then delete
            when matched and s.id % 7 = 0 then update set city = -s.id when not matched then insert values (s.id, 0, s.token)`,
        );
        expect(seen.at(-1)?.[0]).toMatchObject({ instances: 4 });
        const jobs = test.temporal.workflow.list({ query: "FeitianJobName = 'query'" });
        const stages = [];
        for await (const { workflowId } of jobs)
          stages.push(...Object.keys((await progressOf(test.temporal.workflow.getHandle(workflowId))).tasks));
        expect(stages).toContain('rewrite');
        const merged = `(select id, if(id < 10, 0, if(id % 7 = 0, -id, city)), token from ${orders} where id < 10 or id % 1000 <> 1)`;
        const differences = `select count(*) as n from ((from staged except all ${merged}) union all (${merged} except all from staged))`;
        expect((await feitian(['sql', '--csv', '-e', `${differences}; drop table staged`, '--dir', test.dir])).stdout).toMatch(
          /^n\r?\n0\r?\n/,
        );
      } finally {
        await engine.close();
        await database.close();
        await workflows.close();
        await member.leave();
      }
    });
  });
