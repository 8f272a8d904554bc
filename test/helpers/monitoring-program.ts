import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { onTestFinished } from 'vitest';
import { findMonitoring, type MonitoringProgram } from '../../infra/setup/monitoring.ts';

/** Starts the installed program, and kills it when the test ends. Doesn't wait until it is ready. */
export async function startMonitoringProgram(name: MonitoringProgram, args: readonly string[], env = process.env): Promise<void> {
  const program = await findMonitoring(name);
  const child = spawn(`${program?.path}`, args, { env, stdio: 'ignore' });
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await closed;
  });
}
