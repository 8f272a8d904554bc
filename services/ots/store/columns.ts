import { type SQL, sql } from 'drizzle-orm';

/** Rows go to Postgres as one array per column. So a statement has the same text for any number of rows, and is planned only once. */
export const textArray = (values: readonly string[]): SQL => sql`${sql.param(values)}::text[]`;

export const intArray = (values: readonly number[]): SQL => sql`${sql.param(values)}::int[]`;

/** Converts a hex key to `bytea`. */
export const hexToBytea = (hex: string): SQL => sql`decode(${hex}, 'hex')`;
