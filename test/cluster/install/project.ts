import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect } from 'vitest';
import { ROOT } from '../../runner/paths.ts';

export const INSTALL_MS_MAX = 900_000;

/** Each step's job is a child workflow, and the failure crosses from the library into the team's code. */
const PIPELINE = `
import { ApplicationFailure, sleep } from '@temporalio/workflow';
import { sql } from 'feitian/pipeline';

export async function answer() {
  const refusal = await sql\`from range(2)\`.value().catch((error) => error);
  if (!(refusal instanceof ApplicationFailure)) return 0;
  await sleep(1);
  return await sql\`select 6 * 7\`.value<number>();
}`;

const OWN_WORKER = `
import { readFileSync } from 'node:fs';
import { Client } from '@temporalio/client';
import { bundleWorkflowCode, NativeConnection, Worker } from '@temporalio/worker';

const workflowBundle = await bundleWorkflowCode({ workflowsPath: process.cwd() + '/answer.ts' });
if (workflowBundle.code.includes('feitian/node_modules/@temporalio')) throw new Error('the bundle has a second SDK');
const connection = await NativeConnection.connect({ address: JSON.parse(readFileSync('.feitian/cluster.json')).temporal.address });
const worker = await Worker.create({ connection, taskQueue: 'own', workflowBundle });
console.log(await worker.runUntil(new Client({ connection }).workflow.execute('answer', { taskQueue: 'own', workflowId: 'own' })));
await connection.close();
`;

/** An empty project outside the checkout, for the tests of one file. The programs in `bin` come first on its PATH. */
export function useProject(bin: readonly string[] = []) {
  let directory: string;
  const path = (...names: string[]): string => join(directory, ...names);

  /** Nothing of the checkout reaches the program. Errors have all that it said. @returns its standard output */
  async function run(command: string, ...args: string[]): Promise<string> {
    const PATH = [...bin, ...process.env.PATH!.split(delimiter).filter((each) => !each.startsWith(ROOT))].join(delimiter);
    const env = { ...process.env, PATH, NODE_PATH: undefined, FEITIAN_BUILD: undefined, NO_COLOR: '1', npm_config_audit: 'false' };
    try {
      return (await promisify(execFile)(command, args, { cwd: directory, env, maxBuffer: 64 * 1024 * 1024 })).stdout;
    } catch (error) {
      const { stdout, stderr } = error as { stdout: string; stderr: string };
      throw new Error(`${command} ${args.join(' ')}:\n${stdout}${stderr}`, { cause: error });
    }
  }
  const feitian = (...args: string[]): Promise<string> => run('npx', '--no', '--', 'feitian', ...args);

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'feitian-test-install-'));
    await writeFile(path('package.json'), JSON.stringify({ name: 'somebodys', private: true, type: 'module' }));
  });
  afterAll(async () => {
    await feitian('down', '--delete-data').catch(() => {});
    await rm(directory, { recursive: true, force: true });
  });

  return {
    path,
    run,
    feitian,
    async pack(): Promise<{ filename: string; files: { path: string }[] }> {
      return Object.values<never>(JSON.parse(await run('npm', 'pack', ROOT, '--json')))[0]!;
    },
    versionOf: async (name: string): Promise<string> =>
      JSON.parse(await readFile(path('node_modules', name, 'package.json'), 'utf8')).version,
    /** Follows docs/first-job.md, and leaves the cluster running. */
    async expectFirstJobRuns(language: string): Promise<void> {
      await feitian('up');
      await feitian('job', 'init', 'sales', '--language', language);
      expect(await feitian('job', 'submit', 'sales/job.yaml', '--wait')).toMatch(/phase +done/);
      expect(await feitian('fs', 'cat', '/out/sales/*')).toBe('city,total,share\nLyon,15,0.75\nTurin,5,0.25\n');
    },
    /** Runs a pipeline in Feitian's worker, and in one with the project's SDK. */
    async expectPipelineRuns(): Promise<void> {
      await writeFile(path('answer.ts'), PIPELINE);
      await writeFile(path('worker.mjs'), OWN_WORKER);
      expect(await feitian('pipeline', 'run', 'answer.ts')).toMatch(/result +answer: .*42/);
      expect(await run(process.execPath, 'worker.mjs')).toBe('42\n');
    },
  };
}
