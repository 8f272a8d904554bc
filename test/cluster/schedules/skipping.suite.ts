import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { expireKeptOutputs } from '../../../infra/kept/outputs.ts';
import { createLogger } from '../../../services/base/log.ts';
import { KEPT_DIRECTORY } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { JobResult } from '../../../services/fuxi/progress-contract.ts';
import { leftovers, outputLines, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { sh, shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';

/** How many instances of each task have run. Skipped tasks are left out. */
const instancesRun = ({ tasks }: JobResult) =>
  Object.fromEntries(
    Object.entries(tasks).flatMap(([name, { instances, skipped = 0 }]) => (instances > skipped ? [[name, instances - skipped]] : [])),
  );

export const skippingSuite = (cluster: () => TestCluster) =>
  describe('skipping', () => {
    const { start, why, sql } = shortJobs(cluster);
    const put = (path: string, text: string) => cluster().pangu.writeFile(path, text, { parents: true });
    const remove = (path: string) => cluster().pangu.rm(path, { recursive: true, skipTrash: true });
    const lines = (directory: string) => outputLines(cluster().pangu, directory);
    async function run(name: string, tasks: object, more: object = {}) {
      const job = await start(tasks, { name, ...more });
      const result = await resultOf(job);
      return { job, ran: instancesRun(result), values: result.values, notes: (await progressOf(job)).notes };
    }

    it('does not name a change that a run for another date has followed already', async () => {
      const tasks = (factor: number) => ({ total: { run: { sql: `select ${factor} * sum(n) from '/skip/dates.csv'` }, result: true } });
      await put('/skip/dates.csv', 'n\n1\n');
      await run('dates', tasks(1), { date: '2026-01-02' });
      await run('dates', tasks(2), { date: '2026-01-01' });
      await put('/skip/dates.csv', 'n\n2\n');
      const { job } = await run('dates', tasks(2), { date: '2026-01-02' });
      expect(await why(job, 'run-again')).toEqual([expect.stringMatching(/^runs again: \S*\/skip\/dates.csv changed$/)]);
    });

    it('names the run that it compares with, if that is not the last one', async () => {
      const tasks = (factor: number) => ({ total: { run: { sql: `select ${factor}, '{date}'` }, result: true } });
      const first = await run('since', tasks(1), { date: '2026-01-02' });
      await run('since', tasks(2), { date: '2026-01-01' });
      const { job } = await run('since', tasks(2), { date: '2026-01-02' });
      expect(await why(job, 'run-again')).toEqual([`runs again: its query changed since ${first.job.workflowId}`]);
    });

    it('runs only what a change reaches, and says why', async () => {
      await put('/skip/orders.csv', 'city;amount\nUlm;1\nUlm;2\nBonn;-1\n');
      const tasks = {
        clean: { run: { sql: "from read_csv('/skip/orders.csv', delim = ';') where amount > 0" }, checks: { notNull: ['city'] } },
        total: {
          run: { sql: 'select sum(amount)::int as total from clean' },
          output: { path: '/skip/total', format: 'csv' },
          result: true,
        },
      };
      const all = { clean: 1, 'clean.checks': 1, total: 1 };
      const first = await run('changes', tasks);
      expect(first.ran).toEqual(all);
      const second = await run('changes', tasks);
      expect([second.ran, second.values]).toEqual([{}, { total: [{ total: 3 }] }]);
      expect(await why(second.job, 'skip')).toEqual(Array(3).fill(`skipped: unchanged since ${first.job.workflowId}`));

      await put('/skip/orders.csv', 'city;amount\nUlm;1\nUlm;2\nBonn;-2\n');
      const sameRows = await run('changes', tasks);
      expect(sameRows.ran).toEqual({ clean: 1 });
      expect(await why(sameRows.job, 'run-again')).toEqual([expect.stringMatching(/^runs again: .*\/skip\/orders.csv changed$/)]);
      expect(await lines('/skip/total')).toEqual(['3', 'total']);

      await put('/skip/orders.csv', 'city;amount\nUlm;1\nUlm;5\nBonn;-2\n');
      expect((await run('changes', tasks)).ran).toEqual(all);
      expect((await run('changes', tasks, { fresh: true })).ran).toEqual(all);
      expect(await lines('/skip/total')).toEqual(['6', 'total']);
    });

    it('never skips the clock, random numbers, the network, a script of the nodes, or a failed check', async () => {
      await writeFile(join(cluster().dir, 'on-node.sh'), 'true');
      const tasks = {
        clock: { run: { sql: 'select today() as day' }, result: true },
        chance: { run: { sql: 'select random() as x' }, result: true },
        network: { run: sh('true') },
        onNode: { run: { command: ['sh', join(cluster().dir, 'on-node.sh')] }, cache: true },
        after: { run: sh('true'), cache: true, needs: 'network' },
        asked: { run: sh('true'), cache: true },
      };
      await run('never', tasks);
      expect((await run('never', tasks)).ran).toEqual({ clock: 1, chance: 1, network: 1, onNode: 1, after: 1 });
      for (let round = 0; round < 2; round++)
        await expect(run('bad', { a: { run: { sql: 'select 1 as x' }, checks: { rowsMin: 2 } } })).rejects.toMatchObject({
          cause: { type: 'CheckFailed' },
        });
    });

    it('a job and a query read all records of a log, each time that it has grown', async () => {
      const tasks = {
        copy: { run: sh('cat'), input: '/skip-log.json', cache: true, output: '/skip/log' },
        count: { run: { sql: "select count(*) as n from '/skip-log.json'" }, result: true },
      };
      const log = await cluster().pangu.openLog('/skip-log.json');
      for (const n of [1, 2]) {
        await log.append(`{"n":${n}}\n`);
        expect((await run('log', tasks)).values).toEqual({ count: [{ n }] });
        expect(await lines('/skip/log')).toHaveLength(n);
        expect(String(await sql("select max(n) from 'pangu://local/skip-log.json'"))).toBe(String(n));
      }
      await log.close();
    });

    it('runs only the instances of new and changed files and values', async () => {
      for (const name of 'bcde') await put(`/skip/files/${name}`, `${name}\n`);
      const tasksOf = (forEach: number[]) => ({
        upper: { run: sh('tr a-z A-Z'), input: '/skip/files', cache: true, output: '/skip/upper' },
        twice: { run: { sql: 'select 2 * $item as x' }, forEach, result: true },
      });
      expect((await run('files', tasksOf([2, 3]))).ran).toEqual({ upper: 4, twice: 2 });
      await Promise.all([put('/skip/files/a', 'a\n'), put('/skip/files/c', 'x\n'), remove('/skip/files/d')]);
      const { ran, values } = await run('files', tasksOf([1, 3, 2]));
      expect([ran, values]).toEqual([{ upper: 2, twice: 1 }, { twice: [{ x: 2 }, { x: 6 }, { x: 4 }] }]);
      expect(await lines('/skip/upper')).toEqual(['A', 'B', 'E', 'X']);
      await remove('/skip/files/b');
      expect((await run('files', tasksOf([3]))).ran).toEqual({});
      expect(await lines('/skip/upper')).toEqual(['A', 'E', 'X']);
    });

    it('makes an output again that was edited, has expired, or is lost while the job runs', async () => {
      const { pangu, dir } = cluster();
      const tasks = { a: { run: { sql: 'select 1 as x' } }, b: { run: { sql: 'from a' }, output: { path: '/skip/lost', format: 'csv' } } };
      await run('lost', tasks);
      await put('/skip/lost/part-00000.csv', 'x\n2\n');
      expect((await run('lost', tasks)).ran).toEqual({ b: 1 });
      await expireKeptOutputs({
        sqlTables: undefined as never,
        pangu,
        log: createLogger({ role: 'test' }),
        nowMs: Date.now() + 16 * 86_400_000,
      });
      expect((await run('lost', tasks)).ran).toEqual({ a: 1, b: 1 });

      const hold = { run: sh(`until [ -e ${dir}/go-on ]; do sleep 0.05; done`) };
      const job = await start({ ...tasks, hold, late: { run: { sql: 'from a' }, needs: 'hold', result: true } }, { name: 'lost' });
      await expect.poll(() => why(job, 'skip')).toHaveLength(2);
      await Promise.all([remove(`${KEPT_DIRECTORY}/default/lost`), remove('/skip/lost')]);
      await writeFile(`${dir}/go-on`, '');
      expect((await resultOf(job)).values).toEqual({ late: [{ x: 1 }] });
      expect(await lines('/skip/lost')).toEqual(['1', 'x']);
    });

    it('succeeds with a note if the quota has no space for kept outputs', async () => {
      const directory = `${KEPT_DIRECTORY}/default/full`;
      await cluster().pangu.mkdir(directory, { recursive: true });
      await cluster().pangu.setQuota(directory, { bytes: 1 });
      const { values, notes } = await run('full', { a: { run: { sql: 'select 1 as x' }, result: true } });
      expect(values).toEqual({ a: [{ x: 1 }] });
      expect(notes).toContainEqual(expect.stringMatching(/could not be kept.*quota/));
    });

    it('`job plan` says beforehand what runs, and a retry keeps the tasks with unchanged programs', async () => {
      const { dir, temporal, pangu } = cluster();
      const project = join(dir, 'skipping');
      const command = (...words: string[]) => feitian(['job', ...words], { FEITIAN_DIR: dir });
      const script = (name: string) => ({ command: [process.execPath, name], stdout: 'csv' });
      const write = (name: string, text: string) => writeFile(join(project, name), text);
      const ran = async () => instancesRun(await resultOf(temporal.workflow.getHandle('retried')));
      const tasks = {
        fixed: { run: { sql: 'select 1 as one' } },
        pull: { run: script('pull.mjs') },
        clean: { run: { ...script('clean.mjs'), stdin: 'csv' }, input: 'pull', cache: true },
        total: { run: { sql: 'from clean, fixed' }, output: { path: '/skip/retried', format: 'csv' } },
      };
      await mkdir(project);
      await write('job.json', JSON.stringify({ name: 'retried', tasks }));
      await write('pull.mjs', `(await import('node:fs')).appendFileSync('${project}/pulls', '.'); console.log('x\\n1');`);
      await write('clean.mjs', 'process.exit(1);');
      expect((await command('submit', join(project, 'job.json'), '--id', 'retried', '--wait')).code).toBe(1);
      await write('clean.mjs', 'process.stdin.pipe(process.stdout);');
      expect(await command('retry', 'retried', '--program', 'new', '--wait')).toMatchObject({ code: 0 });
      expect(await readFile(`${project}/pulls`, 'utf8')).toBe('.');
      expect(await lines('/skip/retried')).toEqual(['1,1', 'x,one']);

      expect(await command('retry', 'retried', '--from', 'total', '--wait')).toMatchObject({ code: 0 });
      expect(await ran()).toEqual({ pull: 1, total: 1 });

      await write('clean.mjs', 'process.stdin.pipe(process.stdout); // edited');
      const plan = JSON.parse((await command('plan', join(project, 'job.json'), '--json')).stdout);
      expect(Object.fromEntries(plan.tasks.map((task: { name: string; forecast: object }) => [task.name, task.forecast]))).toEqual({
        fixed: { outcome: 'skipped', because: 'skipped: unchanged since retried' },
        pull: { outcome: 'runs', because: 'never skipped: its program may use the network; see "cache"' },
        clean: { outcome: 'runs', because: 'runs again: clean.mjs changed' },
        total: { outcome: 'depends', because: 'skipped if clean gives the same output' },
      });
      expect((await leftovers(pangu)).filter((path) => !/programs|libraries/.test(path))).toEqual([]);
    });
  });
