import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { register as registerBackup } from '../../infra/cli/backup/backup.ts';
import { register as registerRestore } from '../../infra/cli/backup/restore.ts';
import { register as registerDayu } from '../../infra/cli/dayu/dayu.ts';
import { readRolloutDocument } from '../../infra/cli/dayu/rollout-document.ts';
import { register as registerDashboards } from '../../infra/cli/shennong/dashboards.ts';
import { runVerbs } from './cli-stage.ts';

test.each([
  [registerBackup, ['backup', '/backups', '--backup', 'x'], '--backup needs --verify'],
  [registerRestore, ['restore', '/backups', '--as', 'x'], '--as needs --table'],
  [registerDayu, ['dayu', 'scale', 'shop', '3', '--max', '5'], '--max needs --rule'],
  [registerDashboards, ['dashboards', '--token', 'x'], '--token needs --push'],
  [registerDayu, ['dayu', 'deploy', 'rollout.json', '--canary', '2'], 'these options have no effect; set there: canary'],
])('an option that would be ignored is wrong usage: %#', async (register, args, reason) => {
  expect(await runVerbs([register], args)).toMatchObject({ code: 2, stderr: expect.stringContaining(reason) });
});

test('a rollout document without a user gets the name of the user, and another one keeps its own', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-document-'));
  const read = async (document: object) => {
    const file = join(dir, 'rollout.json');
    await writeFile(file, JSON.stringify({ application: 'hello', version: '1.0.0', ...document }));
    return await readRolloutDocument(file, { user: 'alice' });
  };
  try {
    expect(await read({})).toMatchObject({ user: 'alice' });
    expect(await read({ user: 'bob' })).toMatchObject({ user: 'bob' });
  } finally {
    await rm(dir, { recursive: true });
  }
});
