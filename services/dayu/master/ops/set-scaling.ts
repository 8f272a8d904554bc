import { eq } from 'drizzle-orm';
import { inTransaction } from '../../../base/database.ts';
import { DayuError, type Descriptor } from '../../contract.ts';
import { assertScalable } from '../../core/instances.ts';
import { scaledByRequests } from '../../core/scaling.ts';
import type { Scaling } from '../../scaling-contract.ts';
import { applications } from '../../tables.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { scalingOf } from '../describe-application.ts';
import { assertApplication, releasesOf } from '../store.ts';

/** Stores the autoscaling rules, and tells routers which load to report. background/scale-by-rule.ts applies them; a rule's `by` is its metric. */
export async function setScaling(context: MasterContext, request: Request<'setScaling'>): Promise<Reply<'setScaling'>> {
  const { application, rules } = request;
  const scaling = await inTransaction(context.db, async (tx) => {
    await assertApplication(tx, application, { lock: true });
    const [newest] = await releasesOf(tx, application);
    const changed: Scaling = { ...(await scalingOf(tx, application)) };
    for (const [role, rule] of Object.entries(rules)) {
      if (rule) {
        assertScalable(newest!.descriptor, { [role]: rule.max });
        assertMeasurable(newest!.descriptor, role, rule.by);
        changed[role] = rule;
      } else delete changed[role];
    }
    const stored = Object.keys(changed).length > 0 ? changed : null;
    await tx.update(applications).set({ scaling: stored }).where(eq(applications.name, application));
    return changed;
  });
  await context.routes.setScaled(application, scaledByRequests(scaling));
  context.log.info({ application, scaling }, 'scaling.changed');
  return { scaling };
}

function assertMeasurable({ name, roles }: Descriptor, role: string, by: string): void {
  if ((by === 'requests' || by === 'rate') && Object.keys(roles[role]!.ports).length === 0)
    throw new DayuError('InvalidRollout', `${role} of ${name} has no port, so it gets no requests; scale it by "cpu" or "files"`);
}
