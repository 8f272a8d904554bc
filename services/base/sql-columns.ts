import { bigint, timestamp } from 'drizzle-orm/pg-core';

export const time = (name: string) => timestamp(name, { withTimezone: true });
/** A `bigint` column that is read as a JavaScript number. */
export const count = (name: string) => bigint(name, { mode: 'number' });
