/**
 * Pangu deletes chunks that its database doesn't know, so a wrong or outdated database would destroy data. To detect that, Nuwa and all disks (the
 * "parts") store a copy of the database's storage mark (core/storage-mark.ts). This file increases the mark's generation and sends the mark to the
 * parts. If a part's old mark belongs to another cluster or point in time, an alert fires, and no chunks are deleted on the affected nodes, not even
 * as leftovers. Such a mark is overwritten only if an operator has declared that the part belongs here, which makes the part `claimed`.
 */
import { sql } from 'drizzle-orm';
import { inTransaction, rows } from '../../../base/database.ts';
import { ignoreCodes, messageOf } from '../../../base/errors.ts';
import type { DiskMark } from '../../chunk-contract.ts';
import { type MarkStatus, markStatusOf, type StorageMark, storageMarkSchema } from '../../core/storage-mark.ts';
import { type ConfirmedPart, confirmedParts, confirmPart, diskPart, raiseGeneration } from '../chunks/storage-parts.ts';
import type { ControlContext } from './context.ts';
import { assertControl } from './fence.ts';
import { repairMetrics } from './repair-metrics.ts';

export const NUWA_MARK_PATH = '/pangu/storage';
const MARK_TIMEOUT_MS = 10_000;
/** A disk without a mark is accepted as part of this cluster if the database knows at least this share of a sample of its chunks. */
const KNOWN_SHARE_MIN = 0.5;

/** Parts whose mark does not match the database. `nodes`: nodes with such a disk; `all`: Nuwa's mark does not match, which affects all nodes. */
export interface StorageMismatches {
  all: boolean;
  nodes: ReadonlySet<string>;
}

export async function markStorage(control: ControlContext): Promise<StorageMismatches> {
  const { db, chunkServers, holder, log } = control;
  const mark = await inTransaction(db, async (tx) => {
    await assertControl(tx, holder);
    return raiseGeneration(tx);
  });
  const confirmed = await confirmedParts(db);
  const nuwa = await markNuwa(control, mark, confirmed.get('nuwa'));
  const nodes = new Set<string>();
  await Promise.all(
    chunkServers.list().map(async ({ id: node }) => {
      try {
        const mismatches = await markServer(control, node, mark, confirmed);
        for (const { disk, standing: status } of mismatches)
          log.error({ node, disk, standing: status, database: mark }, 'storage.disk-does-not-fit');
        if (mismatches.length > 0) nodes.add(node);
      } catch (error) {
        log.warn({ node, error: messageOf(error) }, 'storage.not-marked');
      }
    }),
  );
  if (nuwa !== 'fits') log.error({ standing: nuwa, database: mark }, 'storage.nuwa-does-not-fit');
  repairMetrics.storageMisfits.set({ part: 'nuwa' }, nuwa === 'fits' ? 0 : 1);
  repairMetrics.storageMisfits.set({ part: 'disks' }, nodes.size);
  return { all: nuwa !== 'fits', nodes };
}

async function markNuwa({ db, nuwa }: ControlContext, mark: StorageMark, confirmed: ConfirmedPart | undefined): Promise<MarkStatus> {
  if (!nuwa) return 'fits';
  const found = await nuwa.get(NUWA_MARK_PATH).catch(ignoreCodes('NoNode'));
  const before = found && storageMarkSchema.safeParse(JSON.parse(Buffer.from(found.value).toString())).data;
  const status = confirmed?.claimed ? 'new' : markStatusOf(before, mark, confirmed?.generation);
  if (status !== 'fits' && status !== 'new') return status;
  const value = Buffer.from(JSON.stringify(mark));
  if (found) await nuwa.set(NUWA_MARK_PATH, value);
  else await nuwa.create(NUWA_MARK_PATH, value, { parents: true });
  await confirmPart(db, { name: 'nuwa', generation: mark.generation });
  return 'fits';
}

interface DiskMismatch {
  disk: string;
  standing: MarkStatus | 'unknown';
}

async function markServer(
  control: ControlContext,
  node: string,
  mark: StorageMark,
  confirmed: ReadonlyMap<string, ConfirmedPart>,
): Promise<DiskMismatch[]> {
  const { db, chunkServers, chunkServerAt } = control;
  const server = chunkServers.get(node);
  if (!server) return [];
  const call = async (claim: string[]): Promise<DiskMark[]> =>
    (await chunkServerAt(server.address).mark({ node, mark, claim }, { timeoutMs: MARK_TIMEOUT_MS })).disks;

  const isClaimed = ({ name, claimed }: ConfirmedPart): boolean => claimed && name.startsWith(diskPart(''));
  const found = await call([...confirmed.values()].filter(isClaimed).map(({ name }) => name.slice(diskPart('').length)));
  const disksToClaim: string[] = [];
  for (const { disk, marked, sample } of found)
    if (!marked && sample.length > 0 && (await areKnown(control, node, sample))) disksToClaim.push(disk);
  if (disksToClaim.length > 0) await call(disksToClaim);

  const mismatches: DiskMismatch[] = [];
  for (const { disk, marked, before } of found) {
    const name = diskPart(disk);
    // A disk that was restored from an older copy is accepted: its missing and stale replicas are never read, and are repaired (check-returned.ts).
    if (marked || disksToClaim.includes(disk)) await confirmPart(db, { name, node, generation: mark.generation });
    else mismatches.push({ disk, standing: before ? markStatusOf(before, mark, confirmed.get(name)?.generation) : 'unknown' });
  }
  return mismatches;
}

async function areKnown({ db }: ControlContext, node: string, chunks: readonly string[]): Promise<boolean> {
  const [found] = await rows<{ known: number }>(
    db,
    sql`
      select count(*)::int as known from jsonb_array_elements_text(${JSON.stringify(chunks)}::jsonb) as file (chunk)
      where exists (select from pangu.replicas r where r.node = ${node} and r.chunk = file.chunk)
        or exists (select from pangu.garbage g where g.node = ${node} and g.chunk = file.chunk)`,
  );
  return found!.known >= chunks.length * KNOWN_SHARE_MIN;
}
