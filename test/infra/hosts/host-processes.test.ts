import { appendFileSync, cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { engineRevision } from '../../../infra/hosts/engine-revision.ts';
import { HostProcesses } from '../../../infra/hosts/host-processes.ts';
import { type ProcessSpec, STOP_TIERS } from '../../../infra/supervisor/process-run.ts';
import { type Logger, silentLogger } from '../../../services/base/log.ts';
import { ROOT } from '../../runner/paths.ts';

const WORKS = "process.send({ kind: 'ready' }); setInterval(() => {}, 1000)";
const { signal } = new AbortController();

function newDirectory() {
  const dir = mkdtempSync(join(tmpdir(), 'feitian-test-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return dir;
}

function newHost() {
  const logs = join(newDirectory(), 'logs');
  mkdirSync(logs);
  const warnings: string[] = [];
  const log: Logger = Object.assign(Object.create(silentLogger), {
    child: () => log,
    warn: (_: object, event: string) => warnings.push(event),
  });
  const processes = new HostProcesses({ variables: {} }, log, () => {});
  onTestFinished(() => processes.supervisor.stopAll(1_000));
  /** @returns the pid of the process once it is ready */
  async function ensure(release: string, more: Partial<ProcessSpec> = {}) {
    const spec: ProcessSpec = {
      ...{ role: 'gate', command: process.execPath, args: ['-e', WORKS, release], env: {}, log: join(logs, 'gate.log') },
      ...{ ready: 'message', stopSignal: 'SIGTERM', stopTier: STOP_TIERS.work, ...more },
    };
    await processes.ensure([spec], signal);
    const gate = processes.supervisor.named('gate')!;
    await gate.until(() => gate.state === 'ready');
    return gate.run!.pid;
  }
  return { ensure, processes, warnings };
}

test('a process with a revision outlasts a release, and its replacement is no warning', async () => {
  const { ensure, warnings } = newHost();
  const first = await ensure('1', { revision: 'a' });
  expect(await ensure('2', { revision: 'a' })).toBe(first);
  expect(await ensure('2', { revision: 'b' })).not.toBe(first);
  expect(await ensure('2')).not.toBe(await ensure('3'));
  expect(warnings).toEqual([]);
});

test('a replacement that fails is named with its log', async () => {
  const { ensure } = newHost();
  await ensure('1', { startsBeside: true });
  await expect(ensure('2', { startsBeside: true, args: ['-e', 'process.exit(3)'] })).rejects.toThrow(
    /^the replacement of gate has failed \(ended with exit code 3\); see .*gate\.log$/,
  );
});

test('a replacement that fails is no second problem, and a later failure of that role is one again', async () => {
  const { ensure, processes } = newHost();
  await ensure('1');
  await expect(ensure('2', { args: ['-e', 'process.exit(3)'] })).rejects.toThrow('the replacement of gate has failed');
  expect(processes.problems()).toEqual([]);
  process.kill((await ensure('1'))!, 'SIGKILL');
  const gate = processes.supervisor.named('gate')!;
  await gate.until(() => gate.state !== 'ready');
  expect(processes.problems()).toEqual([expect.stringContaining('gate has ended and is starting again')]);
});

test("an engine's revision follows its own code and version, and no other", () => {
  const root = newDirectory();
  for (const folder of ['infra/hosts', 'infra/postgres', 'infra/setup', 'infra/temporal-server', 'services/postgres', 'services/rds'])
    cpSync(join(ROOT, folder), join(root, folder), { recursive: true });
  const revisions = (variables = {}) => ['postgres', 'temporal'].map((name) => engineRevision(name, { variables }, root));
  let last = ['postgres', 'temporal'].map((name) => engineRevision(name, { variables: {} }));
  const changedBy = (file: string) => {
    const before = last;
    appendFileSync(join(root, file), '\n');
    last = revisions();
    return last.map((revision, i) => revision !== before[i]);
  };
  expect(changedBy('infra/hosts/agent.ts')).toEqual([false, false]);
  expect(changedBy('services/rds/keeper/launch-patroni.py')).toEqual([true, false]);
  expect(changedBy('infra/temporal-server/config.ts')).toEqual([false, true]);
  expect(revisions({ FEITIAN_TEMPORAL_VERSION: '1.99.0' })).toEqual([last[0], expect.not.stringContaining(last[1]!)]);
  expect(engineRevision('masters', { variables: {} })).toBeUndefined();
});
