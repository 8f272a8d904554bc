import { type SQL, sql } from 'drizzle-orm';

/** A subquery with one row per string. It uses a single parameter, however long the list is. */
export const textRowsSql = (list: readonly string[]): SQL => sql`select jsonb_array_elements_text(${JSON.stringify(list)}::jsonb)`;
