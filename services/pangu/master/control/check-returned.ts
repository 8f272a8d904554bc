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

/** `servers`: the registrations of all servers, if the check found problems. A repair may need one that was away, so it is repeated when they change. */
interface Check {
  registration: number | undefined;
  servers?: string;
}

export class ReturnedServers {
  readonly #checks = new Map<string, Check>();
  readonly #older = new Set<string>();

  /** The node has a disk that was restored from an older copy. Only then are its sealed chunks checked too, which takes long. */
  foundOlder(node: string): void {
    this.#older.add(node);
    this.#checks.delete(node);
  }

  async check(control: ControlContext, misfits: Misfits): Promise<void> {
    const up = control.chunkServers.list();
    const servers = up.map(({ registration }) => registration).join();
    for (const { id: node, registration } of up) {
      const last = this.#checks.get(node);
      const isChecked = last !== undefined && last.registration === registration && (last.servers ?? servers) === servers;
      if (isChecked || misfits.all || misfits.nodes.has(node)) continue;
      const [check, isOlder]: [Check, boolean] = [{ registration }, this.#older.has(node)];
      this.#checks.set(node, check);
      try {
        if (await checkServer(control, node, isOlder ? sql`(i.kind = 'random' or c.state = 'sealed')` : sql`i.kind = 'random'`))
          check.servers = servers;
        else if (isOlder) this.#older.delete(node);
      } catch (error) {
        this.#checks.delete(node);
        control.ending.throwIfAborted();
        control.log.warn({ node, error: messageOf(error) }, 'server.not-checked');
      }
    }
  }
}

/** @returns whether a replica had a problem */
async function checkServer(control: ControlContext, node: string, which: SQL): Promise<boolean> {
  let hasProblems = false;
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
        hasProblems = true;
        const handling = kind === 'missing' ? dropLost(control, chunk, node) : reportBadReplica(control, { chunk, node, reason: detail });
        await handling.catch(unless('ENOENT'));
      },
    );
    more = page.length === PAGE;
    after = page.at(-1)?.id ?? '';
  }
  return hasProblems;
}
