import { jsonb, pgSchema, text } from 'drizzle-orm/pg-core';
import { time } from '../base/sql-columns.ts';
import type { Capability } from '../zhongkui/contract.ts';

/** The access keys of all services, in the `oss` schema for historical reasons. Secrets are derived from the cluster key and id, not stored. */
export const accessKeys = pgSchema('oss').table('access_keys', {
  id: text('id').primaryKey(),
  name: text('name').notNull(),
  capabilities: jsonb('capabilities').$type<readonly (Capability & { untilMs?: number | undefined })[]>().notNull(),
  createdAt: time('created_at').notNull().defaultNow(),
  revokedAt: time('revoked_at'),
  /** The identity that made the key, or for which it was made. Null for bindings, and for keys from before this column. */
  owner: text('owner'),
  /** The key fingerprints and token ids whose revocation ends this key. The list only grows: a rotation adds the new key. */
  revocableBy: jsonb('revocable_by').$type<readonly string[]>(),
});
