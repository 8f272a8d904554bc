import { readFile } from 'node:fs/promises';
import postgres from 'postgres';
import { beforeAll, describe, expect, it } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { taskDirectory } from '../../../services/fuxi/contract.ts';
import { queryTasks } from '../../../services/fuxi/core/document/query-tasks.ts';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { QUERIES_DIRECTORY, type QueryPlan } from '../../../services/fuxi/query-contract.ts';
import { outputLines, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { feitian } from '../../infra/feitian.ts';

export const sqlSuite = (cluster: () => TestCluster) =>
  describe('questions in SQL', () => {
    let test: TestCluster;
    let path: string;

    beforeAll(async () => {
      test = cluster();
      path = `/${newId('sql')}/sales.csv`;
      await test.pangu.writeFile(path, 'city,amount,id\nParis,10.25,007\nRome,2.50,89490200001234567801\n', { parents: true });
    });

    const connect = (address: string, username: string, password: string) => {
      const { hostname, port } = new URL(`tcp://${address}`);
      return postgres({ host: hostname, port: Number(port), username, password, database: 'feitian', max: 1 });
    };

    it('are answered by the command, and through the Postgres protocol with the address of cluster.json', async () => {
      const { code, stdout } = await feitian(['sql', '--csv', '-e', `select id from 'pangu://local${path}'`, '--dir', test.dir]);
      expect([code, stdout]).toEqual([0, 'id\n007\n89490200001234567801\n']);
      const { address, user, passwordFile } = test.cluster.info.sql!;
      const sql = connect(address, user!, await readFile(passwordFile!, 'utf8'));
      expect([...(await sql.unsafe(`select city, id from 'pangu://local${path}' order by amount`))]).toEqual([
        { city: 'Rome', id: '89490200001234567801' },
        { city: 'Paris', id: '007' },
      ]);
      await sql.unsafe(`copy (select 1 as n) to 'pangu://local${path}.copy.csv'`);
      await sql.end();
    });

    it('are only explained with --explain, and keep all columns with --json', async () => {
      const ask = (...options: string[]) => feitian(['sql', ...options, '--dir', test.dir]);
      expect((await ask('--explain', '-e', `from 'pangu://local${path}'`)).stdout).toContain('runs in this service');
      expect((await ask('--explain', '-e', 'create table explained as select 1')).code).toBe(1);
      expect(JSON.parse((await ask('--json', '-e', "select 2 a, 1 a, 'nan'::double c")).stdout)).toEqual([{ a: 2, a_1: 1, c: 'NaN' }]);
    });

    it('are answered in stages, also if rows between them are lost', async () => {
      const directory = `/${newId('sql')}`;
      const csv = Array.from({ length: 3_000 }, (_, i) => `${i},${i % 7}\n`).join('');
      await test.pangu.writeFile(`${directory}/days.csv`, csv, { parents: true });
      const number = (name: string) => ({ name, type: 'BIGINT' });
      const plan: QueryPlan = {
        partitions: 2,
        tables: {
          days: {
            files: [`pangu://local${directory}/days.csv`],
            sizes: [csv.length],
            format: 'csv',
            table: {
              columns: [number('id'), number('day')],
              forms: [{ delimiter: ',', skip: 0, header: false, columns: [0, 1] }],
            },
            instances: [[[0, 0, csv.length]], []],
          },
        },
        stages: [
          {
            name: 's1',
            instances: 'all',
            sql: 'select day, count(*) as n from days group by day',
            reads: { days: { table: 'days' } },
            sends: [0],
          },
          {
            name: 's2',
            instances: 'all',
            sql: 'select day, sum(n)::bigint as n from s1 group by day',
            reads: { s1: { stage: 's1', rows: 'partition', columns: [number('day'), number('n')] } },
          },
          {
            name: 's3',
            instances: 'one',
            sql: 'from s2 order by day',
            reads: { s2: { stage: 's2', rows: 'all', columns: [number('day'), number('n')] } },
          },
        ],
      };
      const path = `${QUERIES_DIRECTORY}${directory}/plan.json`;
      await test.pangu.writeFile(path, JSON.stringify(plan), { parents: true });
      const result = { filePattern: `pangu://local${directory}/result`, format: 'json' } as const;
      const handle = await test.submit({ name: 'stages', ...queryTasks(plan, `pangu://local${path}`, result) });
      await handle.executeUpdate('pause', { args: ['s3'] });
      const tasks = async () => (await handle.query<JobProgress>('progress')).tasks;
      await expect.poll(async () => (await tasks()).s2!.done).toBe(2);
      const { runId } = await handle.describe();
      // On a busy host, a backup attempt can have won.
      const written = await test.pangu.glob(`${taskDirectory(runId, 's2')}/00001.*`);
      expect(written.length).toBeGreaterThan(0);
      for (const { path } of written) await test.pangu.rm(path, { force: true, skipTrash: true });
      await handle.executeUpdate('resume', { args: ['s3'] });
      const ended = await resultOf(handle);
      expect(ended.tasks.s2).toMatchObject({ done: 2, rerun: 1, recordsOut: 7 });
      const rows = await outputLines(test.pangu, `${directory}/result`);
      expect(rows).toEqual([429, 429, 429, 429, 428, 428, 428].map((n, day) => JSON.stringify({ day, n })));
    });

    it('are refused about files that the user may not read', async () => {
      const made = await feitian(['key', 'sql', 'create', 'ann', `pangu://local${path}:read`, '--json', '--dir', test.dir]);
      const { user, password } = JSON.parse(made.stdout);
      const sql = connect(test.cluster.info.sql!.address, user, password);
      expect([...(await sql.unsafe(`select count(*)::int as n from 'pangu://local${path}'`))]).toEqual([{ n: 2 }]);
      await expect(sql.unsafe("select * from 'pangu://local/other.csv'")).rejects.toThrow('ann may not read pangu://local/other.csv');
      await sql.end();
    });
  });
