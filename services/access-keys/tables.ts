import { jsonb, pgSchema, text, timestamp } from 'drizzle-orm/pg-core';
import type { Capability } from '../zhongkui/contract.ts';

const time = (name: string) => timestamp(name, { withTimezone: true });

/** The access keys of all services, in the `oss` schema for historical reasons. Secrets are derived from the cluster key and id, not stored. */
export const accessKeys = pgSchema('oss').table('access_keys', {
  id: text('id').primaryKey(),
  name: text('name').notNull(),
  capabilities: jsonb('capabilities').$type<readonly Capability[]>().notNull(),
  createdAt: time('created_at').notNull().defaultNow(),
  revokedAt: time('revoked_at'),
});
