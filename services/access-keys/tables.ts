import { jsonb, pgSchema, text } from 'drizzle-orm/pg-core';
import { time } from '../base/sql-columns.ts';
import type { Capability } from '../zhongkui/contract.ts';

/** The access keys of all services, in the `oss` schema for historical reasons. Secrets are derived from the cluster key and id, not stored. */
export const accessKeys = pgSchema('oss').table('access_keys', {
  id: text('id').primaryKey(),
  name: text('name').notNull(),
  capabilities: jsonb('capabilities').$type<readonly Capability[]>().notNull(),
  createdAt: time('created_at').notNull().defaultNow(),
  revokedAt: time('revoked_at'),
});
