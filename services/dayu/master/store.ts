/**
 * Reads applications, releases and placements (which version each node should run) from Postgres, for the operations of Dayu's master. A placement is
 * `settled` once its instances have been healthy.
 */

import { and, desc, eq, inArray, sql } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import {
  type Application,
  type Configuration,
  DayuError,
  type Deployment,
  type Instances,
  NOT_REMOVED,
  type Placement,
  type Release,
  type RolloutRecord,
} from '../contract.ts';
import { applications, configurations, placements, releases, rollouts } from '../tables.ts';

/** With `lock`, other transactions that want to change the application's data wait for this one. Errors: UnknownApplication. */
export async function assertApplication(db: Queryable, application: string, options: { lock?: boolean } = {}): Promise<void> {
  const query = db.select({ name: applications.name }).from(applications).where(eq(applications.name, application));
  const found = await (options.lock ? query.for('update') : query);
  if (found.length === 0)
    throw new DayuError(
      'UnknownApplication',
      `there is no application ${application}; to create it, register a package: feitian dayu pack`,
    );
}

export function unknownVersion(application: string, version: string, known: readonly { version: string }[]): DayuError {
  const versions = known.map((release) => release.version);
  const message = `${application} has no version ${version}; its versions are ${versions.join(', ')}`;
  return new DayuError('UnknownVersion', message, { details: { versions } });
}

export async function releasesOf(db: Queryable, application: string): Promise<Release[]> {
  const rows = await db.select().from(releases).where(eq(releases.application, application)).orderBy(desc(releases.createdAt));
  return rows.map(toRelease);
}

export function toRelease({ createdAt, ...release }: typeof releases.$inferSelect): Release {
  return { ...release, createdAtMs: createdAt.getTime() };
}

const CONFIGURATION = { version: configurations.version, values: configurations.values, secrets: configurations.secrets };

function toConfiguration({ secrets, ...rest }: Pick<typeof configurations.$inferSelect, keyof typeof CONFIGURATION>): Configuration {
  return { ...rest, ...(secrets ? { secrets } : {}) };
}

/** Masks the values of secrets, so that users see only their names. */
export function withoutSecrets({ secrets, ...rest }: Configuration): Configuration {
  if (!secrets) return rest;
  return { ...rest, secrets: Object.fromEntries(Object.keys(secrets).map((name) => [name, '(encrypted)'])) };
}

/** The newest configuration. Before the first change, this is version 0 without values. */
export async function configurationOf(db: Queryable, application: string): Promise<Configuration> {
  const [row] = await db
    .select(CONFIGURATION)
    .from(configurations)
    .where(eq(configurations.application, application))
    .orderBy(desc(configurations.version))
    .limit(1);
  return row ? toConfiguration(row) : { version: 0, values: {} };
}

export async function placementsOf(db: Queryable, application: string): Promise<Placement[]> {
  const rows = await db.select().from(placements).where(eq(placements.application, application)).orderBy(placements.node);
  return rows.map(({ node, version, configuration, since, why, settled, instances }) => ({
    node,
    version,
    configuration,
    sinceMs: since.getTime(),
    why,
    ...(settled ? {} : { settled }),
    ...(instances ? { instances } : {}),
  }));
}

/** The instance counts that override those of the release; undefined if there are none. */
export async function scaleOf(db: Queryable, application: string): Promise<Instances | undefined> {
  const [row] = await db.select({ scale: applications.scale }).from(applications).where(eq(applications.name, application));
  return row?.scale ?? undefined;
}

/** The running rollout, or else the last one. */
export async function rolloutOf(db: Queryable, application: string): Promise<RolloutRecord | undefined> {
  const [row] = await db
    .select()
    .from(rollouts)
    .where(eq(rollouts.application, application))
    .orderBy(sql`${rollouts.state} = 'running' desc`, desc(rollouts.startedAt))
    .limit(1);
  return row && toRollout(row);
}

export function toRollout(row: typeof rollouts.$inferSelect): RolloutRecord {
  const { workflowId, runId, application, version, user, state, reason, startedAt, endedAt } = row;
  const ended = endedAt ? { endedAtMs: endedAt.getTime() } : {};
  const removal = row.document.isRemoval || reason.startsWith(NOT_REMOVED) ? { isRemoval: true } : {};
  return { workflowId, runId, application, version, user, state, reason, startedAtMs: startedAt.getTime(), ...ended, ...removal };
}

export async function readApplication(db: Queryable, application: string): Promise<Application> {
  const rollout = await rolloutOf(db, application);
  const scale = await scaleOf(db, application);
  return {
    application,
    releases: await releasesOf(db, application),
    configuration: withoutSecrets(await configurationOf(db, application)),
    placements: await placementsOf(db, application),
    ...(scale ? { scale } : {}),
    ...(rollout ? { rollout } : {}),
  };
}

/** The deployments (release with configuration) for the given versions. The caller must make sure that they exist. */
export async function deploymentsOf(
  db: Queryable,
  application: string,
  wanted: readonly { version: string; configuration: number }[],
): Promise<Deployment[]> {
  if (wanted.length === 0) return [];
  const found = await db
    .select()
    .from(releases)
    .where(and(eq(releases.application, application), inArray(releases.version, [...new Set(wanted.map(({ version }) => version))])));
  const configured = await db
    .select(CONFIGURATION)
    .from(configurations)
    .where(
      and(
        eq(configurations.application, application),
        inArray(configurations.version, [...new Set(wanted.map((each) => each.configuration))]),
      ),
    );
  const distinct = new Map(wanted.map((each) => [`${each.version} ${each.configuration}`, each]));
  return [...distinct.values()].flatMap(({ version, configuration }) => {
    const release = found.find((each) => each.version === version);
    if (!release) return [];
    const { createdAt: _createdAt, ...rest } = release;
    const row = configured.find((each) => each.version === configuration);
    return [{ release: rest, configuration: row ? toConfiguration(row) : { version: 0, values: {} } }];
  });
}
