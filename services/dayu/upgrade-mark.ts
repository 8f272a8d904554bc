/** Nuwa marker that exists during a cluster upgrade. The upgrade restarts every node, so nothing is moved off a missing node meanwhile. */
import { systemClock } from '../base/clock.ts';
import { ignoreCodes } from '../base/errors.ts';
import { silentLogger } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import type { NuwaClient } from '../nuwa/contract.ts';

const UPGRADE_PATH = '/dayu/upgrade';
/** The marker has a TTL instead of a session, which could expire while Nuwa restarts. It outlives a killed upgrade by this long. */
const TTL_MS = 120_000;

/** Marks the time before the first restart. Only `status` reads it, so lost nodes are still replaced meanwhile. */
const PREPARATION_PATH = '/dayu/upgrade-preparation';

export async function isPreparingUpgrade(nuwa: Pick<NuwaClient, 'get'>): Promise<boolean> {
  return (await nuwa.get(PREPARATION_PATH).catch(ignoreCodes('NoNode'))) !== undefined;
}

/** The marker ends with the client's session. A caller who may not set it is refused later, with a better message. */
export async function markUpgradePreparation(nuwa: Pick<NuwaClient, 'create'>): Promise<void> {
  await nuwa
    .create(PREPARATION_PATH, new Uint8Array(), { parents: true, ephemeral: true })
    .catch(ignoreCodes('NodeExists', 'PermissionDenied'));
}

export async function isUpgrading(nuwa: Pick<NuwaClient, 'get'>): Promise<boolean> {
  return (await nuwa.get(UPGRADE_PATH).catch(ignoreCodes('NoNode'))) !== undefined;
}

export async function whileUpgrading<T>(nuwa: Pick<NuwaClient, 'create' | 'set' | 'delete'>, work: () => Promise<T>): Promise<T> {
  const mark = async (): Promise<void> => {
    await nuwa.create(UPGRADE_PATH, new Uint8Array(), { parents: true, ttlMs: TTL_MS }).catch(ignoreCodes('NodeExists'));
    await nuwa.set(UPGRADE_PATH, new Uint8Array());
  };
  await mark();
  const renewing = startLoop({ name: 'upgrade-mark', intervalMs: TTL_MS / 6, clock: systemClock, log: silentLogger, round: mark });
  try {
    return await work();
  } finally {
    await renewing.stop();
    await nuwa.delete(UPGRADE_PATH).catch(() => {}); // If this fails, the marker expires.
  }
}
