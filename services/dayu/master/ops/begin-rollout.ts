import { and, count, eq, gt, ne, sql } from 'drizzle-orm';
import { inTransaction, type Queryable } from '../../../base/database.ts';
import { KuafuError } from '../../../kuafu/contract.ts';
import { DayuError, type Descriptor, type PlanFacts, type Rollout } from '../../contract.ts';
import { isAutomatic, isStaleAutomaticRollout } from '../../core/automatic-rollouts.ts';
import { assertScalable, wantedInstances } from '../../core/instances.ts';
import { plan } from '../../core/planner.ts';
import { rolesWithHealthPath } from '../../core/rollout.ts';
import { applications, placementHistory, rollouts } from '../../tables.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { isStopped } from '../describe-application.ts';
import { isHeldSinceRestore } from '../desired-state.ts';
import {
  assertApplication,
  configurationOf,
  deploymentsOf,
  placementsOf,
  readApplication,
  releasesOf,
  scaleOf,
  unknownVersion,
} from '../store.ts';
import { endIfDead, type RolloutRun } from './end-dead-rollout.ts';

/** The lock is the application's row in `rollouts` with state `running`. Each attempt to take it removes one dead holder; there are never many. */
const HOLDERS_MAX = 8;

/**
 * Locks the application for one workflow run and returns the planner's input (`PlanFacts`). The rollout is checked before the lock is taken, so a
 * refusal changes nothing. Temporal is asked about the current lock holder outside the transaction, because that may be slow.
 */
export async function beginRollout(context: MasterContext, request: Request<'beginRollout'>): Promise<Reply<'beginRollout'>> {
  const { rollout, workflowId, runId } = request;
  const nodes = await context.nodes();
  for (let round = 1; round <= HOLDERS_MAX; round++) {
    const begun = await inTransaction(context.db, (tx) => begin(context, tx, request, nodes));
    if ('facts' in begun) {
      context.log.info({ application: rollout.application, version: rollout.version, workflowId, runId }, 'rollout.begun');
      return begun.facts;
    }
    await releaseDeadHolder(context, rollout, begun.holder);
  }
  throw new KuafuError('Unavailable', `${rollout.application} was locked by other runs ${HOLDERS_MAX} times in a row`);
}

type Holder = RolloutRun & { version: string };

/** Takes the lock, or returns its holder. An automatic rollout is refused if it is outdated, or if nobody has started the service since a restore. */
async function begin(
  context: MasterContext,
  tx: Queryable,
  request: Request<'beginRollout'>,
  nodes: PlanFacts['nodes'],
): Promise<{ facts: PlanFacts } | { holder: Holder }> {
  const { rollout, workflowId, runId } = request;
  const { application, version, user } = rollout;
  await assertApplication(tx, application, { lock: true });
  const [thisRun] = await tx
    .select()
    .from(rollouts)
    .where(and(eq(rollouts.workflowId, workflowId), eq(rollouts.runId, runId)));
  if (thisRun?.state === 'running') return { facts: thisRun.facts };
  if (thisRun) throw new DayuError('RolloutInProgress', `this run has already ended: ${thisRun.state}`, { details: { workflowId } });

  const facts = await gatherFacts(tx, rollout, nodes);
  if (isAutomatic({ workflowId, user })) {
    const current = await readApplication(tx, application);
    if (isStaleAutomaticRollout({ workflowId, user }, current.rollout) || (await isHeldSinceRestore(tx, current, context.restoredAtMs)))
      throw new DayuError('InvalidRollout', `${application} has changed since this automatic rollout was started`);
    facts.failedStarts = await failedStartsOf(tx, application);
  }
  if (rollout.gate.health?.startsWith('/') && rolesWithHealthPath(facts.deployment.release.descriptor).length === 0)
    throw new DayuError('InvalidRollout', `gate.health names a path, but no role of ${application} ${version} has a port named "http"`);
  if (!facts.wanted) plan(rollout, facts); // only to validate: throws the errors that planning in the workflow would
  const [holder] = await tx
    .select()
    .from(rollouts)
    .where(and(eq(rollouts.application, application), eq(rollouts.state, 'running')));
  if (holder) return { holder };
  if (rollout.routerPorts) await setRouterPorts(context, tx, facts.deployment.release.descriptor, rollout.routerPorts);
  await tx.insert(rollouts).values({ workflowId, runId, application, version, user, state: 'running', document: rollout, facts });
  return { facts };
}

/** Reads the planner's input. `wanted`: instance counts by role, absent if each node runs one. `earlier`: the placed deployments, for a rollback. */
async function gatherFacts(tx: Queryable, rollout: Rollout, nodes: PlanFacts['nodes']): Promise<PlanFacts> {
  const { application, version, instances } = rollout;
  const releases = await releasesOf(tx, application);
  if (!releases.some((release) => release.version === version)) throw unknownVersion(application, version, releases);
  const newest = (await configurationOf(tx, application)).version;
  const { configuration = newest } = rollout;
  if (configuration > newest)
    throw new DayuError('InvalidRollout', `${application} has no configuration ${configuration}; the newest is ${newest}`);
  const placements = await placementsOf(tx, application);
  const [deployment] = await deploymentsOf(tx, application, [{ version, configuration }]);
  const { descriptor } = deployment!.release;
  if (instances) assertScalable(descriptor, instances);
  const wanted = wantedInstances(descriptor, { ...(await scaleOf(tx, application)), ...instances });
  const earlier = await deploymentsOf(tx, application, placements);
  const facts = { nodes, placements, deployment: deployment!, earlier };
  if (rollout.stop) return facts;
  return { ...facts, ...((await isStopped(tx, application)) ? { stopped: true } : {}), ...(wanted ? { wanted } : {}) };
}

/** How often each node was the reason for a rollback in the last hour. */
async function failedStartsOf(tx: Queryable, application: string): Promise<Record<string, number>> {
  const { node, why, at } = placementHistory;
  const isCause = sql`starts_with(${why}, 'rolled back: ') and strpos(${why}, ' ' || ${node} || ': ') > 0`;
  const rows = await tx
    .select({ node, failures: count() })
    .from(placementHistory)
    .where(and(eq(placementHistory.application, application), gt(at, sql`now() - interval '1 hour'`), isCause))
    .groupBy(node);
  return Object.fromEntries(rows.map((row) => [row.node, row.failures]));
}

/** Releases the lock of a dead holder. Fails if the holder is still running. */
async function releaseDeadHolder(context: MasterContext, { application }: Rollout, holder: Holder): Promise<void> {
  if (await endIfDead(context, application, holder)) return;
  const { workflowId, version } = holder;
  const paused =
    context.restoredAtMs === undefined ? '' : `. If the restore has paused it, end it: feitian restored terminate ${workflowId}`;
  throw new DayuError(
    'RolloutInProgress',
    `${workflowId} is rolling out ${application} ${version}; to watch it, run: feitian dayu watch ${application}${paused}`,
    { details: { workflowId } },
  );
}

/** Publishes which router TCP ports forward to the application's roles. Errors: InvalidRollout, if a role or a port cannot be used. */
async function setRouterPorts(
  { routes }: Pick<MasterContext, 'routes'>,
  tx: Queryable,
  { name, roles }: Descriptor,
  changes: NonNullable<Rollout['routerPorts']>,
): Promise<void> {
  const ports = new Map(Object.entries(await routes.ports(name)));
  for (const [role, port] of Object.entries(changes)) {
    if (port === null) ports.delete(role);
    else if (Object.keys(roles[role]?.ports ?? {}).length > 0) ports.set(role, port);
    else throw new DayuError('InvalidRollout', `${name} has no role ${role} with a port, so no port of the router can lead there`);
  }
  // A global lock, so that two applications can't take the same port.
  await tx.execute(sql`select pg_advisory_xact_lock(7203690)`);
  const taken = new Set(ports.values());
  if (taken.size < ports.size) throw new DayuError('InvalidRollout', `two roles of ${name} cannot have the same port of the router`);
  for (const other of await tx.select({ name: applications.name }).from(applications).where(ne(applications.name, name)))
    for (const port of Object.values(await routes.ports(other.name)))
      if (taken.has(port)) throw new DayuError('InvalidRollout', `port ${port} of the router leads to ${other.name}`);
  await routes.setPorts(name, Object.fromEntries(ports));
}
