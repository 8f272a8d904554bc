import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createLocalProcesses, FAILED_PROBES_MAX } from '../../../infra/hosts/status/local-processes.ts';
import { Supervisor } from '../../../infra/supervisor/supervisor.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { lacks } from '../../helpers/requirements.ts';

const PROGRAM = `import('${new URL('../../../infra/hosts/status/liveness.ts', import.meta.url)}').then(async ({ answerLivenessProbes }) => {
  await answerLivenessProbes(process.argv[1]);
  process.on('SIGUSR2', () => { for (;;); }).on('disconnect', () => process.exit()).send({ kind: 'ready' });
})`;

it.skipIf(lacks('Linux', process.platform === 'linux'))('restarts a process that is stopped or spins, and no healthy one', async () => {
  // Longer than the path of a unix socket may be.
  const dir = await mkdtemp(join(tmpdir(), `feitian-test-${'x'.repeat(110)}`));
  await mkdir(join(dir, 'logs'));
  const supervisor = new Supervisor(silentLogger, () => {});
  onTestFinished(() => supervisor.stopAll(0).then(() => rm(dir, { recursive: true })));
  const args = ['--import', createRequire(import.meta.url).resolve('tsx'), '-e', PROGRAM, dir];
  const worker = await supervisor.start({
    role: 'worker',
    command: process.execPath,
    args,
    env: process.env,
    log: join(dir, 'logs', 'worker.log'),
    ready: 'message',
    stopSignal: 'SIGTERM',
    stopTier: 0,
  });
  const patient = createLocalProcesses(supervisor, dir, silentLogger, 20_000);

  for (const signal of ['SIGSTOP', 'SIGUSR2'] as const) {
    const run = worker.run!;
    await patient.killHung(run.pid);
    expect(await patient.list()).toMatchObject([{ state: 'ready', pid: run.pid }]);
    const processes = createLocalProcesses(supervisor, dir, silentLogger, 10);
    run.signal(signal);
    await expect.poll(processes.list).toMatchObject([{ state: 'silent' }]);
    let rounds = 0;
    for (; worker.run === run && worker.state === 'ready'; rounds++) await processes.watchdogRound();
    expect(rounds).toBeGreaterThanOrEqual(FAILED_PROBES_MAX);
    await worker.until(() => worker.run !== run && worker.state === 'ready');
  }
});
