import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { TRIALS_DIRECTORY } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import { failureOf, openCluster, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { jobCommand } from '../../helpers/job-command.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';

vi.setConfig({ testTimeout: 600_000 });

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 2, cpuPerNode: 4, memoryMiBPerNode: 4096 });
});
afterAll(() => test?.stop());

const { start, run, sql } = shortJobs(() => test);
const { job } = jobCommand(() => test);
const purge = (...args: string[]) => feitian(['purge', ...args, '--dir', test.dir]);

/** No query has its text. It is the greatest value of its column, so each Parquet file with it has it uncompressed in its statistics. */
const ERASED = 'zz-erased-person';
const ERASED_SQL = `reverse('${[...ERASED].reverse().join('')}')`;

async function panguFilesWithValue(): Promise<string[]> {
  const [found, local, duckDb] = [
    [] as string[],
    join(test.dir, 'decoded'),
    await DuckDBInstance.create(':memory:', { enable_external_file_cache: 'false' }),
  ];
  const connection = await duckDb.connect();
  const directories = ['/'];
  for (const directory of directories)
    for (const { path, type } of await entriesOf(test.pangu, directory)) {
      if (type === 'directory') directories.push(path);
      const bytes = type === 'file' ? await test.pangu.readFile(path) : Buffer.alloc(0);
      await writeFile(local, bytes);
      const rows =
        String(bytes.subarray(0, 4)) === 'PAR1' &&
        (await connection.runAndReadAll(`from read_parquet('${local}') t where contains(t::text, '${ERASED}')`));
      if (bytes.includes(ERASED) || (rows && rows.currentRowCount > 0)) found.push(path);
    }
  await writeFile(local, '');
  duckDb.closeSync();
  return found;
}

/** Chunks, caches, logs and Temporal's histories. */
async function localFilesWithValue(): Promise<string[]> {
  const found: string[] = [];
  for (const entry of await readdir(test.dir, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile() && !path.startsWith(join(test.dir, 'postgres')) && (await readFile(path).catch(() => '')).includes(ERASED))
      found.push(path);
  }
  return found;
}

it('after a purge, also one whose worker is killed, no file of Pangu or of a node has the erased value', async () => {
  const people = `select range::int as id, if(range = 7, ${ERASED_SQL}, md5(range::text)) as name from range(20000)`;
  const load = (rows: string, more = {}) => ({ rows: query(rows, { output: { table: 'folks', key: ['id'] }, ...more }) });
  const report = {
    inner: query('from people where id < 100'),
    copy: query('from "inner"', { output: { table: 'copied' } }),
    file: { run: sh('cat', { stdin: 'csv', stdout: 'csv' }), input: 'inner', output: { path: '/report', format: 'csv' } },
  };
  await run(load(people), { name: 'load' });
  await run(load(`select id + 1 as id, name from (${people}) where id < 9`), { name: 'load', trial: true });
  const failed = await start(load(people, { cache: false, checks: { sql: 'from rows where id = 7' } }), { name: 'failing' });
  expect((await failureOf(failed)).message).toBe('rows has failed its checks: sql: rows that the query returns: 1');
  expect((await job('status', failed.workflowId)).stdout).toContain(`1, such as {"id":7,"name":"${ERASED}"}`);
  await sql('alter table folks rename to people');
  await run(report, { name: 'report' });
  await run({ other: query('select 1 as n', { output: '/other' }) }, { name: 'other' });
  for (const each of [
    'alter table people add note text',
    `insert into people values (-1, 'x', ${ERASED_SQL})`,
    'from people',
    'alter table people drop note',
    'delete from people where id = 7',
  ])
    await sql(each);
  const reported = await start(report, { name: 'report' });
  await resultOf(reported);
  expect((await panguFilesWithValue()).length).toBeGreaterThan(6);
  expect((await localFilesWithValue()).length).toBeGreaterThan(6);

  expect(await purge('people')).toMatchObject({ code: 2, stdout: expect.stringMatching(/1 deleted row.*1 trial.*--downstream.*backups/s) });
  expect((await purge('folks', '--dry-run')).stdout).toContain('folks, which was dropped, renamed or never published');
  const unknown = await purge('nobody', '--yes');
  expect(unknown).toMatchObject({ code: 1, stderr: expect.stringContaining('there is no table nobody') });
  const advice = /feitian (sql) (\S+) "(.*)"/.exec(unknown.stderr)!.slice(1);
  expect((await feitian([...advice, '--dir', test.dir])).stdout).toContain('people');
  expect(await sql('select count(*)::int from people at (version => 1)')).toEqual([[20_000]]);
  const purging = purge('people', '--downstream', '--yes', '--json');
  await eventually(async () => expect(await entriesOf(test.pangu, TRIALS_DIRECTORY)).toEqual([]));
  await test.cluster.kill('masters');
  const { code, stdout, stderr } = await purging;
  expect(code, stderr).toBe(0);
  expect(JSON.parse(stdout).notReached[0]).toMatch(/^the current content of (copied, \/report|\/report, copied);/);
  expect(JSON.parse(stdout)).toMatchObject({ paths: ['/report'], jobs: [{ job: 'failing' }, { job: 'load' }, { job: 'report' }] });

  expect([await panguFilesWithValue(), await localFilesWithValue()]).toEqual([[], []]);
  expect((await job('status', failed.workflowId)).stdout).not.toContain(ERASED);
  expect(await sql('select count(*)::int, sum(id)::int from people')).toEqual([[20_000, 199_989_992]]);
  await expect(sql('from people at (version => 1)')).rejects.toMatchObject({ code: 'UnknownState' });
  expect((await job('undo', reported.workflowId)).stderr).toContain('not kept any more');
  expect((await run({ other: query('select 1 as n', { output: '/other' }) }, { name: 'other' })).tasks.other).toMatchObject({ skipped: 1 });
});
