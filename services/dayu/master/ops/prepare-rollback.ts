import { and, desc, eq } from 'drizzle-orm';
import { inTransaction, type Queryable } from '../../../base/database.ts';
import type { Configuration } from '../../contract.ts';
import { changedVariables, describeRoles, describeVariables, rollbackVariables } from '../../core/rollback.ts';
import { configurations, rollouts } from '../../tables.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { isStopped } from '../describe-application.ts';
import { desiredReleaseOf, hasDeployed } from '../desired-state.ts';
import { assertApplication, configurationOf, deploymentsOf, readApplication, unknownVersion } from '../store.ts';

/**
 * Chooses the variables for a rollback: those that the version last ran with, but with current secrets and URLs. Returns the version of that
 * configuration, and a description of what will change. If no stored configuration has these variables, one is stored. A deploy normally takes the
 * newest configuration, so a copy of the previously newest one is stored after it.
 */
export async function prepareRollback({ db }: MasterContext, request: Request<'prepareRollback'>): Promise<Reply<'prepareRollback'>> {
  const { application, version, user } = request;
  return await inTransaction(db, async (tx) => {
    await assertApplication(tx, application, { lock: true });
    const state = await readApplication(tx, application);
    const newest = await configurationOf(tx, application);
    const [target] = await deploymentsOf(tx, application, [
      { version, configuration: (await lastConfiguration(tx, request)) ?? newest.version },
    ]);
    if (!target) throw unknownVersion(application, version, state.releases);
    const earlier = target.configuration;
    const current =
      state.placements.find((placement) => placement.version !== version) ?? state.placements[0] ?? (await desiredReleaseOf(tx, state));
    const [running] = await deploymentsOf(tx, application, current ? [current] : []);
    const next = rollbackVariables({ earlier, running: running?.configuration ?? newest, newest });

    const store = async (): Promise<Configuration> => {
      const rows = [next, newest].map((each, i) => ({ ...each, application, by: user, version: newest.version + 1 + i }));
      await tx.insert(configurations).values(rows);
      return rows[0]!;
    };
    const { version: configuration } = [earlier, newest].find((each) => changedVariables(each, next).length === 0) ?? (await store());

    const newerVariables = changedVariables(next, newest);
    const changes = [
      ...describeVariables({ running: running?.configuration ?? newest, earlier, next }),
      ...(running ? describeRoles(running.release.descriptor, target.release.descriptor, state.scale) : []),
      ...(!running || (await isStopped(tx, application)) ? [`${application} is stopped, and starts`] : []),
      ...(newerVariables.length > 0
        ? [`the next deploy, push or restart uses the newer ${newerVariables.join(', ')} again, unless you change that`]
        : []),
    ];
    return { configuration, changes };
  });
}

/** The configuration that the version had in its last successful rollout. */
async function lastConfiguration(tx: Queryable, { application, version }: Request<'prepareRollback'>): Promise<number | undefined> {
  const [last] = await tx
    .select({ facts: rollouts.facts })
    .from(rollouts)
    .where(and(eq(rollouts.application, application), eq(rollouts.version, version), hasDeployed))
    .orderBy(desc(rollouts.startedAt))
    .limit(1);
  return last?.facts.deployment.configuration.version;
}
