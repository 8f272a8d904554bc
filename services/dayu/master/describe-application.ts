import { and, desc, eq, inArray } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import type { Application } from '../contract.ts';
import { type Scaling, scalingSchema } from '../scaling-contract.ts';
import { applications, rollouts } from '../tables.ts';
import type { MasterContext } from './context.ts';
import { desiredReleaseOf, isUnstartedSinceRestore } from './desired-state.ts';
import { readApplication } from './store.ts';

/** Collects all that the master knows of an application, from Postgres and Nuwa. `held`: not started since the cluster was restored. */
export async function describeApplication({ db, routes, restoredAtMs }: MasterContext, name: string): Promise<Application> {
  const [application, stopped, scaling, shares, domains, routerPorts, closedPorts] = await Promise.all([
    readApplication(db, name),
    isStopped(db, name),
    scalingOf(db, name),
    routes.shares(name),
    routes.domains(name),
    routes.ports(name),
    routes.closedPorts(name),
  ]);
  const desired = await desiredReleaseOf(db, application);
  const held = await isUnstartedSinceRestore(db, application, restoredAtMs);
  return {
    ...application,
    ...(desired ? { desired } : {}),
    ...(held ? { held } : {}),
    ...(scaling ? { scaling } : {}),
    ...(stopped ? { stopped } : {}),
    ...(shares ? { shares } : {}),
    ...(domains.length > 0 ? { domains } : {}),
    ...(Object.keys(routerPorts).length > 0 ? { routerPorts } : {}),
    ...(closedPorts.length > 0 ? { closedPorts } : {}),
  };
}

/** The application's autoscaling rules, by role. */
export async function scalingOf(db: Queryable, name: string): Promise<Scaling | undefined> {
  const [row] = await db.select({ scaling: applications.scaling }).from(applications).where(eq(applications.name, name));
  return row?.scaling ? scalingSchema.parse(row.scaling) : undefined;
}

/** Whether the last completed rollout stopped the application. Failed and rolled-back rollouts changed nothing and are ignored. */
export async function isStopped(db: Queryable, application: string): Promise<boolean> {
  const [last] = await db
    .select({ state: rollouts.state, document: rollouts.document })
    .from(rollouts)
    .where(and(eq(rollouts.application, application), inArray(rollouts.state, ['done', 'unchanged', 'aborted', 'removed'])))
    .orderBy(desc(rollouts.startedAt))
    .limit(1);
  return last?.document.stop === true && last.state !== 'aborted';
}
