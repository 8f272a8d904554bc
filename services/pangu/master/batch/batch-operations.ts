/**
 * Request batching. For small files, most of a master's work is the SQL statement: the round trip to Postgres, its plan and its commit. So concurrent
 * requests are combined into one statement and committed with one sync. Each request is decided separately, on the state of the database at one point
 * in time between its call and its reply. Unusual cases (another request was faster, a quota is full, a lock is taken) are left to the unbatched
 * operation, which handles all cases and reports errors.
 */

import { sql } from 'drizzle-orm';
import type { z } from 'zod';
import { Batcher } from '../../../base/batcher.ts';
import { acceptedSettings, type Database, isDatabaseUnavailable, type OpenDatabase, openDatabase } from '../../../base/database.ts';
import { tryOr } from '../../../base/errors.ts';
import type { ParsedPath } from '../../core/path.ts';
import type { masterService } from '../../master-contract.ts';
import { type PlacedChunk, placeChunk } from '../chunks/chunks.ts';
import type { MasterContext } from '../context.ts';
import { type CreateReply, insertFiles, newFile, toCreateReply } from '../files/new-file.ts';
import { CHUNKS_COLUMN, type WithChunks } from '../ops/open.ts';
import { type Inode, inheritedChunkBytes, type LastInode, resolveLastInodes, walkPaths } from '../tree/inodes.ts';
import { type CloseRequest, closeInBatch } from './batch-close.ts';

export interface BatchedOperations {
  readonly stat: Batcher<Names, LastInode<Inode>>;
  readonly open: Batcher<Names, LastInode<Inode & WithChunks>>;
  /** An undefined result means that the caller must run the unbatched operation. */
  readonly create: Batcher<CreateRequest, CreateReply | undefined>;
  readonly close: Batcher<CloseRequest, Inode | undefined>;
}

type Names = readonly string[];

/** Statements in flight; while they run, the next batch is collected. Two keep both processors of a small host busy. */
const AT_ONCE = 2;
/** Larger batches save nothing, and delay their first request. */
const BATCH_MAX = 64;
const NO_EXTRA_COLUMNS = sql``;

export function batchOperations(context: MasterContext, db: Database): BatchedOperations {
  const createBatcher = <Item, Result>(
    work: (items: Item[]) => Promise<Result[]>,
    alone: (item: Item) => Promise<Result>,
  ): Batcher<Item, Result> => {
    const retryAlone = (item: Item, error: unknown): Promise<Result> =>
      isDatabaseUnavailable(error) ? Promise.reject(error) : alone(item);
    return new Batcher({ work, onItemFailed: retryAlone, concurrency: AT_ONCE, batchSizeMax: BATCH_MAX });
  };
  const stat = (paths: Names[]) => resolveLastInodes<object>(db, paths, NO_EXTRA_COLUMNS);
  const open = (paths: Names[]) => resolveLastInodes<WithChunks>(db, paths, CHUNKS_COLUMN);
  const notDone = async () => undefined;
  return {
    stat: createBatcher(stat, async (names) => (await stat([names]))[0]!),
    open: createBatcher(open, async (names) => (await open([names]))[0]!),
    create: createBatcher((requests) => createInBatch(context, db, requests), notDone),
    close: createBatcher((requests) => closeInBatch(db, requests), notDone),
  };
}

/**
 * Connections for the batched statements, which only look up rows by key. They are planned once per connection, whatever the current size of the
 * tables. They wait only briefly for locks of other transactions.
 */
export async function openBatchDatabase(url: string): Promise<OpenDatabase> {
  return openDatabase(url, { connectionsMax: 4 * AT_ONCE, settings: await acceptedSettings(url, BATCH_SETTINGS) });
}

/** These settings only save time; everything works without them. */
const BATCH_SETTINGS = {
  plan_cache_mode: 'force_generic_plan',
  enable_seqscan: 'off',
  enable_hashjoin: 'off',
  enable_mergejoin: 'off',
  jit: 'off',
  lock_timeout: '100ms',
};

interface CreateRequest {
  readonly request: z.output<(typeof masterService.methods.create)['request']>;
  readonly parsed: ParsedPath;
  readonly owner: string;
}

/**
 * Creates files whose directory exists and whose name is free (or, in mode `w`, belongs to a file). One statement checks all of them, and one
 * creates them with their first chunks. Returns undefined for files that were not created.
 */
async function createInBatch(context: MasterContext, db: Database, requests: CreateRequest[]): Promise<(CreateReply | undefined)[]> {
  const walked = await walkPaths(
    db,
    requests.map(({ parsed }) => parsed.names),
  );
  const planned = requests.map(({ request, parsed, owner }, i) => {
    const { names } = parsed;
    const inodes = walked[i]!;
    const parent = names.length > 0 ? inodes[names.length - 1] : undefined;
    const existing = inodes[names.length];
    if (parent?.type !== 'directory' || existing?.id === request.file) return undefined;
    if (existing && (request.mode === 'wx' || existing.type !== 'file')) return undefined;
    const chunkBytes = request.chunkBytes ?? inheritedChunkBytes(inodes);
    const placed = tryPlaceChunk(context, { ...request, chunkBytes });
    if (!placed) return undefined;
    return newFile(request, { parent: parent.id, name: names.at(-1)!, chunkBytes, owner }, placed);
  });
  const wanted = planned.filter((each) => each !== undefined);
  if (wanted.length === 0) return planned.map(() => undefined);
  const made = await insertFiles(db, wanted, sql`on conflict do nothing`);
  return planned.map((each) => (each && made.has(each.id) ? toCreateReply(context, each) : undefined));
}

/** Places a chunk, or returns undefined; the unbatched operation then reports why placement failed. */
function tryPlaceChunk(context: MasterContext, request: Parameters<typeof placeChunk>[1]): PlacedChunk | undefined {
  return tryOr(() => placeChunk(context, request), undefined);
}
