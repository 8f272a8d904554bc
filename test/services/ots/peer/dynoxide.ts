import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { freePort } from '../../../../infra/setup/ports.ts';
import { isInstalled } from '../../../helpers/programs.ts';

/** Starts dynoxide from the PATH. Without a `file`, its tables are in memory. */
export async function startDynoxide(file?: string): Promise<{ endpoint: string; stop(): Promise<unknown> }> {
  if (!isInstalled('dynoxide')) throw new Error('dynoxide is not on the PATH; it comes with the crate dynoxide-rs, version 3.2.0');
  const port = await freePort();
  const child = spawn('dynoxide', ['--port', String(port), ...(file ? ['--db-path', file] : [])], { stdio: 'ignore' });
  const [endpoint, ended] = [`http://127.0.0.1:${port}`, once(child, 'exit')];
  while (!(await fetch(endpoint).catch(() => undefined))) {
    if (child.exitCode !== null) throw new Error(`dynoxide ended with ${child.exitCode}`);
    await delay(20);
  }
  return {
    endpoint,
    stop() {
      child.kill();
      return ended;
    },
  };
}
