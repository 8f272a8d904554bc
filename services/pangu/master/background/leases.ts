/**
 * A loop of every master that closes the files of failed writers. It is woken when Nuwa reports that a writer is gone, and also runs at intervals,
 * for writers that failed while no master was running and for files that a master did not finish closing (their writer is `NO_WRITER`). A claim in
 * the file's row ensures that only one master closes it (recover-file.ts). The loop also seals open chunks of log files, which an idle log would keep
 * forever: if their server was lost or is draining, if they started with too few replicas, or if the log was moved below a quota (limit-logs.ts).
 */
import { sql } from 'drizzle-orm';
import { systemClock } from '../../../base/clock.ts';
import { isDatabaseUnavailable, rows } from '../../../base/database.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import { type Loop, startLoop } from '../../../base/loop.ts';
import { type PlacementRequest, placeReplicas } from '../../core/placement.ts';
import type { MasterContext } from '../context.ts';
import { NO_WRITER } from '../files/lease.ts';
import { recoverFile } from '../files/recover-file.ts';
import type { WatchedWriters } from '../files/writers.ts';
import { sealOpenLogChunks } from '../logs/end-open-logs.ts';
import { sealLogsUnderNewQuota } from '../logs/limit-logs.ts';
import { recoverRandomFile } from '../random/random-recovery.ts';

export interface LeaseOptions {
  /** Each round costs one query of an index that only has open files. @default 10_000 */
  intervalMs?: number;
}

/** Number of files closed in parallel. Each mainly waits for chunk servers. */
const PARALLEL_MAX = 8;
const BATCH = 1_000;
/** A server that is down for a shorter time is probably restarting. */
const ABSENT_MS = 30_000;
/** A new chunk of a log is left alone for this long, so that its writer can append to it. */
const FIRST_APPEND_MS = 5_000;
/** How long each log writer's last call stays in `log_marks`: much longer than a writer tries to find out whether its records are in the log. */
const MARK_KEEP_HOURS = 24;

export function startLeaseLoop(context: MasterContext, writers: WatchedWriters, { intervalMs = 10_000 }: LeaseOptions = {}): Loop {
  const round = async (signal: AbortSignal): Promise<void> => {
    await recoverOnce(context, writers, signal);
    await sealLogsOnLeavingServers(context);
    await sealUnderReplicatedLogs(context);
    await sealLogsUnderNewQuota(context);
    await context.db.execute(sql`delete from pangu.log_marks where at < now() - make_interval(hours => ${MARK_KEEP_HOURS})`);
  };
  const loop = startLoop({ name: 'leases', intervalMs, clock: systemClock, log: context.log, isTransient: isDatabaseUnavailable, round });
  writers.onGone(loop.wake);
  return loop;
}

async function recoverOnce(context: MasterContext, writers: WatchedWriters, signal: AbortSignal): Promise<void> {
  const leaseHolders = await rows<{ writer: string }>(context.db, sql`select distinct writer from pangu.inodes where writer is not null`);
  for (const { writer } of leaseHolders) {
    if (writer !== NO_WRITER && (writers.seen(writer) || !(await writers.isGone(writer)))) continue;
    const left = await rows<{ id: string; kind: string }>(
      context.db,
      sql`
        select id, kind from pangu.inodes where writer = ${writer} and deleted_at is null
          and (recovery_until is null or recovery_until < now()) limit ${BATCH}`,
    );
    const shouldContinue = (): boolean => !signal.aborted;
    await inParallel(
      left,
      PARALLEL_MAX,
      async ({ id, kind }) => {
        const recover = kind === 'random' ? recoverRandomFile : recoverFile;
        const outcome = await recover(context, id, { writer });
        if (outcome === 'missing') context.log.warn({ file: id, writer }, 'file.not-recovered');
      },
      shouldContinue,
    );
  }
}

/** Seals chunks of logs that have a replica on a server that is draining, or that has been down for longer than a restart takes. */
async function sealLogsOnLeavingServers(context: MasterContext): Promise<void> {
  const { db, chunkServers } = context;
  const absentNodes = await rows<{ id: string }>(
    db,
    sql`select id from pangu.nodes where gone_at <= now() - make_interval(secs => ${ABSENT_MS / 1000})`,
  );
  const draining = chunkServers.list().filter((server) => server.draining);
  const left = [...absentNodes.filter(({ id }) => !chunkServers.get(id)), ...draining].map(({ id }) => id);
  if (left.length === 0) return;
  const hasReplicaThere = sql`exists (
    select from pangu.replicas r where r.chunk = c.id and r.node in (select jsonb_array_elements_text(${JSON.stringify(left)}::jsonb))
  )`;
  await sealOpenLogChunks(context, hasReplicaThere, `${left.join(', ')}: down or draining`);
}

/** Seals under-replicated chunks of logs if the next chunk would get more replicas. */
async function sealUnderReplicatedLogs(context: MasterContext): Promise<void> {
  const { db, chunkServers, random } = context;
  const underReplicated = await rows<PlacementRequest & { chunk: string; held: number }>(
    db,
    sql`
      select chunk, held, replicas, "chunkBytes" from (
        select c.id as chunk, i.replicas, i.chunk_bytes as "chunkBytes", (select count(*)::int from pangu.replicas r where r.chunk = c.id) as held
        from pangu.chunks c join pangu.inodes i on i.id = c.file
        where c.state = 'open' and c.primary_node is not null and i.deleted_at is null
          and (c.length > 0 or i.modified_at < now() - make_interval(secs => ${FIRST_APPEND_MS / 1000}))
      ) open where held < replicas limit ${BATCH}`,
  );
  const servers = chunkServers.list();
  const improvable = underReplicated.flatMap(({ chunk, held, ...request }) => {
    const now = placeReplicas(servers, request, random);
    return now.kind === 'placed' && now.nodes.length > held ? [chunk] : [];
  });
  if (improvable.length === 0) return;
  const isImprovable = sql`c.id in (select jsonb_array_elements_text(${JSON.stringify(improvable)}::jsonb))`;
  await sealOpenLogChunks(context, isImprovable, 'more replicas are possible now');
}
