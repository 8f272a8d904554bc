import { hash } from 'node:crypto';
import type { DatabaseUrl } from './core/database-url.ts';
import type { IncomingColumn } from './core/incoming-columns.ts';
import { ASPECTS, type Aspect, type SourceIdentity } from './core/since-cursor.ts';
import type { DatabaseSource } from './database-contract.ts';

/** What a server tells about each aspect, as any JSON. */
export type SourceFacts = Partial<Record<Aspect, unknown>>;

export const shortHash = (facts: unknown): string => hash('sha256', JSON.stringify([facts]), 'base64url').slice(0, 10);

/** Hashes all that a cursor is valid for. The user is part of it, because names and visible rows can differ by user. */
export function hashAspects(
  { host, port, database, user }: DatabaseUrl,
  { table, query, since }: DatabaseSource,
  columns: readonly IncomingColumn[],
  facts: SourceFacts,
): SourceIdentity['hashes'] {
  const source = [host, port, database, user, table, query, since, columns.map(({ name, sourceType }) => [name, sourceType])];
  return ASPECTS.map((aspect) => shortHash({ ...facts, source }[aspect]));
}
