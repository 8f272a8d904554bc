import { systemClock } from '../base/clock.ts';
import { type Database, isDatabaseUnavailable } from '../base/database.ts';
import type { Logger } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import type { Implementation } from '../kuafu/contract.ts';
import type { RoleResources } from '../roles/client.ts';
import { forgetOld } from './forget-old.ts';
import { implementLineage } from './handlers.ts';
import type { Storage } from './storage-contract.ts';

const FORGET_INTERVAL_MS = 3_600_000;

/** Serves lineage as a part of another role. */
export function serveLineage(role: RoleResources, db: Database, storage: Storage, cluster: string, log: Logger): Implementation {
  const loop = startLoop({
    name: 'lineage.forget',
    intervalMs: FORGET_INTERVAL_MS,
    isTransient: isDatabaseUnavailable,
    clock: systemClock,
    log,
    round: () => forgetOld(db, storage),
  });
  role.addCleanup(() => loop.stop());
  return implementLineage(db, storage, cluster);
}
