import { writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { tryOr } from '../../services/base/errors.ts';

/**
 * Nice values by process. Each step of 5 triples the share of CPU time. Every lock and registration ends if Nuwa starves for some seconds, all
 * queries pass through the balancer, and masters that miss a health check take the lead from each other.
 */
const NICE: Readonly<Record<string, number>> = { nuwa: -10, balancer: -10, masters: -5 };

/** Does nothing without the right to it. Where Linux schedules by session, only the nice value of the session's autogroup counts. */
export function raisePriority({ name, pid }: { name: string; pid: number }): void {
  const nice = NICE[name];
  if (nice === undefined) return;
  tryOr(() => setPriority(pid, nice), undefined);
  tryOr(() => writeFileSync(`/proc/${pid}/autogroup`, `${nice}`), undefined);
}
