import { desc, eq } from 'drizzle-orm';
import type { Queryable } from '../../../base/database.ts';
import type { HistoryEntry } from '../../contract.ts';
import { byUser, describeRollout } from '../../core/details.ts';
import { configurations, placementHistory, releases, rollouts } from '../../tables.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { assertApplication } from '../store.ts';

/** An application's history. Merges the newest `limit` entries of each kind, which always include the newest `limit` overall. */
export async function history({ db }: MasterContext, { application, limit }: Request<'history'>): Promise<Reply<'history'>> {
  await assertApplication(db, application);
  const kinds = await Promise.all(
    [placementEntries, rolloutEntries, releaseEntries, configurationEntries].map((read) => read(db, application, limit)),
  );
  // The sort is stable, so at equal times a placement stays before the rollout that caused it, as newest-first order requires.
  const entries = kinds.flat().sort((a, b) => b.atMs - a.atMs);
  return { entries: entries.slice(0, limit) };
}

async function releaseEntries(db: Queryable, application: string, limit: number): Promise<HistoryEntry[]> {
  const rows = await db.select().from(releases).where(eq(releases.application, application)).orderBy(desc(releases.createdAt)).limit(limit);
  return rows.map(({ version, digest, bytes, createdAt }) => ({
    atMs: createdAt.getTime(),
    kind: 'release',
    version,
    text: `${version} was registered: ${bytes} bytes, ${digest.slice(0, 12)}`,
  }));
}

async function configurationEntries(db: Queryable, application: string, limit: number): Promise<HistoryEntry[]> {
  const rows = await db
    .select()
    .from(configurations)
    .where(eq(configurations.application, application))
    .orderBy(desc(configurations.version))
    .limit(limit);
  return rows.map(({ version, values, secrets, by, createdAt }) => {
    const names = Object.keys({ ...values, ...secrets });
    return {
      atMs: createdAt.getTime(),
      kind: 'configuration',
      text: `configuration ${version}${byUser(by)}: ${names.length > 0 ? `sets ${names.join(', ')}` : 'sets no values'}`,
    };
  });
}

async function placementEntries(db: Queryable, application: string, limit: number): Promise<HistoryEntry[]> {
  const rows = await db
    .select()
    .from(placementHistory)
    .where(eq(placementHistory.application, application))
    .orderBy(desc(placementHistory.id))
    .limit(limit);
  return rows.map(({ node, version, configuration, at, why, workflowId }) => ({
    atMs: at.getTime(),
    kind: 'placement',
    node,
    ...(version === null ? {} : { version }),
    text: `${node}: ${version === null ? 'nothing' : `${version}, configuration ${configuration}`}: ${why}`,
    workflowId,
  }));
}

async function rolloutEntries(db: Queryable, application: string, limit: number): Promise<HistoryEntry[]> {
  const rows = await db.select().from(rollouts).where(eq(rollouts.application, application)).orderBy(desc(rollouts.startedAt)).limit(limit);
  return rows.flatMap(({ workflowId, version, user, state, reason, startedAt, endedAt, document, facts }) => {
    const what = describeRollout(document);
    const common = { kind: 'rollout' as const, version, workflowId };
    const began: HistoryEntry = { ...common, atMs: startedAt.getTime(), text: `${what}${byUser(user)} started` };
    if (!endedAt || state === 'running') return [began];
    const text = `${what} ended: ${state}${reason ? `: ${reason}` : ''}`;
    return [{ ...common, atMs: endedAt.getTime(), text, outcome: state, configuration: facts.deployment.configuration.version }, began];
  });
}
