/**
 * Checks the replicas of a chunk server that has registered again. Its disk may be empty or rolled back to a snapshot, and chunks of random-access
 * files may have changed meanwhile. Readers reject such replicas, but until one tries, they would count as good copies.
 */
import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { ignoreCodes, messageOf } from '../../../base/errors.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import { pause } from '../../../base/pause.ts';
import { reportBadReplica } from '../ops/report-bad-replica.ts';
import { dropLostReplica } from '../ops/report-replicas.ts';
import { type InspectedChunk, inspectReplicas } from '../replicas/inspect-replicas.ts';
import type { ControlContext } from './context.ts';
import type { StorageMismatches } from './mark-storage.ts';

const PAGE_CHUNKS = 2_000;
/** Pause between pages, because checking a page of chunks costs the chunk server up to 0.6 s of CPU time. */
const PAGE_PAUSE_MS = 1_000;
const PARALLEL_MAX = 4;

/**
 * The last check of a chunk server, with the server's registration in Nuwa at that time. A repair may need another server that was down. So a check
 * that finds problems also stores the registrations of all `servers`, and is repeated whenever a server joins or leaves.
 */
interface Check {
  registrationOrder: number | undefined;
  servers?: string;
}

/**
 * Which chunks a checker covers. There can be millions of sealed chunks, so they are checked separately from those of random-access files. `sealed`
 * includes the open chunks of logs, because an idle log has no writer that would notice a stale replica.
 */
type ChunkKind = 'random' | 'sealed';

/** Checks each server once per registration. Skips servers whose storage mark does not match the database (`mismatches`, which may cover all). */
export class ReturnedServerChecker {
  readonly #chunks: ChunkKind;
  readonly #checks = new Map<string, Check>();

  constructor(chunks: ChunkKind) {
    this.#chunks = chunks;
  }

  async check(control: ControlContext, mismatches: StorageMismatches): Promise<void> {
    const up = control.chunkServers.list();
    const servers = up.map(({ registrationOrder }) => registrationOrder).join();
    for (const { id: node, registrationOrder } of up) {
      const last = this.#checks.get(node);
      const isChecked = last !== undefined && last.registrationOrder === registrationOrder && (last.servers ?? servers) === servers;
      if (isChecked || mismatches.all || mismatches.nodes.has(node)) continue;
      try {
        const hasProblems = await checkServer(control, node, this.#chunks);
        this.#checks.set(node, { registrationOrder, servers: hasProblems ? servers : undefined });
      } catch (error) {
        control.ending.throwIfAborted();
        control.log.warn({ node, error: messageOf(error) }, 'server.not-checked');
      }
    }
  }
}

/**
 * Checks a server's replicas page by page, and drops or reports the bad ones. Throws if the server is unresponsive (`silent`), or if this master
 * stops or loses the control loop (`ending`). @returns whether a replica had a problem
 */
async function checkServer(control: ControlContext, node: string, chunks: ChunkKind): Promise<boolean> {
  let hasProblems = false;
  for (let after = ''; ; ) {
    control.ending.throwIfAborted();
    const page = await rows<InspectedChunk>(
      control.db,
      sql`
        select c.id, c.length, c.version, c.stamp, i.kind = 'random' as random, i.chunk_bytes as "capacityBytes", json_build_array(r.node) as nodes
        from pangu.replicas r join pangu.chunks c on c.id = r.chunk join pangu.inodes i on i.id = c.file
        where r.node = ${node} and r.chunk > ${after} and i.deleted_at is null and c.length > 0
          and ${chunks === 'random' ? sql`i.kind = 'random'` : sql`(c.state = 'sealed' or c.primary_node is not null)`}
        order by r.chunk limit ${PAGE_CHUNKS}`,
    );
    const { reports, silent } = await inspectReplicas(control, page);
    if (silent.size > 0) throw new Error(silent.get(node));
    // A server reports missing sealed chunks by itself, after it has waited for disks that are mounted late.
    const found = [...reports].flatMap(([chunk, [report]]) =>
      report?.problem && (chunks === 'random' || report.isShort) ? { chunk, ...report.problem } : [],
    );
    hasProblems ||= found.length > 0;
    await inParallel(
      found,
      PARALLEL_MAX,
      async ({ chunk, kind, detail }) => {
        const handling =
          kind === 'missing' ? dropLostReplica(control, chunk, node) : reportBadReplica(control, { chunk, node, reason: detail });
        await handling.catch(ignoreCodes('ENOENT'));
      },
      () => !control.ending.aborted,
    );
    if (page.length < PAGE_CHUNKS) return hasProblems;
    after = page.at(-1)!.id;
    await pause(PAGE_PAUSE_MS, control.ending);
  }
}
