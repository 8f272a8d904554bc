import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import { startLoop } from '../../base/loop.ts';
import type { Anomaly } from '../contract.ts';
import { recordsOfEndedAlerts, rulesSchema } from '../core/ended-alerts.ts';
import type { AnomalyStore } from '../store.ts';

const POLL_MS = 10_000;
/** Short, because a stopping Shennong waits for the request. */
const REQUEST_TIMEOUT_MS = 3_000;
/** How long an alert must be absent. A Prometheus that has just started has no data for a few seconds. */
const ABSENT_MS = 30_000;

export interface EndOptions {
  /** With several servers, an alert has ended when none of those that answer has it. */
  prometheus: string | (() => readonly string[]);
  store: Pick<AnomalyStore, 'firing' | 'record'>;
  clock: Clock;
  log: Logger;
  signal: AbortSignal;
}

const keyOf = ({ fingerprint, startsAtMs }: Anomaly): string => `${fingerprint} ${startsAtMs}`;

async function readRules(prometheus: string): Promise<ReturnType<typeof rulesSchema.parse>> {
  const url = `${prometheus.replace(/\/+$/, '')}/api/v1/rules?type=alert`;
  const response = await fetch(url, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
  if (!response.ok) throw new Error(`Prometheus answered ${response.status}`);
  return rulesSchema.parse(await response.json());
}

/** A loop that resolves stored alerts ("anomalies") that Prometheus no longer has, because a restarted Alertmanager never reports their end. */
export function resolveEndedAlerts({ prometheus, store, clock, log, signal }: EndOptions): Promise<void> {
  let absentSinceMs = new Map<string, number>();
  const round = async (): Promise<void> => {
    const before = absentSinceMs;
    absentSinceMs = new Map();
    const firing = await store.firing();
    if (firing.length === 0) return;
    const asked = (typeof prometheus === 'string' ? [prometheus] : prometheus()).map(readRules);
    const answers = (await Promise.allSettled(asked)).flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
    if (answers.length === 0) return void (await asked[0]);
    const absent = answers.reduce((left, rules) => recordsOfEndedAlerts(left, rules), firing);
    const nowMs = clock.nowMs();
    absentSinceMs = new Map(absent.map((each) => [keyOf(each), before.get(keyOf(each)) ?? nowMs]));
    const ended = absent.map((each) => ({ ...each, state: 'resolved' as const, endsAtMs: absentSinceMs.get(keyOf(each))! }));
    await store.record(ended.filter(({ endsAtMs }) => nowMs - endsAtMs >= ABSENT_MS));
  };
  return startLoop({ name: 'events.end', intervalMs: POLL_MS, signal, clock, log, round }).ended;
}
