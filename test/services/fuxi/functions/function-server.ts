/** Calls a function's server as a runner does, without a cluster. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { CallFailure, CallResult } from '../../../../services/fuxi/functions/function-messages.ts';
import { ROOT } from '../../../runner/paths.ts';

const SERVERS = join(ROOT, 'services/fuxi/functions');
const LOADERS = ['tsx/cjs/api', 'tsx/esm'].map((name) => createRequire(import.meta.url).resolve(name));
const NODE = [process.execPath, join(SERVERS, 'javascript/serve.mjs'), ...LOADERS];
const PYTHON = ['python3', '-Bu', '-c', 'import sys; sys.path[0] = sys.argv.pop(); from python.serve import main; main()', SERVERS];

export interface Outcome {
  /** The number of rows of the last attempt, or the headline of the first failure. */
  result: number | string;
  log: string;
  warnings?: string[];
}

/** Calls `fit` of the first file, once in each attempt, and then ends the process. */
export async function callFit(
  files: Record<string, string>,
  { attempts = 1, waitMsMax = 120_000, hasOutput = true } = {},
): Promise<Outcome> {
  const directory = await mkdtemp(join(tmpdir(), 'fit-'));
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(directory, name)), { recursive: true });
    await writeFile(join(directory, name), text);
  }
  const file = Object.keys(files)[0]!;
  const command = ['-c', 'exec "$@" 3<&0 4>&1 </dev/null >&2', 'sh', ...(file.endsWith('.py') ? PYTHON : NODE)];
  const child = spawn('sh', command, { cwd: directory, detached: true, env: { PATH: process.env.PATH, TMPDIR: directory } });
  const [closed, outcome] = [once(child, 'close'), { result: 'no answer', log: '' } as Outcome];
  child.stderr.on('data', (text) => (outcome.log += text));
  const send = (message: object): boolean => child.stdin.write(`${JSON.stringify(message)}\n`);
  const empty = { values: {}, variables: {}, tables: {}, directories: {}, textPatterns: {}, hasTree: false };
  const request = { ...empty, programDirectory: '.', file, name: 'fit', directory, hasOutput, waitMsMax, metadataKey: 'columns' };
  send(request);
  for await (const line of createInterface(child.stdout)) {
    const answer: CallResult | CallFailure = JSON.parse(line);
    if (answer.kind === 'failed') {
      outcome.result = answer.headline;
      process.kill(-child.pid!, 'SIGKILL');
      break;
    }
    outcome.result = answer.segments.reduce((sum, { rows }) => sum + rows, answer.droppedRows);
    if (answer.warnings?.length) outcome.warnings = answer.warnings;
    send(--attempts > 0 ? request : { kind: 'end' });
  }
  await closed;
  await rm(directory, { recursive: true, force: true });
  return outcome;
}
