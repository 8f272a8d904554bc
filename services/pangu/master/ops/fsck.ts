/**
 * Checks files and chunks page by page, without changing anything. Each page compares one snapshot of the tables with the chunk servers, so changes
 * between pages may be missed. `verify` also reads the replicas, in smaller pages so that a call takes only seconds.
 */

import { type SQL, sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { ignoreCodes } from '../../../base/errors.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import { type Finding, type FsckChunk, type FsckFile, findChunkProblems, findFileProblems, type ReplicaReport } from '../../core/fsck.ts';
import { ROOT_ID } from '../../core/states.ts';
import type { FsckPage, FsckProblem } from '../../repair-contract.ts';
import { WRITERS_PATH } from '../../write-contract.ts';
import { MANAGED_BY_MASTERS, REPLICA_NODES } from '../chunks/chunks.ts';
import { isDamaged } from '../chunks/damaged-chunks.ts';
import type { MasterContext, Request } from '../context.ts';
import { findDivergent } from '../random/find-divergent.ts';
import { deadNodes } from '../replicas/dead-nodes.ts';
import { type InspectedChunk, type Inspection, inspectReplicas } from '../replicas/inspect-replicas.ts';
import { verifyReplica } from '../replicas/verify-replica.ts';
import { findInode } from '../tree/inodes.ts';

const VERIFY_BYTES_MAX = 256 * 1024 * 1024;
const VERIFY_AT_ONCE = 4;

/** Checks each file's size against its chunks (`tiles`). `whole`: all chunks are sealed and cover the file without gaps or overlaps. */
export async function fsckFiles(context: MasterContext, request: { path: string; after?: string; limit: number }): Promise<FsckPage> {
  const { after = '', limit } = request;
  const found = await rows<FsckFile & { id: string }>(
    context.db,
    sql`
      with page as (
        select i.* from pangu.inodes i
        where i.type = 'file' and i.deleted_at is null and i.id > ${after} and ${await belowPathCondition(context, request.path)} order by i.id limit ${limit + 1}
      )
      select i.id, i.state, i.kind, i.size, i.writer, tiles.bytes, tiles.whole,
        (extract(epoch from now() - i.modified_at) * 1000)::float8 as "idleMs"
      from page i cross join lateral (
        select coalesce(sum(length) filter (where state = 'sealed' or i.kind <> 'log'), 0)::bigint as bytes,
          coalesce(bool_and(state = 'sealed' and "offset" = before), true) as whole
        from (
          select length, state, "offset", coalesce(sum(length) over (order by "offset", length rows between unbounded preceding and 1 preceding), 0) as before
          from pangu.chunks where file = i.id
        ) chunk
      ) tiles
      order by i.id`,
  );
  const page = found.slice(0, limit);
  const writers = page.some(({ writer }) => writer !== null) ? await livingWriters(context) : undefined;
  return {
    ...EMPTY_PAGE,
    files: page.length,
    // The sizes as `ls` shows them. Chunk lengths would be wrong, because a random-access file's chunks are recorded with their capacity.
    bytes: page.reduce((sum, { size }) => sum + size, 0),
    problems: await withPaths(
      context,
      page.flatMap((file) => findFileProblems(file, writers).map((finding) => ({ file: file.id, finding }))),
    ),
    ...(found.length > limit ? { next: page.at(-1)!.id } : {}),
  };
}

type ChunkRow = FsckChunk & InspectedChunk & { file: string };

export async function fsckChunks(context: MasterContext, request: Request<'fsckChunks'>): Promise<FsckPage> {
  const { db, chunkServers } = context;
  const { path, after = '', limit, verify, silent = [] } = request;
  const rowsFound = await rows<ChunkRow>(
    db,
    sql`
      with page as (
        select c.id, case when ${MANAGED_BY_MASTERS} then 'sealed' else c.state end as state, c.length, i.replicas as wanted, i.id as file, i.kind = 'random' as random, i.chunk_bytes as "capacityBytes", c.stamp
        from pangu.chunks c join pangu.inodes i on i.id = c.file
        where i.deleted_at is null and c.id > ${after} and ${await belowPathCondition(context, path)} order by c.id limit ${limit + 1}
      )
      select page.*, ${verify ? sql`false` : isDamaged(sql`page.id`)} as damaged,
        (select coalesce(json_agg(r.node), '[]') from pangu.replicas r where r.chunk = page.id) as nodes
      from page order by page.id`,
  );
  let page = rowsFound.slice(0, limit);
  if (verify) page = page.slice(0, countChunksToVerify(page));
  const inspection = await inspectReplicas(context, page, silent);
  const verifiedBytes = verify ? await readReplicas(context, page, inspection.reports) : 0;
  if (verify) await compareReplicas(context, page, inspection.reports);
  await dropStaleProblems(context, page, inspection.reports);

  const dead = await deadNodes(db);
  const servers = chunkServers.list();
  const problems = page.flatMap((chunk) =>
    findChunkProblems({ ...chunk, reports: inspection.reports.get(chunk.id) }, servers, dead).map((finding) => ({
      file: chunk.file,
      chunk: chunk.id,
      finding,
    })),
  );
  return {
    files: 0,
    chunks: page.length,
    replicas: page.reduce((sum, { nodes }) => sum + nodes.length, 0),
    bytes: 0,
    verifiedBytes,
    problems: [...(await withPaths(context, problems)), ...unverifiedServers(inspection).map((problem) => ({ path, ...problem }))],
    ...(inspection.silent.size > 0 ? { silent: [...inspection.silent.keys()] } : {}),
    ...(page.length < rowsFound.length ? { next: page.at(-1)!.id } : {}),
  };
}

/** Reports one problem for each server that did not answer. */
const unverifiedServers = ({ silent }: Inspection): Finding[] =>
  [...silent].map(([node, reason]) => ({
    kind: 'unverified',
    detail: `${node} did not answer, so its replicas were not checked: ${reason}`,
    nodes: [node],
  }));

const EMPTY_PAGE: FsckPage = { files: 0, chunks: 0, replicas: 0, bytes: 0, verifiedBytes: 0, problems: [] };
/** Adds the paths of the files. Files that were removed meanwhile have no path, and their findings are left out. */
async function withPaths({ db }: MasterContext, found: { file: string; chunk?: string; finding: Finding }[]): Promise<FsckProblem[]> {
  if (found.length === 0) return [];
  const files = JSON.stringify([...new Set(found.map(({ file }) => file))]);
  const inTree = await rows<{ id: string; path: string }>(
    db,
    sql`
      with recursive up (file, id, parent) as (
        select i.id, i.id, i.parent from pangu.inodes i where i.id in (select jsonb_array_elements_text(${files}::jsonb))
        union all select up.file, above.id, above.parent from up join pangu.inodes above on above.id = up.parent
      )
      select i.id, coalesce(i.target, pangu.path_of(i.id)) as path
      from up join pangu.inodes i on i.id = up.file
      where up.parent is null and (up.id = ${ROOT_ID} or (i.target is not null and i.deleted_at is null))`,
  );
  const paths = new Map(inTree.map(({ id, path }) => [id, path]));
  return found.flatMap(({ file, chunk, finding }) => {
    const path = paths.get(file);
    return path === undefined ? [] : [{ path, ...finding, ...(chunk === undefined ? {} : { chunk }) }];
  });
}

/** SQL condition: file `i` is at or below the path. The root includes hidden files (not yet at their path), which have no parent. */
async function belowPathCondition({ db }: MasterContext, path: string): Promise<SQL> {
  const inode = await findInode(db, path);
  if (inode.id === ROOT_ID) return sql`true`;
  return sql`i.id in (
    with recursive below (id) as (
      select ${inode.id} union all select child.id from below join pangu.inodes child on child.parent = below.id
    ) select id from below)`;
}

async function livingWriters({ nuwa }: MasterContext): Promise<ReadonlySet<string> | undefined> {
  if (!nuwa) return undefined;
  const listed = await nuwa.list(WRITERS_PATH).catch(ignoreCodes('NoNode'));
  return new Set(listed?.children.map(({ path }) => path.slice(WRITERS_PATH.length + 1)));
}

/** How many chunks one call verifies: as many as fit in `VERIFY_BYTES_MAX` with all their replicas, and at least one. */
function countChunksToVerify(page: readonly FsckChunk[]): number {
  let bytes = 0;
  const over = page.findIndex(({ length, nodes }) => {
    bytes += length * nodes.length;
    return bytes > VERIFY_BYTES_MAX;
  });
  return over < 0 ? page.length : Math.max(1, over);
}

/** Verifies each readable replica, and adds any problem to its report. @returns the number of valid bytes */
async function readReplicas(
  context: MasterContext,
  page: readonly ChunkRow[],
  reports: ReadonlyMap<string, ReplicaReport[]>,
): Promise<number> {
  let bytes = 0;
  const toRead = page.flatMap((chunk) =>
    reports
      .get(chunk.id)!
      .filter(({ readable }) => readable)
      .map((report) => ({ chunk, report })),
  );
  await inParallel(toRead, VERIFY_AT_ONCE, async ({ chunk, report }) => {
    const { kind, reason: detail } = await verifyReplica(context, chunk.id, report.node, chunk.length);
    if (kind === 'good') bytes += chunk.length;
    else Object.assign(report, { problem: { kind: PROBLEMS[kind], detail }, readable: kind === 'bad' || kind === 'unknown' });
  });
  return bytes;
}

/** Compares the replicas of random-access files, which can each be intact and still differ. For other files, checksums suffice. */
async function compareReplicas(
  context: MasterContext,
  page: readonly ChunkRow[],
  reports: ReadonlyMap<string, ReplicaReport[]>,
): Promise<void> {
  await inParallel(
    page.filter(({ random, state }) => random && state === 'sealed'),
    VERIFY_AT_ONCE,
    async ({ id }) => {
      const divergent = await findDivergent(context, id);
      for (const report of reports.get(id)!) {
        const others = divergent.get(report.node)?.join(', ');
        if (others) report.problem ??= { kind: 'bad', detail: `the replica on ${report.node} has other bytes than that on ${others}` };
      }
    },
  );
}

const PROBLEMS = { missing: 'missing', bad: 'bad', out: 'bad', unknown: 'unverified' } as const;

/**
 * Drops false alarms: chunks may be removed, moved or shortened after the page was read. A replica's row is deleted before its file, so a problem is
 * real only if the row is unchanged after the server was asked. Such a chunk gets its current nodes, since a bad replica may be gone and not yet replaced.
 */
async function dropStaleProblems(
  { db }: MasterContext,
  page: readonly ChunkRow[],
  reports: ReadonlyMap<string, ReplicaReport[]>,
): Promise<void> {
  const suspects = page.filter(({ id }) => reports.get(id)!.some(({ problem }) => problem));
  if (suspects.length === 0) return;
  const ids = JSON.stringify(suspects.map(({ id }) => id));
  const currentRows = await rows<{ id: string; length: number; nodes: string[] }>(
    db,
    sql`select c.id, c.length, ${REPLICA_NODES} as nodes from pangu.chunks c where c.id in (select jsonb_array_elements_text(${ids}::jsonb))`,
  );
  const rowsNow = new Map(currentRows.map((row) => [row.id, row]));
  for (const chunk of suspects) {
    const { id, length, random } = chunk;
    const row = rowsNow.get(id);
    if (row) chunk.nodes = row.nodes;
    for (const report of reports.get(id)!) {
      const isCurrent = row?.nodes.includes(report.node) && (random || row.length >= length);
      if (!isCurrent) Object.assign(report, { problem: undefined, readable: true });
    }
  }
}
