import type { ShennongContext } from '../context.ts';
import type { Anomaly } from '../contract.ts';

/** RPC method: returns the newest anomalies, which record the firings of alerts. */
export async function events({ store }: ShennongContext, { limit }: { limit: number }): Promise<{ events: Anomaly[] }> {
  return { events: await store.newest(limit) };
}
