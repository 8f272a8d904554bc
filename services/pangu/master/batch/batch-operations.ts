/**
 * Request batching. For small files, most of a master's work is the SQL statement: the round trip to Postgres, its plan and its commit. So concurrent
 * requests are combined into one statement and committed with one sync. Each request is decided separately, on the state of the database at one point
 * in time between its call and its reply. Unusual cases (another request was faster, a quota is full, a lock is taken) are left to the unbatched
 * operation, which handles all cases and reports errors.
 */
import { sql } from 'drizzle-orm';
import type { z } from 'zod';
import { acceptedSettings, type Database, isDatabaseUnavailable, type OpenDatabase, openDatabase } from '../../../base/database.ts';
import { Gather } from '../../../base/gather.ts';
import type { ParsedPath } from '../../core/path.ts';
import type { masterService } from '../../master-contract.ts';
import { type PlacedChunk, placeChunk } from '../chunks/chunks.ts';
import type { MasterContext } from '../context.ts';
import { type Created, createdOf, insertFiles, newFile } from '../files/new-file.ts';
import { CHUNKS, type WithChunks } from '../ops/open.ts';
import { chunkBytesBelow, type Found, type Inode, walk, walkToEnds } from '../tree/inodes.ts';
import { type CloseRequest, closeInBatch } from './batch-close.ts';

export interface BatchedOperations {
  readonly stat: Gather<Names, Found<Inode>>;
  readonly open: Gather<Names, Found<Inode & WithChunks>>;
  /** An undefined result means that the caller must run the unbatched operation. */
  readonly create: Gather<CreateRequest, Created | undefined>;
  readonly close: Gather<CloseRequest, Inode | undefined>;
}

type Names = readonly string[];

/** Concurrent statements. While they run, the next batch is collected. Two use both processors of a small host. */
const AT_ONCE = 2;
/** Larger batches save nothing, and delay their first request. */
const BATCH_MAX = 64;
const NOTHING = sql``;

export function batchOperations(context: MasterContext, db: Database): BatchedOperations {
  const gather = <Item, Result>(
    work: (items: Item[]) => Promise<Result[]>,
    alone: (item: Item) => Promise<Result>,
  ): Gather<Item, Result> => {
    const retryAlone = (item: Item, error: unknown): Promise<Result> =>
      isDatabaseUnavailable(error) ? Promise.reject(error) : alone(item);
    return new Gather({ work, onItemFailed: retryAlone, concurrency: AT_ONCE, batchSizeMax: BATCH_MAX });
  };
  const stat = (paths: Names[]) => walkToEnds<object>(db, paths, NOTHING);
  const open = (paths: Names[]) => walkToEnds<WithChunks>(db, paths, CHUNKS);
  const notDone = async () => undefined;
  return {
    stat: gather(stat, async (names) => (await stat([names]))[0]!),
    open: gather(open, async (names) => (await open([names]))[0]!),
    create: gather((requests) => createInBatch(context, db, requests), notDone),
    close: gather((requests) => closeInBatch(db, requests), notDone),
  };
}

/**
 * Connections for the batched statements, which only look up rows by key. They are planned once per connection, whatever the current size of the
 * tables. They wait only briefly for locks of other transactions.
 */
export async function openQuickDatabase(url: string): Promise<OpenDatabase> {
  return openDatabase(url, { connectionsMax: 4 * AT_ONCE, settings: await acceptedSettings(url, QUICK_SETTINGS) });
}

/** These settings only save time; everything works without them. */
const QUICK_SETTINGS = {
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
async function createInBatch(context: MasterContext, db: Database, requests: CreateRequest[]): Promise<(Created | undefined)[]> {
  const walked = await walk(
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
    const chunkBytes = request.chunkBytes ?? chunkBytesBelow(inodes);
    const placed = tryPlaceChunk(context, { ...request, chunkBytes });
    if (!placed) return undefined;
    return newFile(request, { parent: parent.id, name: names.at(-1)!, chunkBytes, owner }, placed);
  });
  const wanted = planned.filter((each) => each !== undefined);
  if (wanted.length === 0) return planned.map(() => undefined);
  const made = await insertFiles(db, wanted, sql`on conflict do nothing`);
  return planned.map((each) => (each && made.has(each.id) ? createdOf(context, each) : undefined));
}

/** Places a chunk, or returns undefined; the unbatched operation then reports why placement failed. */
function tryPlaceChunk(context: MasterContext, request: Parameters<typeof placeChunk>[1]): PlacedChunk | undefined {
  try {
    return placeChunk(context, request);
  } catch {
    return undefined;
  }
}
