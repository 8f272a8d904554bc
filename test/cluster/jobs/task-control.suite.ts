import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RawValue } from '@temporalio/common';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { failureOf, outputLines, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { sh, shortJobs } from '../../helpers/short-jobs.ts';

/** Instance 0 sums the ranks that the others send it. In the first round, rank 2 fails after rank 1 has succeeded. */
const GANG = `
import { connect, createServer } from 'node:net';
const { RANK, WORLD_SIZE, MASTER_ADDR, MASTER_PORT, FEITIAN_ATTEMPT: round, CUDA_VISIBLE_DEVICES: gpu, FEITIAN_NODE: node } = process.env;
const end = (sum) => process.stdout.write(JSON.stringify({ rank: +RANK, round: +round, sum, device: node + ':' + gpu }) + '\\n', () => process.exit());
if (RANK === '0') {
  const ranks = [];
  createServer((socket) => socket.on('data', (rank) => {
    socket.end();
    if (ranks.push(+rank) === WORLD_SIZE - 1) end(ranks.reduce((a, b) => a + b));
  })).listen(+MASTER_PORT);
} else if (RANK === '2' && round === '1') setTimeout(() => process.exit(3), 1500);
else (function send() {
  const socket = connect(+MASTER_PORT, MASTER_ADDR, () => socket.write(RANK)).on('end', () => end(0)).on('error', () => setTimeout(send, 50)).resume();
})();`;

export const taskControlSuite = (cluster: () => TestCluster) =>
  describe.concurrent('control of tasks', () => {
    const { start, run, fail, why, sql, exists } = shortJobs(cluster);
    let directory: string;
    beforeAll(async () => {
      directory = await mkdtemp(join(tmpdir(), 'feitian-test-control-'));
    });
    afterAll(() => rm(directory, { recursive: true, force: true }));
    const lines = async (name: string) => (await readFile(join(directory, name), 'utf8')).trimEnd().split('\n');

    it('forEach takes a list, a grid and the rows of an earlier task', async () => {
      const { values } = await run(
        {
          list: { run: { command: ['printf', 'word\\n%s\\n', '{item}'], stdout: 'csv' }, forEach: ['a b', '{date}'], result: true },
          grid: {
            run: { sql: "select $size * 2 as size, $name || '!' as name" },
            forEach: { size: [1, 2], name: ["it's", 'b'] },
            result: true,
          },
          rows: { run: sh('echo "{\\"both\\": \\"$FEITIAN_EACH_NAME-{size}\\"}"', { stdout: 'json' }), forEach: 'grid', result: true },
          none: { run: sh('exit 1'), forEach: [] },
        },
        { date: '2026-01-31' },
      );
      expect(values!.list).toEqual([{ word: 'a b' }, { word: '2026-01-31' }]);
      expect(values!.rows!.map(({ both }) => both)).toEqual(["it's!-2", 'b!-2', "it's!-4", 'b!-4']);
    });

    it('forEach and parameters keep the numbers that a client in another language sends', async () => {
      const print = { command: ['printf', 'text\\n<%s>\\n', '{x}/{version}'], stdout: 'csv' };
      const tasks = {
        listed: { run: print, forEach: { x: 'NUMBERS' }, result: true },
        table: { run: { sql: 'select 2::double as x' } },
        rows: { run: print, forEach: 'table', result: true },
      };
      const json = JSON.stringify({ name: 'numbers', parameters: { version: 'VERSION' }, tasks })
        .replace('"NUMBERS"', '[1.0, 12345678901234567890]')
        .replace('"VERSION"', '3.10');
      const args = [RawValue.fromPayload({ metadata: { encoding: Buffer.from('json/plain') }, data: Buffer.from(json) })];
      const { values } = await cluster().temporal.workflow.execute('fuxiJob', {
        taskQueue: 'feitian',
        workflowId: 'written-numbers',
        args,
      });
      expect(values).toEqual({ listed: [{ text: '<1.0/3.10>' }, { text: '<12345678901234567890/3.10>' }], rows: [{ text: '<2.0/3.10>' }] });
    });

    it('atOnce limits the instances that run together, and needs orders tasks', async () => {
      // The first instance waits for a second one, whose container may start much later.
      const step = `cd ${directory}; echo + >> at-once; until sleep 0.2; [ $(wc -l < at-once) -gt 1 ]; do :; done; echo - >> at-once`;
      await run({
        last: { run: sh(`echo end >> ${directory}/at-once`), needs: 'many' },
        many: { run: sh(step), instances: 8, atOnce: 2, backup: { enabled: false } },
      });
      const events = await lines('at-once');
      let running = 0;
      expect(Math.max(...events.map((event) => (running += event === '+' ? 1 : -1)))).toBe(2);
      expect(events.indexOf('end')).toBe(16);
    });

    it('mayFail tolerates some instances and lists them, and fails the job beyond that', async () => {
      const task = (mayFail: unknown) => ({
        run: sh('echo {n}; [ {n} -lt 3 ] || { echo too large >&2; exit 1; }'),
        forEach: { n: [1, 2, 3, 4] },
        retry: { maxAttempts: 1 },
        output: `/may-fail/${mayFail}`.replace('%', ''),
        mayFail,
      });
      const { failed, outputs } = await run({ some: task('50%') });
      expect(failed).toEqual({ some: [3, 4].map((n) => ({ instance: n - 1, message: `exit code 1: too large (with n=${n})` })) });
      expect(outputs[0]!.files).toBe(2);
      expect(await outputLines(cluster().pangu, '/may-fail/50')).toEqual(['1', '2']);
      expect((await fail({ some: task(1) })).message).toMatch(/more instances have failed than the 1 that "mayFail" allows/);
      expect(await exists('/may-fail/1')).toBe(false);
    });

    it("a task's timeout kills an attempt, and retry.delay outlasts equal errors", async () => {
      const slow = fail({ slow: { run: { command: ['sleep', '600'] }, timeout: '1s', retry: { maxAttempts: 2 } } });
      const flaky = await start({
        flaky: { run: sh('[ $FEITIAN_ATTEMPT = 3 ] || { echo 503 Service Unavailable >&2; exit 1; }'), retry: { delay: '1s' } },
      });
      await resultOf(flaky);
      expect(await why(flaky, 'retry')).toEqual([expect.stringContaining('retry after 1.0 s'), expect.stringContaining('2 of 4')]);
      expect(await slow).toMatchObject({ type: 'TimedOut', message: expect.stringMatching(/failed 2 times.*task's timeout of 1 s/) });
    });

    it('an attempt that ran out of memory gets twice as much, up to a limit', async () => {
      const files = {
        'big.js': 'export const hold = { run() { const all = []; for (let i = 0; i < 20; i++) all.push(Array(1e6).fill(0.5)); } };',
      };
      const task = (memoryMiBMax: number) => ({
        big: { run: { module: 'big.js#hold' }, resources: { memoryMiB: 128 }, retry: { memoryMiBMax } },
      });
      const [grown, limited] = await Promise.all([start(task(1024), { files }), start(task(200), { files })]);
      await resultOf(grown);
      expect(await why(grown, 'memory')).toEqual([
        'instance 0 ran out of memory with 128 MiB; the next attempts get 256 MiB',
        'instance 0 ran out of memory with 256 MiB; the next attempts get 512 MiB',
      ]);
      expect((await failureOf(limited)).message).toMatch(/"resources.memoryMiB", which is 200/);
      const again = await start(task(1024), { files });
      expect(Object.values((await resultOf(again)).tasks)).toMatchObject([{ failedAttempts: 0 }]);
      expect(await why(again, 'size')).toEqual([expect.stringContaining('an earlier run needed that memory')]);
    });

    it('a task runs after publishing, and a retry of it publishes nothing again', async () => {
      const tasks = {
        rows: { run: { sql: 'select 1 as n' }, output: { table: 'announced' } },
        tell: {
          run: sh(`cat >> ${directory}/told; [ -e ${directory}/may-tell ]`, { stdin: 'csv' }),
          input: { table: 'announced' },
          when: 'published',
          retry: { maxAttempts: 1 },
        },
        alert: { run: sh(`echo "$FEITIAN_FAILED_TASK" >> ${directory}/alert-late`), when: 'failed' },
      };
      const failed = await start(tasks);
      expect((await failureOf(failed)).message).toMatch(/^the outputs are published, but then a task failed: tell: /);
      await sql('insert into announced values (2)');
      await writeFile(join(directory, 'may-tell'), '');
      await run(tasks, { retryOf: (await failed.describe()).runId });
      expect(await lines('told')).toEqual(['n', '1', 'n', '1', '2']);
      expect(await lines('alert-late')).toEqual(['tell']);
    });

    it('a task runs when the job fails, even in planning, and its own failure hides nothing', async () => {
      const alert = { run: sh(`echo "$FEITIAN_FAILURE" > ${directory}/alert; exit 1`), when: 'failed', retry: { maxAttempts: 1 } };
      const handle = await start({ read: { run: { sql: 'from input' }, input: '/nowhere.csv' }, alert });
      const failure = await failureOf(handle);
      expect(failure.type).toBe('InputNotFound');
      expect(await lines('alert')).toEqual([failure.message]);
      expect((await progressOf(handle)).notes).toContainEqual(expect.stringContaining('"when: failed" did not succeed: alert: '));
    });

    it('a gang connects, has devices of its own, and starts again as one', async () => {
      const task = {
        run: { command: [process.execPath, 'gang.mjs'], stdout: 'json' },
        gang: true,
        instances: 3,
        resources: { cpu: 0.5, virtual: { gpu: 1 } },
      };
      const handle = await start({ train: { ...task, result: true } }, { files: { 'gang.mjs': GANG } });
      const rows = (await resultOf(handle)).values!.train!;
      expect(rows).toMatchObject([3, 0, 0].map((sum, rank) => ({ rank, round: 2, sum })));
      expect(new Set(rows.map(({ device }) => device)).size).toBe(3);
      for (const { device } of rows) expect(device).toMatch(/^node-1:[02]$|^node-2:[13]$/);
      expect(await why(handle, 'gang')).toEqual(['instance 2 has stopped, so all 3 instances start again']);
    });
  });
