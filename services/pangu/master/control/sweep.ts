/**
 * The sweep compares the chunk files on the disks with the tables, server by server. A replica that is sealed, or belongs to a log with records, is
 * lost if it has no file; its server is asked once more before its row is dropped.
 *
 * Rows are written before chunk files are created, and deleted after them (tables.ts, invariant 7). So a file without a row in `replicas`, `copies`
 * or `garbage` is unknown: a delayed request created it, or the tables do not belong to the disk. Such files are not deleted:
 * - If the disk does not belong to this database, its files are not checked at all (mark-storage.ts).
 * - If many files are unknown, all are left alone and an alert fires; `feitian fs adopt` restores them.
 * - If the file's chunk is in the tables, the file becomes a spare: it is kept until another replica is verified (background/spares.ts).
 * - Otherwise, after a grace period, the file is moved to the quarantine of its disk for some days. The repair settings have both durations.
 */
import { sql } from 'drizzle-orm';
import { inTransaction, rows } from '../../../base/database.ts';
import { messageOf } from '../../../base/errors.ts';
import { faultPoint } from '../../../base/fault-points.ts';
import { DELETE_MAX } from '../../chunk-contract.ts';
import { hasTooManyUnknownChunks } from '../../core/unknown-chunks.ts';
import { MANAGED_BY_MASTERS } from '../chunks/chunks.ts';
import { noteInLedger } from '../chunks/ledger.ts';
import { dropLostReplica } from '../ops/report-replicas.ts';
import type { ControlContext } from './context.ts';
import { assertControl } from './fence.ts';
import type { StorageMismatches } from './mark-storage.ts';
import { repairMetrics } from './repair-metrics.ts';

const PAGE = 2_000;
const LIST_TIMEOUT_MS = 60_000;
/** Long enough to rename one call's batch of files on a busy disk. */
const QUARANTINE_TIMEOUT_MS = 60_000;
const CHUNK_ID = /^[0-9a-z-]{1,64}$/;

/** When a chunk file without a row was first seen, by `<node>/<chunk>`, in monotonic ms. The grace period counts from then. */
export type UnknownFileTimes = Map<string, number>;

/** Sweeps all servers except `mismatches`, whose storage does not belong to this database. `control.ending` is the signal to stop. */
export async function sweepDisks(
  control: ControlContext,
  suspects: UnknownFileTimes,
  mismatches: StorageMismatches,
): Promise<{ orphans: number; lost: number }> {
  const total = { orphans: 0, lost: 0 };
  const seen = new Set<string>();
  for (const { id: node } of control.chunkServers.list()) {
    if (mismatches.all || mismatches.nodes.has(node)) continue;
    try {
      const { unknown, files, lost } = await compare(control, node, suspects, seen);
      total.lost += lost;
      total.orphans += await handleUnknown(control, node, { unknown, files, suspects });
    } catch (error) {
      control.ending.throwIfAborted();
      control.log.warn({ node, error: messageOf(error) }, 'sweep.failed');
    }
  }
  for (const suspect of suspects.keys()) if (!seen.has(suspect)) suspects.delete(suspect);
  return total;
}

/** Compares one server. `unknown`: chunk files without a row, both now and at the previous sweep; `files`: the number of all its chunk files. */
async function compare(
  control: ControlContext,
  node: string,
  suspects: UnknownFileTimes,
  seen: Set<string>,
): Promise<{ unknown: string[]; files: number; lost: number }> {
  const { chunkServers, chunkServerAt, ending } = control;
  const unknown: string[] = [];
  let count = 0;
  let lost = 0;
  for (let after = '', more = true; more; ) {
    ending.throwIfAborted();
    const server = chunkServers.get(node);
    if (!server) break;
    const page = await chunkServerAt(server.address).list({ node, after, limit: PAGE }, { timeoutMs: LIST_TIMEOUT_MS });
    more = page.more && page.chunks.length > 0;
    const files = page.chunks.filter((name) => CHUNK_ID.test(name));
    const until = more ? page.chunks.at(-1)! : undefined;
    const { named, sealed } = await readRows(control, node, { files, after, until });
    count += files.length;
    for (const chunk of files) {
      if (named.has(chunk)) continue;
      const suspect = `${node}/${chunk}`;
      seen.add(suspect);
      // A file that is being deleted can lose its row just after it was listed, so count a file only the second time.
      if (suspects.has(suspect)) unknown.push(chunk);
      else suspects.set(suspect, performance.now());
    }
    const onDisk = new Set(page.chunks);
    for (const chunk of sealed) if (!onDisk.has(chunk) && (await dropLostReplica(control, chunk, node))) lost++;
    after = until ?? '';
  }
  return { unknown, files: count, lost };
}

/** @returns the number of files that were moved to quarantine or became spares */
async function handleUnknown(
  control: ControlContext,
  node: string,
  { unknown, files, suspects }: { unknown: readonly string[]; files: number; suspects: UnknownFileTimes },
): Promise<number> {
  const tooMany = hasTooManyUnknownChunks(unknown.length, files);
  repairMetrics.unknownChunks.set({ node }, tooMany ? unknown.length : 0);
  if (tooMany) {
    control.log.error({ node, unknown: unknown.length, files }, 'sweep.unknown-chunks-left-alone');
    return 0;
  }
  const { orphanGraceMs, quarantineMs: keepMs } = await control.repairSettings();
  const nowMs = performance.now();
  const old = unknown.filter((chunk) => nowMs - suspects.get(`${node}/${chunk}`)! >= orphanGraceMs);
  for (let at = 0; at === 0 || at < old.length; at += DELETE_MAX) {
    control.ending.throwIfAborted();
    const server = control.chunkServers.get(node);
    if (!server) break;
    const chunks = await inTransaction(control.db, (tx) => noteUnknown(tx, control.holder, node, old.slice(at, at + DELETE_MAX)));
    if (chunks.length > 0) faultPoint('sweep.noted');
    // Call this even without chunks, because it also deletes the files whose quarantine is over.
    await control.chunkServerAt(server.address).quarantine({ node, chunks, keepMs }, { timeoutMs: QUARANTINE_TIMEOUT_MS });
  }
  return old.length;
}

/** Returns which of the `files` have a row (`named`), and the replicas in the same range of ids whose rows say that a file exists (`sealed`). */
async function readRows(
  { db }: ControlContext,
  node: string,
  { files, after, until }: { files: readonly string[]; after: string; until: string | undefined },
): Promise<{ named: Set<string>; sealed: string[] }> {
  const named = await rows<{ chunk: string }>(
    db,
    sql`
      with file as (select jsonb_array_elements_text(${JSON.stringify(files)}::jsonb) as chunk)
      select chunk from file where exists (select from pangu.replicas r where r.node = ${node} and r.chunk = file.chunk)
        or exists (select from pangu.copies x where x.node = ${node} and x.chunk = file.chunk)
        or exists (select from pangu.garbage g where g.node = ${node} and g.chunk = file.chunk)`,
  );
  const sealed = await rows<{ chunk: string }>(
    db,
    sql`
      select r.chunk from pangu.replicas r join pangu.chunks c on c.id = r.chunk join pangu.inodes i on i.id = c.file
      where r.node = ${node} and r.chunk > ${after} and (${until ?? null}::text is null or r.chunk <= ${until ?? null}::text)
        and (${MANAGED_BY_MASTERS} or c.primary_node is not null) and c.length > 0`,
  );
  return { named: new Set(named.map(({ chunk }) => chunk)), sealed: sealed.map(({ chunk }) => chunk) };
}

/**
 * Makes spares of the unknown files whose chunk is in the tables. @returns the files to quarantine: their chunk has no row, or belongs to a removed
 * file, or to a random-access file (where it is unknown which replica is newer)
 */
async function noteUnknown(
  tx: Parameters<typeof noteInLedger>[0],
  holder: string,
  node: string,
  chunks: readonly string[],
): Promise<string[]> {
  if (chunks.length === 0) return [];
  await assertControl(tx, holder);
  const found = await rows<{ chunk: string; known: boolean }>(
    tx,
    sql`
      with file as (select jsonb_array_elements_text(${JSON.stringify(chunks)}::jsonb) as chunk)
      select chunk, exists (
        select from pangu.chunks c join pangu.inodes i on i.id = c.file where c.id = file.chunk and i.deleted_at is null and i.kind <> 'random'
      ) as known from file
      where not exists (select from pangu.replicas r where r.node = ${node} and r.chunk = file.chunk)
        and not exists (select from pangu.copies x where x.node = ${node} and x.chunk = file.chunk)
        and not exists (select from pangu.garbage g where g.node = ${node} and g.chunk = file.chunk)`,
  );
  const spares = found.filter(({ known }) => known).map(({ chunk }) => chunk);
  await tx.execute(sql`
    insert into pangu.garbage (chunk, node, spare)
    select jsonb_array_elements_text(${JSON.stringify(spares)}::jsonb), ${node}, true on conflict do nothing`);
  const cause = (known: boolean): string => (known ? 'the database does not list this replica' : 'the database does not know its chunk');
  await noteInLedger(
    tx,
    found.map(({ chunk, known }) => ({ kind: 'fileOrphaned', chunk, node, cause: cause(known) })),
  );
  return found.filter(({ known }) => !known).map(({ chunk }) => chunk);
}
