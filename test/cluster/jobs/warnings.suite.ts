import { gzipSync } from 'node:zlib';
import { beforeAll, describe, expect, it } from 'vitest';
import { requireJob } from '../../../infra/operations/existing-job.ts';
import { promotionOf } from '../../../infra/operations/trials.ts';
import { pageUrl } from '../../../services/base/page-links.ts';
import { archiveOf } from '../../helpers/archive-of.ts';
import { failureOf, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { pipelines } from '../../helpers/pipelines.ts';
import { lacks } from '../../helpers/requirements.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';
import { hasBrowser, WebUi } from '../../helpers/web-ui.ts';
import { feitian } from '../../infra/feitian.ts';

export const warningsSuite = (cluster: () => TestCluster) =>
  describe('warnings', () => {
    const { start, run, put, sql } = shortJobs(cluster, 'warnings');
    const { write, succeed } = pipelines(cluster);

    beforeAll(async () => {
      await put('/orders/a.csv', 'id,amount\n1,10\n');
      await put('/orders/b.csv', 'id,total\n2,20\n');
    });

    const CAUSE = 'found in only some of the files';
    const sum = (more: object = {}) => query('select sum(amount) as amount from input', { input: '/orders', ...more });
    const warningOf = (tasks: string) => expect.stringMatching(`^${tasks}: .*${CAUSE}`);

    it('a healthy job has no warning', async () => {
      expect((await run({ a: sum({ input: '/orders/a.csv', output: { table: 'healthy' } }) })).warnings).toBeUndefined();
    });

    it('a function that stops at a deadline gives its copy of the rows, and the job warns', async () => {
      const source = `import { setTimeout as sleep } from 'node:timers/promises';
        export async function race() {
          const rows = [];
          const all = Promise.all([0, 1_500].map(async (ms) => rows.push({ ms: ms && (await sleep(ms, ms)) })));
          await Promise.race([all, sleep(10)]);
          return [...rows];
        }`;
      const task = { run: { typescript: 'race.mjs#race' }, result: true };
      const tasks = { whole: task, batched: { ...task, input: '/orders/a.csv', batches: true } };
      const { values, warnings } = await resultOf(await cluster().submit({ name: 'race', files: { 'race.mjs': source }, tasks }));
      expect(values).toEqual({ whole: [{ ms: 0 }], batched: [{ ms: 0 }] });
      expect(warnings?.toSorted()).toEqual(['batched', 'whole'].map((name) => expect.stringMatching(`^${name}: .*if rows are missing`)));
    });

    it('the commands show a cause first and once, also when its tasks are skipped', async () => {
      const file = await write(
        'sums.json',
        JSON.stringify({ name: 'sums', tasks: { a: sum({ output: '/a' }), b: sum({ output: '/b' }) } }),
      );
      for (const args of [
        ['plan', file],
        ['submit', file, '--wait'],
      ]) {
        const { stdout, stderr } = await feitian(['job', ...args, '--dir', cluster().dir]);
        const lines = (stderr + stdout).split('\n').filter((line) => !/^(sums-|http|feitian: waiting)/.test(line));
        expect(lines[0]).toEqual(warningOf('warning: a, b'));
        expect(lines.slice(1).join()).not.toContain(CAUSE);
      }
      const { id, warnings } = await succeed('job', 'submit', file);
      expect(warnings).toEqual([warningOf('a, b')]);
      expect((await resultOf(cluster().temporal.workflow.getHandle(id))).tasks.a!.skipped).toBe(1);
    });

    it("a promotion and its retry have the warnings of the trial's tasks and loads", async () => {
      await sql('create table wide (amount bigint, city varchar)');
      const tell = { run: sh('false'), when: 'published', retry: { maxAttempts: 1 } };
      const trial = await start({ a: sum({ output: { table: 'wide' } }), tell }, { trial: true });
      await resultOf(trial);
      const expected = new Set([warningOf('a'), expect.stringMatching(/^a: .*city/)]);
      expect(new Set((await progressOf(trial)).warnings)).toEqual(expected);

      expect((await progressOf(trial)).notes).toContainEqual(expect.stringContaining('created or altered in SQL'));

      const id = trial.workflowId;
      const promotion = await cluster().submit(await promotionOf(cluster().temporal, await requireJob(cluster().temporal, id)), id);
      await failureOf(promotion);
      expect(new Set((await progressOf(promotion)).warnings)).toEqual(expected);

      const retry = await feitian(['job', 'retry', id, '--wait', '--json', '--dir', cluster().dir]);
      expect(new Set(JSON.parse(retry.stdout).progress.warnings)).toEqual(expected);
      expect(retry.stderr).toMatch(/^warning: a: /m);
    });

    it('the plan of a job warns of a view that its command could not read', async () => {
      await sql('create view one as select 1 as n');
      const file = await write(
        'view.json',
        JSON.stringify({ name: 'view', tasks: { a: { run: sh('true'), inputs: { rows: { table: 'one' } } } } }),
      );
      const { stdout, stderr } = await feitian(['job', 'plan', file, '--dir', cluster().dir]);
      expect(stderr + stdout).toContain('a run would fail: the input "rows" of task a is a view');
    });

    it("a Temporal client is told of conda's and Bun's files that are not installed, and its job runs", async () => {
      const archive = gzipSync(archiveOf({ path: './conda-lock.yml' }));
      await cluster().pangu.writeFile('/conda.tgz', archive);
      const tasks = {
        inline: { run: sh('true') },
        packed: { run: sh('true'), package: 'pangu://local/conda.tgz' },
        listed: { run: sh('true'), requirements: [] },
        script: { run: { typescript: 'main.mjs#main' } },
      };
      const files = { 'pixi.lock': '', 'bun.lock': '', 'main.mjs': 'export function main() {}' };
      const ofBun = expect.stringMatching(/^inline, packed, script: .* bun.lock are not installed.*package.json/);
      const expected = new Set([
        expect.stringMatching(/^inline: .* pixi.lock are not installed.*requirements.txt/),
        expect.stringMatching(/^packed: .* conda-lock.yml and pixi.lock are not installed/),
        ofBun,
      ]);
      const file = await write('conda.json', JSON.stringify({ name: 'conda', tasks, files }));
      expect(new Set((await succeed('job', 'plan', file)).warnings)).toEqual(expected);
      expect(new Set((await run(tasks, { files })).warnings)).toEqual(expected);
      expect((await run(tasks, { files: { ...files, 'requirements.txt': '' } })).warnings).toEqual([ofBun]);
    });

    it('a pipeline has the warnings of its steps', async () => {
      const code = `import { sql } from 'feitian/pipeline';
    export async function twice() {
      await sql\`select sum(amount) as n from '/orders'\`;
      await sql\`select max(amount) as n from '/orders'\`;
    }`;
      expect((await succeed('pipeline', 'run', await write('twice.ts', code))).progress.warnings).toEqual([warningOf('sql-1, sql-2')]);
    });

    it.skipIf(lacks('Chromium (/usr/bin/chromium, or set CHROMIUM)', hasBrowser))(
      "the job's page has a warning only in its summary",
      async () => {
        const job = await start({ a: sum(), b: sum() });
        await resultOf(job);
        const { pages, temporal } = cluster().cluster.info;
        const ui = await WebUi.open(temporal.ui!);
        try {
          await ui.page.goto(pageUrl('job', { id: job.workflowId }, pages));
          await ui.sees('CSV separated by');
          await ui.sees(CAUSE);
          expect(await ui.page.locator('#summary .warning').allTextContents()).toEqual([warningOf('Warning: a, b')]);
          expect(await ui.page.textContent('#tasks')).not.toContain(CAUSE);
        } finally {
          await ui.close();
        }
      },
    );
  });
