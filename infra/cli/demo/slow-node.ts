import { setTimeout as delay } from 'node:timers/promises';
import { tryOr } from '../../../services/base/errors.ts';
import type { tuboService } from '../../../services/fuxi/tubo-contract.ts';
import type { ServiceClient } from '../../../services/kuafu/contract.ts';

/** The program runs for a few hundredths of the time. */
const [STOPPED_MS, RUNNING_MS] = [495, 5];
const POLL_MS = 50;

/** Slows down the first attempt on a node of the local cluster, as an overloaded host would, until the attempt ends or `signal` aborts. */
export async function slowDownNode(tubo: ServiceClient<typeof tuboService>, signal: AbortSignal, onSlow: () => void): Promise<void> {
  let pid: number | undefined;
  while (!signal.aborted) {
    const running = (await tubo.attempts({})).attempts.find((each) => each.pid !== undefined && each.pid === (pid ?? each.pid));
    if (!running && pid !== undefined) return;
    if (running && pid === undefined) onSlow();
    pid = running?.pid;
    if (pid !== undefined) await suspend(pid);
    await delay(pid === undefined ? POLL_MS : RUNNING_MS);
  }
}

async function suspend(pid: number): Promise<void> {
  tryOr(() => process.kill(pid, 'SIGSTOP'), false);
  await delay(STOPPED_MS);
  tryOr(() => process.kill(pid, 'SIGCONT'), false);
}
