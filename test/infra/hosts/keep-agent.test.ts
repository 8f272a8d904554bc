import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'vitest';
import { readHost, writeHost } from '../../../infra/directory/host-file.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { REMOVED_EXIT_CODE } from '../../../infra/hosts/agent-record.ts';
import { COMMAND } from '../feitian.ts';

test.concurrent.for([
  { what: 'cannot start', code: 'not a program', failure: 'its agent keeps exiting. The end of', timeoutMs: 600_000 },
  { what: 'is never confirmed', code: 'setInterval(() => {}, 1000)', failure: 'not healthy within 1 s', timeoutMs: 1_000 },
])('a host whose new agent $what goes back by itself', async ({ code, failure, timeoutMs }, { expect, onTestFinished }) => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-trial-'));
  onTestFinished(() => rm(dir, { recursive: true, force: true }));
  const [program, before] = [join(dir, 'new.cjs'), { program: join(dir, 'old.cjs'), variables: {} }];
  await writeFile(program, code);
  await writeFile(before.program, `process.exit(${REMOVED_EXIT_CODE})`);
  await writeHost({
    layout: clusterLayoutOf(dir),
    cluster: 'test',
    member: { name: 'a', id: 'a', address: '127.0.0.1', rack: 'a', joinedAtMs: 0 },
    control: [],
    monitoring: false,
    program,
    variables: { FEITIAN_TEMPORAL_VERSION: '1.8.0' },
    trial: { step: { run: 'run', number: 3 }, state: 'open', timeoutMs, instances: [], before },
  });
  const parent = spawn(process.execPath, [COMMAND, 'agent', '--dir', dir], { stdio: 'ignore' });
  onTestFinished(() => void parent.kill());
  await once(parent, 'exit');
  expect(readHost(dir)).toMatchObject({ program: before.program, trial: { state: 'failed', failure: expect.stringContaining(failure) } });
  expect(readHost(dir)!.variables).toEqual({});
});
