import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { ignoreErrno } from '../../base/errno.ts';
import { createFile } from '../../base/replace-file.ts';
import { ZhongkuiError } from '../contract.ts';
import type { HostRecord, TokenRecord, TokenUse } from '../core/admission.ts';
import { isDnsLabel } from '../core/host-names.ts';
import { isJoinTokenId } from '../core/join-token.ts';
import { replaceFile } from './durable-file.ts';

/**
 * The certificate authority's records of join tokens and hosts (`machine` in stored fields). They contain no secrets, only a join token's public key.
 * Nothing is cached, so a running server sees tokens that the command line has created on the same host.
 *
 * Invariants: a token is used at most once, even if processes claim it concurrently; records are durable once a method has returned.
 */
export interface JoinStore {
  add(token: TokenRecord): Promise<void>;
  find(id: string): Promise<TokenRecord | undefined>;
  useOf(id: string): Promise<TokenUse | undefined>;
  /** Records this use of the token, unless it was used before. @returns the first use. */
  claim(id: string, use: TokenUse): Promise<TokenUse>;
  hosts(): Promise<HostRecord[]>;
  putHost(record: HostRecord): Promise<void>;
  tokens(): Promise<{ token: TokenRecord; use: TokenUse | undefined }[]>;
  /** Deletes tokens that expired before this time. */
  forgetExpired(beforeMs: number): Promise<void>;
}

const tokenSchema = z.object({
  id: z.string(),
  key: z.string(),
  machine: z.string().optional(),
  addresses: z.array(z.string()).optional(),
  createdAtMs: z.number(),
  expiresAtMs: z.number(),
});
const useSchema = z.object({ key: z.string(), machine: z.string(), atMs: z.number() });
/** If `barred` is set, the host gets no more certificates, for that reason. */
const hostSchema = z.object({
  machine: z.string(),
  addresses: z.array(z.string()),
  token: z.string(),
  serial: z.string(),
  notAfterMs: z.number(),
  barred: z.string().optional(),
});

/** Uses files: `tokens/<id>.json`, `machines/<host>.json`, and `tokens/<id>.used.json`, whose exclusive creation claims a token. */
export async function openJoinStore(directory: string): Promise<JoinStore> {
  const tokens = join(directory, 'tokens');
  const hostsDirectory = join(directory, 'machines');
  await mkdir(tokens, { recursive: true, mode: 0o700 });
  await mkdir(hostsDirectory, { recursive: true, mode: 0o700 });
  const tokenFile = (id: string): string => join(tokens, `${checked(id, isJoinTokenId)}.json`);
  const useFile = (id: string): string => join(tokens, `${checked(id, isJoinTokenId)}.used.json`);
  const idsOfTokens = async (): Promise<string[]> =>
    (await readdir(tokens)).map((name) => name.replace(/\.json$/, '')).filter((id) => isJoinTokenId(id));

  const store: JoinStore = {
    async add(token) {
      if (!(await createFile(tokenFile(token.id), textOf(token)))) throw new Error(`there is already a join token ${token.id}`);
    },
    find: (id) => read(tokenFile(id), tokenSchema),
    useOf: (id) => read(useFile(id), useSchema),
    async claim(id, use) {
      if (await createFile(useFile(id), textOf(use))) return use;
      const first = await read(useFile(id), useSchema);
      if (!first) throw new ZhongkuiError('JoinRefused', 'the token has expired');
      return first;
    },
    async hosts() {
      const names = (await readdir(hostsDirectory)).map((name) => name.replace(/\.json$/, '')).filter(isDnsLabel);
      const records = await Promise.all(names.map((name) => read(join(hostsDirectory, `${name}.json`), hostSchema)));
      return records.flatMap((record) => record ?? []);
    },
    putHost: (record) => replaceFile(join(hostsDirectory, `${checked(record.machine, isDnsLabel)}.json`), textOf(record)),
    async tokens() {
      const all = await Promise.all((await idsOfTokens()).map(async (id) => ({ token: await store.find(id), use: await store.useOf(id) })));
      return all.flatMap(({ token, use }) => (token ? [{ token, use }] : []));
    },
    async forgetExpired(beforeMs) {
      for (const { token } of await store.tokens()) {
        if (token.expiresAtMs >= beforeMs) continue;
        // Delete the token first. A leftover record of its use is harmless, but a token without that record could be used again.
        await rm(tokenFile(token.id), { force: true });
        await rm(useFile(token.id), { force: true });
      }
    },
  };
  return store;
}

/** Checks a name before it becomes a file name. Callers have already checked it; this protects against mistakes. */
function checked(name: string, isValid: (name: string) => boolean): string {
  if (!isValid(name)) throw new ZhongkuiError('JoinRefused', 'this is not a valid name of a token or a host');
  return name;
}

const textOf = (value: unknown): string => `${JSON.stringify(value)}\n`;

async function read<T>(path: string, schema: z.ZodType<T>): Promise<T | undefined> {
  const text = await readFile(path, 'utf8').catch(ignoreErrno('ENOENT'));
  if (text === undefined) return undefined;
  return schema.parse(JSON.parse(text));
}
