import type { ShennongContext } from '../context.ts';
import type { Anomaly } from '../contract.ts';

/** Stores, counts and logs alerts. @returns those that are new or have changed */
export async function recordAlerts({ store, events, log }: ShennongContext, anomalies: readonly Anomaly[]): Promise<Anomaly[]> {
  const changed = await store.record(anomalies);
  for (const { alert, state, node, summary } of changed) {
    events.inc({ alert, status: state });
    log[state === 'firing' ? 'warn' : 'info']({ alert, node, summary }, `alert.${state}`);
  }
  return changed;
}
