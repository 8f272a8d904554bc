import { digestOf } from '../base/digest.ts';
import type { DatabaseUrl } from './core/database-url.ts';
import type { IncomingColumn } from './core/incoming-columns.ts';
import type { DatabaseSource } from './database-contract.ts';

/** Hashes all that a cursor is valid for. The user is part of it, because names and visible rows can differ by user. */
export async function sourceIdentity(
  { host, port, database, user }: DatabaseUrl,
  { table, query, since }: DatabaseSource,
  columns: readonly IncomingColumn[],
  tableId?: string | null,
): Promise<string> {
  const facts = [host, port, database, user, table, tableId, query, since, columns.map(({ name, sourceType }) => [name, sourceType])];
  return (await digestOf([Buffer.from(JSON.stringify(facts))])).slice(0, 16);
}
