import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { buildJob } from '../../../../services/ace/core/build-job.ts';
import { cronJob } from '../../../../services/ace/core/cron-job.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';

const cron = { cluster: 'local', application: 'shop', user: 'ann', command: ['sh', '-c', 'echo "$GREETING" "$1"', 'sh', '$(id) `id`'] };
const facts = { package: '/.dayu/packages/abc.tgz', variables: { GREETING: "it's; $HOME\n*", FEITIAN_RUNTIME: 'node' } };

test('variables and arguments reach the command of an app as they are, and its output the log', () => {
  const { tasks } = cronJob(cron, facts) as { tasks: { run: { run: { command: string[] } } } };
  const directory = mkdtempSync(join(tmpdir(), 'feitian-test-cron-'));
  try {
    cpSync(fileURLToPath(new URL('../../../../services/ace/runtime', import.meta.url)), join(directory, '.ace'), { recursive: true });
    const [program, ...rest] = tasks.run.run.command;
    const { stdout, stderr } = spawnSync(program!, rest, { cwd: directory, encoding: 'utf8' });
    expect({ stdout, stderr }).toEqual({ stdout: '', stderr: "it's; $HOME\n* $(id) `id`\n" });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});

test('builds and commands are valid jobs', () => {
  const build = { cluster: 'local', app: 'shop', version: 'v1', sources: 'pangu://local/a.tgz', variables: { A: '1' }, user: 'ann' };
  const withSecrets = cronJob(cron, { ...facts, secrets: { API_KEY: 'app:my-shop:API_KEY' } });
  for (const document of [buildJob(build), cronJob(cron, facts), withSecrets]) expect(parseJob(document)).toMatchObject({ ok: true });
});
