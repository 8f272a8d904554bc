import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';
import { storeFile, storeLines, writeJson } from '../../services/backup/client.ts';
import type { BackupStore } from '../../services/backup/contract.ts';
import type { ChunkStepRecord, Parts, StoredFile } from '../../services/backup/core/manifest.ts';
import { chunkStepPart, partFile } from '../../services/backup/core/sets.ts';
import { S3Server } from './s3-server.ts';

export const STORE_KINDS = ['a directory', 'object storage'] as const;

/** The address of an empty store of this kind, which `clear` removes. */
export async function newStore(kind: (typeof STORE_KINDS)[number]): Promise<{ address: string; clear(): Promise<void> }> {
  if (kind === 'a directory') {
    const { directory, clear } = await newStoreDirectory();
    return { address: directory, clear };
  }
  const server = new S3Server();
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'id');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret');
  const clear = async (): Promise<void> => {
    vi.unstubAllEnvs();
    await server.stop();
  };
  return { address: `s3://backups?endpoint=${await server.start()}`, clear };
}

/** A directory for a store, removed with `clear`. */
export async function newStoreDirectory(): Promise<{ directory: string; clear(): Promise<void> }> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-backups-'));
  return { directory, clear: () => rm(directory, { recursive: true, force: true }) };
}

export async function* textPieces(...texts: string[]): AsyncIterable<Uint8Array> {
  for (const text of texts) yield Buffer.from(text);
}

export async function namesIn(store: BackupStore, prefix = ''): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of store.list(prefix)) names.push(name);
  return names.sort();
}

/** A small backup of each part, with real files. */
export const SMALL_PARTS: { [Part in keyof Parts]: (store: BackupStore, prefix: string) => Promise<Parts[Part]> } = {
  temporal: async (store, prefix) => ({ files: [await small(store, `${prefix}temporal.db.gz`)], stoppedMs: 1 }),
  nuwa: async (store, prefix) => ({ file: await small(store, `${prefix}nuwa.snapshot`), index: 7, term: 1 }),
  postgres: async (store, prefix) => ({
    takenAt: '2026-12-21T05:30:00.000Z',
    serverVersion: '18',
    migratedTo: 1,
    tables: [],
    sequences: [],
    chunks: { file: await storeLines(store, `${prefix}chunks.jsonl.gz`, []), count: 0 },
  }),
  configuration: async () => ({ leftOut: 'a test' }),
};

const small = (store: BackupStore, name: string): Promise<StoredFile> => storeFile(store, name, textPieces(name));

/** As if these chunks had been copied into a set. */
export async function smallFiles(store: BackupStore, set: string, objects: string[], missing = 0): Promise<void> {
  for (const object of objects) await small(store, object);
  const entries = objects.map((object) => ({ object }));
  const index = await storeLines(store, `sets/${set}/files/chunks.jsonl.gz`, entries);
  const piece: ChunkStepRecord = { index, chunks: objects.length, bytes: objects.length, missing };
  await writeJson(store, partFile(set, chunkStepPart(0)), piece);
}
