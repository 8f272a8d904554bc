import { startLoop } from '../../../base/loop.ts';
import { SIGNALS } from '../../contract.ts';
import { WaitReports } from '../../core/pool/wait-reports.ts';
import type { RecoverOptions } from './recover.ts';

const ROUND_INTERVAL_MS = 5_000;

/** Tells jobs why their tasks wait, for their queries and the Web UI. Nothing depends on these signals, so they are not retried. */
export function reportWaits({ master, workflows, ...timing }: Omit<RecoverOptions, 'random'>): Promise<void> {
  const reports = new WaitReports();
  const round = async (): Promise<void> => {
    if (master.pool.recovering) return;
    const signals = [...reports.next(master.pool, master.nowMs)];
    await Promise.all(signals.map(([job, signal]) => workflows.signal(job, undefined, SIGNALS.waiting, signal)));
  };
  return startLoop({ name: 'report-waits', ...timing, intervalMs: ROUND_INTERVAL_MS, round }).ended;
}
