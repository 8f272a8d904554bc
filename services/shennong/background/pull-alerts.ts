/**
 * In a cluster of hosts, Shennong polls the Alertmanagers. Their webhooks would fail during every failover of Postgres, which the alert
 * `MessagesNotSent` can't tell from lost messages to people. end-records.ts ends the records.
 */
import { isDatabaseUnavailable } from '../../base/database.ts';
import { type LoopOptions, startLoop } from '../../base/loop.ts';
import type { Anomaly } from '../contract.ts';
import { parseActiveAlerts } from '../core/alerts.ts';

const POLL_MS = 3_000;

export interface PullOptions extends Pick<LoopOptions, 'clock' | 'log' | 'signal'> {
  alertmanagers(): readonly string[];
  record(anomalies: readonly Anomaly[]): Promise<unknown>;
}

export function pullAlerts({ alertmanagers, record, ...timing }: PullOptions): Promise<void> {
  let previous = new Map<string, Anomaly>();
  /** Alerts wait here while Postgres is down, even if they end meanwhile. */
  const unsaved = new Map<string, Anomaly>();
  const round = async (): Promise<void> => {
    const answers = await Promise.all(alertmanagers().map((url) => readAlerts(url).catch(() => [])));
    const active = new Map(answers.flat().map((alert) => [`${alert.fingerprint} ${alert.startsAtMs}`, alert]));
    const fingerprints = new Set(answers.flat().map(({ fingerprint }) => fingerprint));
    for (const [key, alert] of active) if (previous.get(key)?.summary !== alert.summary) unsaved.set(key, alert);
    previous = active;
    for (const [key, alert] of unsaved)
      if (alert.state === 'firing' && !fingerprints.has(alert.fingerprint))
        unsaved.set(key, { ...alert, state: 'resolved', endsAtMs: timing.clock.nowMs() });
    if (unsaved.size > 0) await record([...unsaved.values()]);
    unsaved.clear();
  };
  return startLoop({ name: 'alerts.pull', intervalMs: POLL_MS, isTransient: isDatabaseUnavailable, ...timing, round }).ended;
}

async function readAlerts(alertmanager: string): Promise<Anomaly[]> {
  const response = await fetch(`${alertmanager}/api/v2/alerts?silenced=false&inhibited=false`, { signal: AbortSignal.timeout(POLL_MS) });
  return parseActiveAlerts(await response.json());
}
