import { systemClock } from '../base/clock.ts';
import { isDatabaseUnavailable } from '../base/database.ts';
import type { Logger } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import { HOUR_MS } from '../base/units.ts';
import type { Implementation } from '../kuafu/contract.ts';
import { implement, unavailableWhile } from '../kuafu/server.ts';
import type { RoleResources } from '../roles/client.ts';
import { auditService } from './contract.ts';
import { forgetOld } from './forget-old.ts';
import { append } from './ops/append.ts';
import { list } from './ops/list.ts';
import { retention, setRetention } from './ops/retention.ts';

/** Serves the audit log as a part of another role. Readers have their own connections, so that they can't hold up the writers. */
export async function serveAudit(role: RoleResources, cluster: string, log: Logger): Promise<Implementation> {
  const [writing, reading] = [await role.openDatabase({ connectionsMax: 1 }), await role.openDatabase({ connectionsMax: 2 })];
  const loop = startLoop({
    name: 'audit.forget',
    intervalMs: HOUR_MS,
    firstMs: HOUR_MS / 12,
    isTransient: isDatabaseUnavailable,
    clock: systemClock,
    log,
    round: () => forgetOld(reading, Date.now()),
  });
  role.addCleanup(loop.stop);
  const guarded = unavailableWhile(isDatabaseUnavailable, 'Postgres');
  return implement(auditService, {
    append: (request, { caller }) => guarded(() => append(writing, request.records, caller.name).then(() => ({})))(request),
    retention: guarded(() => retention(reading)),
    setRetention: guarded(({ days }: { days: number }) => setRetention(writing, days)),
    list: (request, { caller }) => guarded(async () => ({ records: await list(reading, cluster, request, caller) }))(request),
  });
}
