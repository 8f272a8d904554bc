import { pgSchema, primaryKey, text } from 'drizzle-orm/pg-core';
import { time } from '../base/sql-columns.ts';

export const secretsSchema = pgSchema('secrets');

/** `owner` is `group:<quota group>`, `app:<application>` or `team:<quota group>`. `sealed` decrypts only for its own owner and name. */
export const secrets = secretsSchema.table(
  'secrets',
  {
    owner: text('owner').notNull(),
    name: text('name').notNull(),
    sealed: text('sealed').notNull(),
    updatedAt: time('updated_at').notNull().defaultNow(),
    updatedBy: text('updated_by').notNull(),
  },
  (table) => [primaryKey({ name: 'secrets_pkey', columns: [table.owner, table.name] })],
);
