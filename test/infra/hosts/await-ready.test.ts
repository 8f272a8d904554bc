import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { awaitReady } from '../../../infra/cli/hosts/await-ready.ts';
import { variablesOf } from '../../../infra/cli/hosts/host-options.ts';
import { writeHost } from '../../../infra/directory/host-file.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { agentLockOf, writeAgentRecord } from '../../../infra/hosts/agent-record.ts';
import { HostProcesses } from '../../../infra/hosts/host-processes.ts';
import type { ProcessSpec } from '../../../infra/supervisor/process-run.ts';
import { STOP_TIERS } from '../../../infra/supervisor/process-run.ts';
import { acquireLock } from '../../../services/base/file-lock.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { retryUntilSuccess } from '../../../services/base/retry-until-success.ts';
import { COMMAND } from '../feitian.ts';

const WORKS = "process.send({ kind: 'ready' }); setInterval(() => {}, 1000)";
const FAILS = "console.error('no issuer is set'); process.exit(1)";

test.each([
  ['at its first start', [FAILS]],
  ['beside the process that it should replace', [WORKS, FAILS]],
])('a role that keeps ending %s ends the wait with its last words', async (_, scripts) => {
  const layout = clusterLayoutOf(mkdtempSync(join(tmpdir(), 'feitian-test-')));
  mkdirSync(layout.logs);
  await acquireLock(agentLockOf(layout.dir));
  const save = () => writeAgentRecord(layout.dir, { pid: process.pid, problems: ['waiting'], ended: processes.ended(), processes: [] });
  const processes = new HostProcesses({ variables: {} }, silentLogger, save);
  const stopping = new AbortController();
  const { signal } = stopping;
  async function runAgent(): Promise<void> {
    for (const script of scripts) {
      const spec: ProcessSpec = {
        ...{ role: 'gate', command: process.execPath, args: ['-e', script], env: {}, log: layout.logOf('gate') },
        ...{ ready: 'message', stopSignal: 'SIGTERM', stopTier: STOP_TIERS.work, startsBeside: true },
      };
      await retryUntilSuccess(() => processes.ensure([spec], signal), { signal, backoff: { firstMs: 100, maxMs: 200 }, onFailure() {} });
      const gate = processes.supervisor.named('gate')!;
      if (script === WORKS) await gate.until(() => gate.state === 'ready');
    }
  }
  const agent = runAgent();
  onTestFinished(async () => {
    stopping.abort();
    await agent;
    await processes.supervisor.stopAll(1_000);
    rmSync(layout.dir, { recursive: true });
  });
  await expect(awaitReady({ layout }, 60_000)).rejects.toThrow(/gate keeps ending.*no issuer is set/s);
});

test('an agent that keeps ending ends the wait with its last words', async () => {
  const layout = clusterLayoutOf(mkdtempSync(join(tmpdir(), 'feitian-test-')));
  const member = { name: 'm1', address: '127.0.0.1', rack: 'm1', id: 'm1', joinedAtMs: 0 };
  await writeHost({
    layout,
    cluster: 'test',
    member,
    control: [],
    program: COMMAND,
    variables: { FEITIAN_LOG_LEVEL: 'loud' },
    monitoring: false,
  });
  const parent = spawn(process.execPath, [COMMAND, 'agent', '--dir', layout.dir], { stdio: 'ignore' });
  const exited = once(parent, 'exit');
  onTestFinished(async () => {
    parent.kill();
    await exited;
    rmSync(layout.dir, { recursive: true });
  });
  await expect(awaitReady({ layout }, 60_000)).rejects.toThrow(/the agent keeps ending.*not loud/s);
}, 120_000);

test.each(['FEITIAN_LOG_LEVEL', 'FEITIAN_OIDC_CLIENT_SECRET_FILE', 'FEITIAN_CLOSED_ADDRESSES'])(
  'a wrong %s is not stored',
  async (name) => {
    vi.stubEnv(name, 'banana');
    onTestFinished(() => void vi.unstubAllEnvs());
    await expect(variablesOf({ dir: '.' })).rejects.toThrow(`${name}=banana: `);
  },
);
