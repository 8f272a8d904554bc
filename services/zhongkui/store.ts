/** The issuer's records of issued and revoked tokens, which show who has which permissions. They contain neither tokens nor private keys. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { ignoreErrno } from '../base/errno.ts';
import { tryOr } from '../base/errors.ts';
import { OPERATIONS } from './contract.ts';
import { writePrivateFile } from './keys/private-file.ts';

const recordSchema = z.object({
  id: z.string(),
  name: z.string(),
  /** `holder` and `issuer` are key fingerprints. `issuer` is empty in a record that exists only to note a revocation. */
  holder: z.string(),
  issuer: z.string(),
  capabilities: z.array(
    z.object({
      resource: z.string(),
      operations: z.array(z.enum(OPERATIONS)),
      limits: z.object({ callsPerSecond: z.number().optional(), bytesPerCall: z.number().optional() }).optional(),
    }),
  ),
  issuedAtMs: z.number(),
  expiresAtMs: z.number(),
  revoked: z.object({ fromMs: z.number(), reason: z.string() }).optional(),
});
export type IssuedRecord = z.infer<typeof recordSchema>;

export interface IssuedStore {
  put(record: IssuedRecord): Promise<void>;
  /** Finds a token by its id, or a revoked key by its fingerprint. */
  get(id: string): Promise<IssuedRecord | undefined>;
  /** Sorted by the time of issue. */
  list(): Promise<IssuedRecord[]>;
}

/** Stores each record in its own file, so that several programs can write at the same time without overwriting each other's records. */
export function fileStore(directory: string): IssuedStore {
  const fileOf = (id: string): string => join(directory, `${id}.json`);
  const records = async (): Promise<IssuedRecord[]> => {
    const all = (await readdir(directory).catch(ignoreErrno('ENOENT'))) ?? [];
    const names = all.filter((name) => /^[A-Za-z0-9_-]+\.json$/.test(name));
    const read = await Promise.all(names.map((name) => readFile(join(directory, name), 'utf8').catch(() => '')));
    return read.flatMap((text) => recordOf(text) ?? []).sort((a, b) => a.issuedAtMs - b.issuedAtMs || (a.id < b.id ? -1 : 1));
  };
  return {
    put: (record) => writePrivateFile(fileOf(record.id), `${JSON.stringify(recordSchema.parse(record), null, 2)}\n`),
    get: async (id) => recordOf(await readFile(fileOf(id), 'utf8').catch(() => '')),
    list: records,
  };
}

function recordOf(text: string): IssuedRecord | undefined {
  return tryOr(() => recordSchema.parse(JSON.parse(text)), undefined);
}
