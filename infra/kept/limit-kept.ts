/** One round of the budget: measures the kept data, and removes the oldest if it takes too much. */

import { readOpenRuns } from '../../services/lineage/runs.ts';
import { CHUNK_BYTES_DEFAULT } from '../../services/pangu/contract.ts';
import { type KeptSpace, keptBytesOf } from '../../services/pangu/kept-contract.ts';
import type { Anomaly } from '../../services/shennong/contract.ts';
import { createAnomalyStore } from '../../services/shennong/store.ts';
import { bytesByKind, excessBytes, isFreeing, type KeptItem, oldestItems } from './budget.ts';
import { type KeptServices, listItems, oldestOutputs, removeItems } from './items.ts';
import { keptOutputBytes } from './outputs.ts';
import type { Space } from './space.ts';
import { describeKept } from './space.ts';

const REPLICAS_USUAL = 3;
/** Less would hardly let a write go on, so none waits for it. */
const WORTH_WAITING_BYTES = 8 << 20;

/** @param isSettled false while nodes come and go, when the free space looks smaller than it is */
export async function limitKept(
  services: KeptServices,
  { nodes, freeBytes }: Space,
  { isSettled = true, nowMs = Date.now() } = {},
): Promise<KeptSpace> {
  const { pangu, db } = services;
  const up = nodes.filter((node) => node.up);
  const replicas = Math.min(REPLICAS_USUAL, nodes.length);
  const measure = async (): Promise<KeptSpace['bytes']> => ({
    ...(db && { versions: 0, replaced: 0 }),
    trials: 0,
    ...bytesByKind(await listItems(services, replicas, [])),
    outputs: await keptOutputBytes(pangu),
  });
  const [bytes, evicted] = [await measure(), (await pangu.keptSpace())?.evicted];
  const keptBytes = keptBytesOf(bytes);
  const isFull = up.every((node) => node.draining || node.freeBytes < Math.min(CHUNK_BYTES_DEFAULT, node.totalBytes / 8));
  // A node that is down has its share of the kept data too.
  const usage = { keptBytes, freeBytes: (freeBytes * nodes.length) / up.length, isFull, evicted, nowMs };
  const excess = isSettled && up.length > 0 ? excessBytes(usage) : 0;
  if (excess === 0) return { bytes, evicted, givesWay: keptBytes + (isFreeing(usage) ? evicted!.bytes : 0) > WORTH_WAITING_BYTES };

  const open = db ? await readOpenRuns(db, services.isRunning) : [];
  const chosen = oldestItems([...(await listItems(services, replicas, open)), ...(await oldestOutputs(pangu, open, excess))], excess);
  // Readers have the rest, and may end soon.
  if (chosen.length === 0) return { bytes, evicted, givesWay: keptBytes > WORTH_WAITING_BYTES };
  await removeItems(services, chosen);
  if (db) await createAnomalyStore(db).record([evictionEvent(chosen, nowMs)]);
  return {
    bytes: await measure(),
    evicted: { bytes: keptBytesOf(bytesByKind(chosen)), atMs: Date.now() },
    givesWay: keptBytes > WORTH_WAITING_BYTES,
  };
}

function evictionEvent(items: readonly KeptItem[], atMs: number): Anomaly {
  const until = new Date(items.at(-1)!.usedAtMs).toISOString();
  return {
    ...{ fingerprint: 'kept-data', alert: 'KeptDataRemoved', severity: 'warning', state: 'resolved', startsAtMs: atMs, endsAtMs: atMs },
    summary: `The disks are filling, so the kept data until ${until} was removed: ${describeKept(bytesByKind(items))}`,
    labels: {},
    annotations: {},
  };
}
