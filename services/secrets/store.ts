import { and, eq, inArray, sql } from 'drizzle-orm';
import type { Queryable } from '../base/database.ts';
import { seal, unseal } from '../base/seal.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import { ensureSecretKey } from './key.ts';
import { secrets } from './tables.ts';

export interface SecretId {
  owner: string;
  name: string;
}

export interface StoredSecret extends SecretId {
  updatedAt: Date;
  updatedBy: string;
}

/** The encrypted rows in Postgres. Each method takes the caller's transaction, and none checks rights. */
export interface SecretStore {
  /** Serializes the transactions that change an owner's secrets. */
  lock(tx: Queryable, owner: string): Promise<void>;
  list(tx: Queryable, owners: readonly string[]): Promise<StoredSecret[]>;
  /** The values by name. A value that the cluster's key cannot decrypt is undefined. */
  read(tx: Queryable, owner: string, names: readonly string[]): Promise<Map<string, string | undefined>>;
  write(tx: Queryable, id: SecretId, value: string, user: string): Promise<void>;
  /** @returns whether the secret existed */
  remove(tx: Queryable, id: SecretId): Promise<boolean>;
}

const associatedData = ({ owner, name }: SecretId): string => JSON.stringify([owner, name]);

export function createSecretStore(nuwa: Pick<NuwaClient, 'get' | 'create'>): SecretStore {
  return {
    async lock(tx, owner) {
      await tx.execute(sql`select pg_advisory_xact_lock(hashtextextended(${`secrets ${owner}`}, 0))`);
    },
    list: async (tx, owners) =>
      await tx
        .select({ owner: secrets.owner, name: secrets.name, updatedAt: secrets.updatedAt, updatedBy: secrets.updatedBy })
        .from(secrets)
        .where(inArray(secrets.owner, owners)),
    async read(tx, owner, names) {
      // The names are one parameter, so that any number of them needs the same prepared statement.
      const isNamed = sql`${JSON.stringify(names)}::jsonb ? ${secrets.name}`;
      const found = await tx
        .select()
        .from(secrets)
        .where(and(eq(secrets.owner, owner), isNamed));
      if (found.length === 0) return new Map();
      const key = await ensureSecretKey(nuwa);
      return new Map(found.map((row) => [row.name, unseal(key, associatedData(row), row.sealed)]));
    },
    async write(tx, id, value, user) {
      const fields = { sealed: seal(await ensureSecretKey(nuwa), associatedData(id), value), updatedAt: sql`now()`, updatedBy: user };
      await tx
        .insert(secrets)
        .values({ ...id, ...fields })
        .onConflictDoUpdate({ target: [secrets.owner, secrets.name], set: fields });
    },
    async remove(tx, { owner, name }) {
      const isThis = and(eq(secrets.owner, owner), eq(secrets.name, name));
      return (await tx.delete(secrets).where(isThis).returning({ name: secrets.name })).length > 0;
    },
  };
}
