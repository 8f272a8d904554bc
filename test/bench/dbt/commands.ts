/** The two commands that build a dbt project: plain `dbt`, and `feitian job submit`. */

import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { newId } from '../../../services/base/ids.ts';
import { lastLines } from '../../../services/base/run-program.ts';
import type { BuiltTable } from '../../../services/fuxi/progress-contract.ts';
import { progressOf, type TestCluster } from '../../helpers/cluster.ts';
import { COMMAND } from '../../infra/feitian.ts';
import { secondsOf } from '../models.ts';

export interface PlainDbt {
  /** The database, which lasts between the commands. */
  file: string;
  run(project: string, ...args: string[]): Promise<void>;
}

export async function execute(cwd: string, program: string, ...args: string[]): Promise<void> {
  const env = { ...process.env, DO_NOT_TRACK: '1', TZ: 'UTC' };
  await promisify(execFile)(program, args, { cwd, env, maxBuffer: 64 << 20 }).catch((error) => {
    // dbt prints its errors to standard output.
    throw new Error(`${program} ${args.join(' ')} has failed: ${lastLines(`${error.stdout}${error.stderr}` || error.message, 30)}`);
  });
}

export async function writeFiles(directory: string, files: Record<string, string | object>): Promise<void> {
  for (const [path, content] of Object.entries(files)) {
    await mkdir(dirname(join(directory, path)), { recursive: true });
    await writeFile(join(directory, path), typeof content === 'string' ? content : JSON.stringify(content));
  }
}

export function dbtProgramOf(peers: string | undefined): string {
  if (!peers) throw new Error('name a Python environment with dbt-duckdb in --peers');
  return resolve(peers, 'bin/dbt');
}

/** Its database, target and schema have the names that a job gives them. All that it writes goes to `directory`. */
export async function createPlainDbt(
  program: string,
  directory: string,
  output: { schema: string; config_options?: object },
): Promise<PlainDbt> {
  const file = join(directory, 'feitian.duckdb');
  await writeFiles(directory, {
    'profiles.yml': { plain: { target: 'prod', outputs: { prod: { type: 'duckdb', path: file, ...output } } } },
  });
  const profile = ['--profiles-dir', directory, '--profile', 'plain'];
  const paths = ['--target-path', join(directory, 'target'), '--log-path', join(directory, 'logs')];
  return { file, run: (project, ...args) => execute(project, program, ...args, ...profile, ...paths) };
}

/** Runs `job.json`, whose task is `build`. @returns the seconds of the whole command, and the tables without the views */
export async function submit(test: TestCluster, project: string): Promise<{ seconds: number; tables: BuiltTable[] }> {
  const id = newId('dbt');
  const args = ['job', 'submit', 'job.json', '--wait', '--id', id, '--dir', test.dir];
  const seconds = await secondsOf(() => execute(project, process.execPath, COMMAND, ...args));
  const { built } = await progressOf(test.temporal.workflow.getHandle(id));
  return { seconds, tables: (built?.build ?? []).filter(({ rows }) => rows !== undefined) };
}
