import { existsSync } from 'node:fs';
import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { create } from 'tar';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { attemptPath, type OneOutput } from '../../../../services/fuxi/contract.ts';
import type { QueryPlan } from '../../../../services/fuxi/query-contract.ts';
import { lacksLinux, lacksRoot } from '../../../helpers/requirements.ts';
import { type NodeUnderTest, okay, startNodeUnderTest, type TestJob } from '../runner/node-under-test.ts';

async function runFunction(node: NodeUnderTest, job: TestJob, source: string, instances = [0], isLast = false): Promise<string[]> {
  const cwd = await mkdtemp(join(node.dataDir, 'package-'));
  await writeFile(join(cwd, 'model.ts'), source);
  await create({ file: join(cwd, 'package.tgz'), gzip: true, cwd }, ['model.ts']);
  const directory = await job.directory('fit');
  await node.pangu.writeFile(`${directory}/package.tgz`, await readFile(join(cwd, 'package.tgz')));
  const program = { function: 'model.ts#fit', language: 'typescript' } as const;
  const output = { kind: 'files', directory, format: 'json' } as const;
  const request = job.request({ task: 'fit', program, package: `${directory}/package.tgz`, output, instances });
  okay(await node.tubo.runBatch({ ...request, isLast }, { signal: new AbortController().signal, heartbeat() {} }));
  return Promise.all(instances.map(async (instance) => String(await node.pangu.readFile(attemptPath(directory, instance, 1)))));
}

describe('on a node', () => {
  let node: NodeUnderTest;
  beforeAll(async () => {
    node = await startNodeUnderTest();
  });
  afterAll(() => node?.stop());

  test.skipIf(lacksLinux())("a function's process serves its task, is replaced if it is killed, and ends with the task", async () => {
    const job = await node.job();
    const pidsOf = async (instances: number[]): Promise<number[]> =>
      (await runFunction(node, job, 'export const fit = () => ({ pid: process.pid });', instances)).map((row) => JSON.parse(row).pid);
    const [first, second] = await pidsOf([0, 1]);
    expect(second).toBe(first);
    process.kill(first!, 'SIGKILL');
    await expect.poll(() => existsSync(`/proc/${first}`)).toBe(false);
    const [third] = await pidsOf([2]);
    okay(await job.run({ task: 'next', program: { command: ['true'] } }));
    await expect.poll(() => readFile(`/proc/${third}/cmdline`, 'utf8').catch(() => '')).toBe('');
  });

  test("a function's process ends with the last attempt of the task's last batch", async () => {
    const job = await node.job();
    const source = 'export const fit = () => ({ pid: process.pid });';
    const [first, second] = (await runFunction(node, job, source, [0, 1], true)).map((row) => JSON.parse(row).pid);
    expect(second).toBe(first);
    expect(() => process.kill(first, 0)).toThrow('ESRCH');
  });

  test('the last stage of a query writes a published file and a table', async () => {
    const job = await node.job();
    const stages = [{ name: 's1', instances: 'one' as const, sql: 'select sum(range) as total from range(5)', reads: {} }];
    const plan = `${await job.directory('s1')}/plan.json`;
    await node.pangu.writeFile(plan, JSON.stringify({ tables: {}, partitions: 1, stages } satisfies QueryPlan));
    const outputs: OneOutput[] = [
      { kind: 'files', directory: await job.directory('published'), format: 'csv' },
      { kind: 'files', directory: await job.directory('table'), format: 'parquet', isTable: true },
    ];
    okay(await job.run({ task: 's1', program: { operator: 'query', plan, stage: 's1' }, output: { kind: 'several', outputs } }));
    const [published, table] = await Promise.all(outputs.map(({ directory }) => node.pangu.readFile(attemptPath(directory, 0, 1))));
    expect(String(published)).toBe('total\n10\n');
    expect(String(table)).toContain('HUGEINT');
  });
});

test.skipIf(lacksRoot())('inside a sandbox, a function runs as a user of its own', async () => {
  const node = await startNodeUnderTest({ useSandbox: true });
  try {
    const source = 'export const fit = (): object => ({ isRoot: process.getuid() === 0, instance: process.env.FEITIAN_INSTANCE });';
    const rows = await runFunction(node, await node.job(), source, [0, 1]);
    expect(rows).toEqual(['{"isRoot":false,"instance":"0"}\n', '{"isRoot":false,"instance":"1"}\n']);
  } finally {
    await node.stop();
  }
});
