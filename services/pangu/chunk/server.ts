import { join } from 'node:path';
import { systemClock } from '../../base/clock.ts';
import { createLogger, type Logger } from '../../base/log.ts';
import { systemRandom } from '../../base/random.ts';
import type { CallContext, KuafuClient, ServiceClient } from '../../kuafu/contract.ts';
import { implement } from '../../kuafu/server.ts';
import { runRole } from '../../roles/client.ts';
import type { RoleConfig, RunningRole, StartRole } from '../../roles/config-contract.ts';
import { CHUNK_SERVICE, chunkServerService } from '../chunk-contract.ts';
import { chunkServersAt } from '../chunk-servers-at.ts';
import type { TicketOperation } from '../core/ticket.ts';
import { MASTER_SERVICE, type MasterContract, masterService } from '../master-contract.ts';
import { type TicketKey, Tickets } from '../tickets.ts';
import { type BalanceDisksOptions, startBalancingDisks } from './background/balance-disks.ts';
import { startCheckingDisks } from './background/check-disks.ts';
import { startReclaimingSpace } from './background/reclaim-space.ts';
import { type ReportChunksOptions, startReportingChunks } from './background/report-chunks.ts';
import { spaceAttributes, startSpaceReports } from './background/report-space.ts';
import { type ScrubOptions, startScrub } from './background/scrub.ts';
import { ChunkStore } from './chunk-store.ts';
import { type Attributes, type ChunkServerContext, checkNode } from './context.ts';
import type { DiskCalls } from './disk.ts';
import { Draining } from './draining.ts';
import { OpenLogChunks } from './log/logs.ts';
import { append } from './ops/append.ts';
import { appendBatch, appendRecords } from './ops/append-record.ts';
import { chunkState } from './ops/chunk-state.ts';
import { copy } from './ops/copy.ts';
import { deleteChunks } from './ops/delete.ts';
import { headers } from './ops/headers.ts';
import { inspect } from './ops/inspect.ts';
import { list } from './ops/list.ts';
import { localPath } from './ops/local-path.ts';
import { mark } from './ops/mark.ts';
import { quarantine } from './ops/quarantine.ts';
import { read } from './ops/read.ts';
import { repairBlocks } from './ops/repair-blocks.ts';
import { retireDisk } from './ops/retire-disk.ts';
import { seal } from './ops/seal.ts';
import { setDraining } from './ops/set-draining.ts';
import { verify } from './ops/verify.ts';
import { ChunkPermission } from './permission.ts';
import { randomHandlers } from './random/ops.ts';
import { RandomStore } from './random/random-store.ts';
import { registerChunkServerMetrics } from './report-metrics.ts';

/** Timeout for asking a master whether a log may continue in a chunk. The log's writers wait for this call once per chunk. */
const CONFIRM_TIMEOUT_MS = 3_000;

export interface ChunkServerOptions {
  /** How often free space is measured. @default 3_000 */
  reportMs?: number;
  /** How often each disk is checked. @default 30_000 */
  checkMs?: number;
  balance?: BalanceDisksOptions;
  report?: ReportChunksOptions;
  /** Replaces the file operations, for tests. */
  calls?: DiskCalls;
  scrub?: ScrubOptions;
  log?: Logger;
}

/**
 * Starts a node's chunk server: its two chunk stores (`random` is for random-access files), its RPC methods (chunk-contract.ts; `mark` writes the
 * storage mark to the disks), its registration in Nuwa and its background loops.
 */
export async function startChunkServer(config: RoleConfig, options: ChunkServerOptions = {}): Promise<RunningRole> {
  if (!config.node) throw new Error('role pangu-chunk needs a node');
  const { id: node, machine = node } = config.node;
  const log = options.log ?? createLogger({ role: CHUNK_SERVICE, node });
  const { cluster, dataDir, disks } = config;
  return runRole(config, { service: CHUNK_SERVICE, instance: node, log }, async ({ kuafu, addCleanup }) => {
    const store = await ChunkStore.open({ node, cluster, dataDir, disks, log, calls: options.calls });
    addCleanup(() => store.close());
    const random = await RandomStore.open(join(dataDir, 'random'), { log });
    addCleanup(() => random.close());
    const draining = await Draining.open(dataDir);
    const announced = await spaceAttributes({ store, random });
    const registered: Attributes = { ...announced, machine, draining: draining.on };
    let attributes = registered;
    let announceAll = async (): Promise<void> => {}; // no-op until this server has registered
    const chunkServerAt = chunkServersAt(kuafu);
    const masters = mastersOf(cluster, kuafu);
    const context: ChunkServerContext = {
      node,
      store,
      logs: new OpenLogChunks(
        store,
        chunkServerAt,
        async (chunk, length) => (await masters.confirmLogChunk({ chunk, length }, { timeoutMs: CONFIRM_TIMEOUT_MS })).open,
      ),
      random,
      draining,
      announce: async (changed) => {
        attributes = { ...attributes, ...changed };
        await announceAll();
      },
      ...(config.guard ? { permission: createPermission(cluster, kuafu) } : {}),
      chunkServerAt,
      log,
    };
    const handle = handlerFor(context);
    const reporter = registerChunkServerMetrics(store, random);
    addCleanup(() => reporter.stop());
    return {
      implementations: [
        implement(chunkServerService, {
          append: handle(append, 'write'),
          seal: handle(seal, 'write'),
          appendRecords: handle(appendRecords, 'write'),
          appendBatch: handle(appendBatch),
          chunkState: handle(chunkState, 'read'),
          copy: handle(copy),
          setDraining: handle(setDraining),
          retireDisk: handle(retireDisk),
          read: handle(read, 'read'),
          localPath: handle(localPath, 'read'),
          verify: handle(verify),
          inspect: handle(inspect),
          mend: handle(repairBlocks),
          delete: handle(deleteChunks),
          mark: handle(mark),
          quarantine: handle(quarantine),
          list: handle(list),
          headers: handle(headers),
          ...randomHandlers(context),
        }),
      ].map((implementation) => reporter.outcomes.counted(implementation)),
      registration: { attributes: registered },
      async begin({ address, registration }) {
        const { id, rack } = config.node!;
        announceAll = () => registration!.update({ address, node: id, rack, pid: process.pid, attributes });
        // The attributes may have changed while this server registered.
        if (attributes !== registered) await announceAll();
        const clock = systemClock;
        const loops = [
          startSpaceReports({ announced, announce: context.announce, store, random, clock, log, reportMs: options.reportMs }),
          startCheckingDisks({ store, clock, log }, options.checkMs),
          startReclaimingSpace({ store, random, clock, log }),
          startBalancingDisks({ store, clock, log }, options.balance),
          startReportingChunks({ node, store, masters, clock, log }, options.report),
          startScrub({
            store,
            random,
            report: async ({ chunk }) => void (await masters.reportReplicas({ node, lost: [], bad: [chunk] })),
            beginAt: systemRandom.next(),
            log,
            scrub: options.scrub,
          }),
        ];
        addCleanup(() => Promise.all(loops.map((loop) => loop.stop())));
        return {};
      },
    };
  });
}

/** Wraps an operation as an RPC handler that checks the node, and that the caller's ticket permits `needs` (absent for internal methods). */
const handlerFor =
  (context: ChunkServerContext) =>
  <Request extends { node: string; chunk?: string; ticket?: string }, Reply>(
    operation: (context: ChunkServerContext, request: Request, call: CallContext) => Promise<Reply>,
    needs?: TicketOperation,
  ) =>
  async (request: Request, call: CallContext): Promise<Reply> => {
    checkNode(context, request);
    // Await only if there is a promise: an extra tick could reorder the records of one log writer.
    const checking = needs && context.permission?.check(call.caller, needs, request.chunk!, request.ticket);
    if (checking) await checking;
    return operation(context, request, call);
  };

function mastersOf(cluster: string, kuafu: KuafuClient): ServiceClient<MasterContract> {
  return kuafu.service(masterService, `nuwa://${cluster}/${MASTER_SERVICE}/`);
}

function createPermission(cluster: string, kuafu: KuafuClient): ChunkPermission {
  const fetchKeys = async (): Promise<TicketKey[]> => (await mastersOf(cluster, kuafu).ticketKeys({})).keys;
  return new ChunkPermission({ cluster, tickets: new Tickets(), fetchKeys, clock: systemClock });
}

export const start: StartRole = (config) => startChunkServer(config);
