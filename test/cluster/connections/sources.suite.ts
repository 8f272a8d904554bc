/** What a database tells about its keys and its row security reaches the merge and the user. */
import { spawnSync } from 'node:child_process';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { TestCluster } from '../../helpers/cluster.ts';
import { startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { lacks } from '../../helpers/requirements.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { COMMAND } from '../../infra/feitian.ts';

export const sourcesSuite = (cluster: () => TestCluster) =>
  describe('sources', () => {
    const { run, sql } = shortJobs(cluster, 'sources');
    const setConnection = (input: string, ...args: string[]) =>
      spawnSync(process.execPath, [COMMAND, 'connection', 'set', ...args, '--dir', cluster().dir], { input, encoding: 'utf8' });

    it('warns of row security, and replaces a key that was stored with its padding', async () => {
      const source = await startOutsideDatabase('postgres');
      onTestFinished(source.stop);
      await source.query(`create role reader login password 'pw' in role pg_read_all_data;
    create table hidden (); alter table hidden enable row level security; create table codes as select 'a'::char(3) as code, 2 as v`);
      expect(setConnection(source.url.replace(/app:.*@/, 'reader:pw@'), 'postgres')).toMatchObject({
        status: 0,
        stderr: expect.stringContaining('warning: Row security applies to hidden'),
      });
      await sql("create table codes as select 'a  ' as code, 1 as v");
      await run({
        copy: query('from input', { input: { connection: 'postgres', table: 'codes' }, output: { table: 'codes', key: ['code'] } }),
      });
      expect(await sql('from codes')).toEqual([['a', 2]]);
    });

    it.skipIf(lacks('mariadb-install-db'))('replaces a key that has changed only its case', async () => {
      const source = await startOutsideDatabase('mysql');
      onTestFinished(source.stop);
      await source.query(
        "create table users (name varchar(9) primary key, at timestamp null); insert into users values ('Al', '2020-01-01'), ('Bob', now())",
      );
      setConnection(source.url, 'mysql', '--no-check');
      const copy = query('select name from input', {
        input: { connection: 'mysql', table: 'users', since: 'at' },
        output: { table: 'users', key: ['name'] },
      });
      await run({ copy });
      await source.query("update users set name = 'bob', at = now() where name = 'Bob'");
      await run({ copy });
      expect(await sql('from users order by 1')).toEqual([['Al'], ['bob']]);
    });
  });
