import { and, count, eq, gt, ne, sql } from 'drizzle-orm';
import { inTransaction, type Queryable } from '../../../base/database.ts';
import { shellWord } from '../../../base/shell-words.ts';
import { KuafuError } from '../../../kuafu/contract.ts';
import { DayuError, type Descriptor, type Rollout } from '../../contract.ts';
import { isAutomatic, isStaleAutomaticRollout } from '../../core/automatic-rollouts.ts';
import { assertScalable, wantedInstances } from '../../core/instances.ts';
import { plan } from '../../core/planner.ts';
import { rolesWithHealthPath } from '../../core/rollout.ts';
import type { PlannerInput } from '../../master-contract.ts';
import { applications, placementHistory, rollouts } from '../../tables.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { isStopped } from '../describe-application.ts';
import { isUnstartedSinceRestore } from '../desired-state.ts';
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
/** Key of the Postgres advisory lock that keeps two applications from taking the same router port. */
const ROUTER_PORTS_LOCK = 7203690;

/**
 * Locks the application for one workflow run and returns the planner's input. The rollout is checked before the lock is taken, so a refusal changes
 * nothing. Temporal is asked about the current lock holder outside the transaction, because that may be slow.
 */
export async function beginRollout(context: MasterContext, request: Request<'beginRollout'>): Promise<Reply<'beginRollout'>> {
  const { rollout, workflowId, runId } = request;
  const nodes = await context.nodes();
  for (let round = 1; round <= HOLDERS_MAX; round++) {
    const outcome = await inTransaction(context.db, (tx) => tryLock(context, tx, request, nodes));
    if ('input' in outcome) {
      context.log.info({ application: rollout.application, version: rollout.version, workflowId, runId }, 'rollout.begun');
      return outcome.input;
    }
    await releaseDeadHolder(context, rollout, outcome.holder);
  }
  throw new KuafuError('Unavailable', `${rollout.application} was locked by other runs ${HOLDERS_MAX} times in a row`);
}

type Holder = RolloutRun & { version: string };

/**
 * Takes the lock, or returns its holder. Masters start automatic rollouts to replace lost instances or to follow a scaling rule. Such a rollout is
 * refused if a newer one has made it stale, or if nobody has started the application since the cluster was restored from a backup.
 */
async function tryLock(
  context: MasterContext,
  tx: Queryable,
  request: Request<'beginRollout'>,
  nodes: PlannerInput['nodes'],
): Promise<{ input: PlannerInput } | { holder: Holder }> {
  const { rollout, workflowId, runId } = request;
  const { application, version, user } = rollout;
  await assertApplication(tx, application, { lock: true });
  const [thisRun] = await tx
    .select()
    .from(rollouts)
    .where(and(eq(rollouts.workflowId, workflowId), eq(rollouts.runId, runId)));
  if (thisRun?.state === 'running') return { input: thisRun.facts };
  if (thisRun) throw new DayuError('RolloutInProgress', `this run has already ended: ${thisRun.state}`, { details: { workflowId } });

  const input = await readPlannerInput(tx, rollout, nodes);
  if (isAutomatic({ workflowId, user })) {
    const current = await readApplication(tx, application);
    if (
      isStaleAutomaticRollout({ workflowId, user }, current.rollout) ||
      (await isUnstartedSinceRestore(tx, current, context.restoredAtMs))
    )
      throw new DayuError('InvalidRollout', `${application} has changed since this automatic rollout was started`);
    input.failedStarts = await countRollbacksByNode(tx, application);
  }
  if (rollout.gate.health?.startsWith('/') && rolesWithHealthPath(input.deployment.release.descriptor).length === 0)
    throw new DayuError('InvalidRollout', `gate.health names a path, but no role of ${application} ${version} has a port named "http"`);
  const runsOnEveryNode = input.wanted === undefined; // no instance counts
  if (runsOnEveryNode) plan(rollout, input); // only to validate: throws the errors that planning in the workflow would
  const [holder] = await tx
    .select()
    .from(rollouts)
    .where(and(eq(rollouts.application, application), eq(rollouts.state, 'running')));
  if (holder) return { holder };
  if (!request.isRemoval) await context.admitRollout?.(tx, rollout, input);
  if (rollout.routerPorts) await setRouterPorts(context, tx, input.deployment.release.descriptor, rollout.routerPorts);
  const document = { ...rollout, isRemoval: request.isRemoval };
  await tx.insert(rollouts).values({ workflowId, runId, application, version, user, state: 'running', document, facts: input });
  return { input };
}

/** The input includes the deployments that the nodes run now, for a rollback. */
async function readPlannerInput(tx: Queryable, rollout: Rollout, nodes: PlannerInput['nodes']): Promise<PlannerInput> {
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
  const instanceCounts = wantedInstances(descriptor, { ...(await scaleOf(tx, application)), ...instances });
  const currentDeployments = await deploymentsOf(tx, application, placements);
  const input = { nodes, placements, deployment: deployment!, earlier: currentDeployments };
  if (rollout.stop) return input;
  return {
    ...input,
    ...((await isStopped(tx, application)) ? { stopped: true } : {}),
    ...(instanceCounts ? { wanted: instanceCounts } : {}),
  };
}

/** Counts the rollbacks that each node caused in the last hour. The history names that node only in the text of `why`. */
async function countRollbacksByNode(tx: Queryable, application: string): Promise<Record<string, number>> {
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
    context.restoredAtMs === undefined ? '' : `. If the restore has paused it, end it: feitian restored terminate ${shellWord(workflowId)}`;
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
    else throw new DayuError('InvalidRollout', `${name} has no role ${role} with a port, so the router cannot forward to it`);
  }
  await tx.execute(sql`select pg_advisory_xact_lock(${ROUTER_PORTS_LOCK})`);
  const taken = new Set(ports.values());
  if (taken.size < ports.size) throw new DayuError('InvalidRollout', `two roles of ${name} cannot have the same port of the router`);
  for (const other of await tx.select({ name: applications.name }).from(applications).where(ne(applications.name, name)))
    for (const port of Object.values(await routes.ports(other.name)))
      if (taken.has(port)) throw new DayuError('InvalidRollout', `port ${port} of the router leads to ${other.name}`);
  await routes.setPorts(name, Object.fromEntries(ports));
}
