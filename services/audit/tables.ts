import { index, pgSchema, text } from 'drizzle-orm/pg-core';
import { count, time } from '../base/sql-columns.ts';
import type { AuditRecord } from './contract.ts';

export const audit = pgSchema('audit');

/** The audit log. Invariant: only `count` and `lastAt` of a row change, and they only grow. */
export const auditRecords = audit.table(
  'records',
  {
    id: text('id').primaryKey(),
    at: time('at').notNull(),
    lastAt: time('last_at').notNull(),
    count: count('count').notNull(),
    entrance: text('entrance').notNull(),
    user: text('user').notNull(),
    owner: text('owner').notNull(),
    key: text('key').notNull(),
    address: text('address').notNull(),
    action: text('action').notNull(),
    resource: text('resource').notNull(),
    outcome: text('outcome').$type<AuditRecord['outcome']>().notNull(),
    reason: text('reason').notNull(),
    server: text('server').notNull(),
    /** See core/budget.ts. */
    budget: text('budget').notNull(),
  },
  (row) => [index('records_at').on(row.at, row.id), index('records_budget').on(row.budget)],
);

/** Stored here, so that a process that starts with other options can't delete records early. */
export const auditSettings = audit.table('settings', { name: text('name').primaryKey(), value: count('value').notNull() });
