import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import type { ChunkHeader } from '../../header-contract.ts';
import type { MasterContext, Request } from '../context.ts';
import { adoptedIds } from '../restore/adopted-ids.ts';

const TIMEOUT_MS = 60_000;
const CHUNK_ID = /^[0-9a-z-]{1,64}$/;

interface Page {
  chunks: ChunkHeader[];
  unreadable: { chunk: string; reason: string }[];
  next?: string;
}

/**
 * Lists a node's chunk files that have no row in Postgres. Rows are written before chunk files are created, and deleted after them. So this reads the
 * file names, then the tables, then the files' headers: a chunk that is created or removed meanwhile does not count as unknown.
 */
export async function unknownChunks(context: MasterContext, { node, after, limit }: Request<'unknownChunks'>): Promise<Page> {
  const server = context.chunkServers.get(node);
  if (!server) throw new PanguError('EIO', `the chunk server of ${node} is down`);
  const chunkServer = context.chunkServerAt(server.address);
  const listed = await chunkServer.list({ node, after, limit, quarantined: true }, { timeoutMs: TIMEOUT_MS });
  const unknown = await withoutRow(
    context,
    listed.chunks.filter((chunk) => CHUNK_ID.test(chunk)),
  );
  const { headers, unreadable } =
    unknown.length > 0 ? await chunkServer.headers({ node, chunks: unknown }, { timeoutMs: TIMEOUT_MS }) : { headers: [], unreadable: [] };
  const leftovers = await leftoversAmong(context, headers);
  const next = listed.more ? listed.chunks.findLast((chunk) => CHUNK_ID.test(chunk)) : undefined;
  return { chunks: headers.filter(({ chunk }) => !leftovers.has(chunk)), unreadable, ...(next === undefined ? {} : { next }) };
}

/** Chunks in `garbage` were removed by this database, so they are not unknown. */
async function withoutRow({ db }: MasterContext, chunks: readonly string[]): Promise<string[]> {
  const found = await rows<{ chunk: string }>(
    db,
    sql`
      with file as (select jsonb_array_elements_text(${JSON.stringify(chunks)}::jsonb) as chunk)
      select chunk from file where not exists (select from pangu.chunks c where c.id = file.chunk)
        and not exists (select from pangu.copies x where x.chunk = file.chunk) and not exists (select from pangu.garbage g where g.chunk = file.chunk)
      order by chunk`,
  );
  return found.map(({ chunk }) => chunk);
}

/**
 * Chunks that are not needed, because another chunk of the same file has replaced them, or the file was removed. A header's `origin` is the chunk's
 * file and offset, and `adoptedIds` are the ids that this file can have after `feitian fs adopt` recovered it.
 */
async function leftoversAmong({ db }: MasterContext, headers: readonly ChunkHeader[]): Promise<ReadonlySet<string>> {
  const candidates = headers.flatMap(({ chunk, origin }) =>
    origin ? adoptedIds(origin.file).map((file) => ({ chunk, file, offset: origin.offset })) : [],
  );
  if (candidates.length === 0) return new Set();
  const found = await rows<{ chunk: string }>(
    db,
    sql`
      select requested.chunk from jsonb_to_recordset(${JSON.stringify(candidates)}::jsonb) as requested (chunk text, file text, "offset" bigint)
      join pangu.inodes i on i.id = requested.file
      where i.deleted_at is not null or i.state = 'open' or exists (
        select from pangu.chunks c where c.file = i.id and c."offset" <= requested."offset" and c."offset" + c.length > requested."offset"
          and exists (select from pangu.replicas r where r.chunk = c.id)
      )`,
  );
  return new Set(found.map(({ chunk }) => chunk));
}
