import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { ROOT } from '../runner/paths.ts';
import { lacks } from './requirements.ts';

export const lacksJupyter = (): boolean =>
  lacks('Jupyter', spawnSync('python3', ['-c', 'import ipykernel, pandas, polars, temporalio, opentelemetry.sdk']).status === 0);

/** A real Jupyter kernel in `cwd`, for which pip has installed the package `feitian`. A cell that prints "interrupt me" is interrupted. */
export async function openNotebook(cwd: string, variables: Record<string, string> = {}) {
  const packages = join(cwd, '.packages');
  await promisify(execFile)('python3', ['-m', 'pip', 'install', '--no-deps', '--target', packages, join(ROOT, 'infra/python')]);
  const kernel = spawn('python3', [join(import.meta.dirname, 'notebook.py')], {
    cwd,
    env: { ...process.env, PYTHONPATH: packages, ...variables },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const answers = createInterface(kernel.stdout)[Symbol.asyncIterator]();
  async function cell(code: string): Promise<{ stdout: string; stderr: string; error?: string }> {
    kernel.stdin.write(`${JSON.stringify(code)}\n`);
    return JSON.parse((await answers.next()).value);
  }
  return {
    cell,
    /** @returns what a cell prints, which must not fail */
    async printed(code: string): Promise<string> {
      const { stdout, error } = await cell(code);
      if (error) throw new Error(error);
      return stdout;
    },
    close: () => Promise.all([once(kernel, 'close'), kernel.stdin.end()]),
  };
}

export type Notebook = Awaited<ReturnType<typeof openNotebook>>;
