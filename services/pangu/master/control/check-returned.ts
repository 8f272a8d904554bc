import { type SQL, sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { messageOf, unless } from '../../../base/errors.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import { reportBadReplica } from '../ops/report-bad-replica.ts';
import { dropLost } from '../ops/report-replicas.ts';
import { type InspectedChunk, inspectReplicas } from '../replicas/inspect-replicas.ts';
import type { ControlContext } from './context.ts';
import type { Misfits } from './mark-storage.ts';

/**
 * Checks the replicas of a chunk server that has registered again. Its disk may be empty or put back to a snapshot, and chunks of `random` files may
 * have got a new version meanwhile. Readers refuse such replicas by themselves, but they would count as redundancy until somebody reads them.
 */
const PAGE = 2_000;
const AT_ONCE = 4;

/** The registration of each server whose replicas of `random` files were checked. */
export type Checked = Map<string, number | undefined>;

/** `older`: nodes with a disk that was restored from an older copy. Only their sealed chunks can be too short, and checking them all takes long. */
export async function checkReturned(control: ControlContext, checked: Checked, misfits: Misfits, older: Set<string>): Promise<void> {
  for (const { id: node, registration } of control.chunkServers.list()) {
    if (misfits.all || misfits.nodes.has(node)) continue;
    try {
      if (!checked.has(node) || checked.get(node) !== registration) await checkServer(control, node, sql`i.kind = 'random'`);
      checked.set(node, registration);
      if (!older.has(node)) continue;
      await checkServer(control, node, sql`c.state = 'sealed'`);
      older.delete(node);
    } catch (error) {
      control.ending.throwIfAborted();
      control.log.warn({ node, error: messageOf(error) }, 'server.not-checked');
    }
  }
}

async function checkServer(control: ControlContext, node: string, which: SQL): Promise<void> {
  for (let after = '', more = true; more; ) {
    control.ending.throwIfAborted();
    const page = await rows<InspectedChunk>(
      control.db,
      sql`
        select c.id, c.length, c.version, c.stamp, i.kind = 'random' as random, i.chunk_bytes as "capacityBytes", json_build_array(r.node) as nodes
        from pangu.replicas r join pangu.chunks c on c.id = r.chunk join pangu.inodes i on i.id = c.file
        where r.node = ${node} and r.chunk > ${after} and i.deleted_at is null and c.length > 0 and ${which}
        order by r.chunk limit ${PAGE}`,
    );
    const { reports, silent } = await inspectReplicas(control, page);
    if (silent.size > 0) throw new Error(silent.get(node));
    await inParallel(
      [...reports].flatMap(([chunk, [report]]) => (report?.problem ? { chunk, ...report.problem } : [])),
      AT_ONCE,
      () => !control.ending.aborted,
      async ({ chunk, kind, detail }) => {
        const handling = kind === 'missing' ? dropLost(control, chunk, node) : reportBadReplica(control, { chunk, node, reason: detail });
        await handling.catch(unless('ENOENT'));
      },
    );
    more = page.length === PAGE;
    after = page.at(-1)?.id ?? '';
  }
}
