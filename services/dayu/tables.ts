import { sql } from 'drizzle-orm';
import {
  bigserial,
  boolean,
  check,
  foreignKey,
  index,
  integer,
  json,
  jsonb,
  pgSchema,
  primaryKey,
  text,
  uniqueIndex,
} from 'drizzle-orm/pg-core';
import { count, time } from '../base/sql-columns.ts';
import { type Descriptor, type Instances, ROLLOUT_STATES, type Rollout } from './contract.ts';
import type { SealedSecrets } from './data-contract.ts';
import type { PlannerInput } from './master-contract.ts';

/**
 * The database tables of Dayu's master. A placement says which version of an application a node should run. Invariants:
 *
 * 1. Releases and versions of a configuration never change; new ones are added.
 * 2. Configuration versions of an application are consecutive. Version 0 has no values and no row; it exists from the first release on.
 * 3. At most one rollout of an application is `running`. The partial unique index enforces this and serves as the lock.
 * 4. A row of `placements` equals the newest row of `placement_history` for its application and node. A node that should run nothing has no row.
 * 5. Placements are changed only while the row of their application is locked.
 */
export const dayu = pgSchema('dayu');

export const applications = dayu.table('applications', {
  name: text('name').primaryKey(),
  /** How many instances of each role the cluster should run. Null: as the release says. */
  scale: jsonb('scale').$type<Instances>(),
  scaling: jsonb('scaling').$type<Record<string, unknown>>(),
  createdAt: time('created_at').notNull().defaultNow(),
});

export const releases = dayu.table(
  'releases',
  {
    application: text('application')
      .notNull()
      .references(() => applications.name),
    version: text('version').notNull(),
    /** SHA-256 of the archive, in hex. It is also the archive's name in Pangu. */
    digest: text('digest').notNull(),
    bytes: count('bytes').notNull(),
    /** Stored as `json`, because `jsonb` would sort the keys, and a role's first port is the one that is registered. */
    descriptor: json('descriptor').$type<Descriptor>().notNull(),
    createdAt: time('created_at').notNull().defaultNow(),
  },
  (table) => [primaryKey({ name: 'releases_pkey', columns: [table.application, table.version] })],
);

export const configurations = dayu.table(
  'configurations',
  {
    application: text('application')
      .notNull()
      .references(() => applications.name),
    version: integer('version').notNull(),
    values: jsonb('values').$type<Record<string, string>>().notNull(),
    /** Encrypted. */
    secrets: jsonb('secrets').$type<SealedSecrets>(),
    by: text('by').notNull(),
    createdAt: time('created_at').notNull().defaultNow(),
  },
  (table) => [primaryKey({ name: 'configurations_pkey', columns: [table.application, table.version] })],
);

/** The variables of applications that follow a quota group's secret. The newest configuration has that secret's current value. */
export const boundSecrets = dayu.table(
  'bound_secrets',
  {
    application: text('application')
      .notNull()
      .references(() => applications.name),
    variable: text('variable').notNull(),
    quotaGroup: text('quota_group').notNull(),
    name: text('name').notNull(),
  },
  (table) => [primaryKey({ name: 'bound_secrets_pkey', columns: [table.application, table.variable] })],
);

export const placements = dayu.table(
  'placements',
  {
    application: text('application').notNull(),
    node: text('node').notNull(),
    version: text('version').notNull(),
    configuration: integer('configuration').notNull(),
    since: time('since').notNull().defaultNow(),
    why: text('why').notNull(),
    /** Whether its instances have been healthy at least once. */
    settled: boolean('settled').notNull().default(true),
    /** How many instances of each role the node runs. Null: one of each. */
    instances: jsonb('instances').$type<Instances>(),
  },
  (table) => [
    primaryKey({ name: 'placements_pkey', columns: [table.application, table.node] }),
    foreignKey({
      name: 'placements_release_fkey',
      columns: [table.application, table.version],
      foreignColumns: [releases.application, releases.version],
    }),
  ],
);

export const placementHistory = dayu.table(
  'placement_history',
  {
    id: bigserial('id', { mode: 'number' }).primaryKey(),
    application: text('application').notNull(),
    node: text('node').notNull(),
    /** Null: the node should no longer run the application. */
    version: text('version'),
    configuration: integer('configuration').notNull(),
    at: time('at').notNull().defaultNow(),
    why: text('why').notNull(),
    workflowId: text('workflow_id').notNull(),
    runId: text('run_id').notNull(),
  },
  (table) => [index('placement_history_application_at_index').on(table.application, table.at)],
);

export const rollouts = dayu.table(
  'rollouts',
  {
    workflowId: text('workflow_id').notNull(),
    runId: text('run_id').notNull(),
    application: text('application')
      .notNull()
      .references(() => applications.name),
    version: text('version').notNull(),
    user: text('user').notNull(),
    state: text('state', { enum: ROLLOUT_STATES }).notNull(),
    reason: text('reason').notNull().default(''),
    document: json('document').$type<Rollout & { isRemoval?: boolean }>().notNull(),
    /** The planner's input. It is returned again if the same run calls `beginRollout` again. */
    facts: json('facts').$type<PlannerInput>().notNull(),
    startedAt: time('started_at').notNull().defaultNow(),
    endedAt: time('ended_at'),
  },
  (table) => [
    primaryKey({ name: 'rollouts_pkey', columns: [table.workflowId, table.runId] }),
    uniqueIndex('rollouts_one_running_key').on(table.application).where(sql`${table.state} = 'running'`),
    index('rollouts_application_started_at_index').on(table.application, table.startedAt),
    check('rollouts_state_check', sql`${table.state} in ('running', 'done', 'unchanged', 'rolledBack', 'aborted', 'failed', 'removed')`),
    check('rollouts_ended_check', sql`(${table.state} = 'running') = (${table.endedAt} is null)`),
  ],
);
