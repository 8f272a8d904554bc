import { isDatabaseUnavailable, sqlState } from '../../base/database.ts';
import type { CallContext, ServiceHandlers } from '../../kuafu/contract.ts';
import { NOBODY } from '../../kuafu/guard-contract.ts';
import { unavailableWhile } from '../../kuafu/server.ts';
import { PanguError } from '../contract.ts';
import type { MasterContract } from '../master-contract.ts';
import { assertPermitted, type FileRef } from './access/file-access.ts';
import { withReadTicket, withReadTickets, withWriteTicket } from './access/give-tickets.ts';
import type { MasterContext } from './context.ts';
import { adoptFile } from './ops/adopt-file.ts';
import { allocate } from './ops/allocate.ts';
import { attributes, removeAttribute, setAttribute } from './ops/attributes.ts';
import { setChunkBytes, setOwner, setReplicas, setTimes } from './ops/change-inode.ts';
import { abandon, commit } from './ops/commit.ts';
import { confirmLogChunk } from './ops/confirm-log-chunk.ts';
import { continueLog } from './ops/continue-log.ts';
import { claimRepair, controlState, getRepairSettings, lacking, setRepairSettings } from './ops/control.ts';
import { countLastReplicas } from './ops/count-last-replicas.ts';
import { create } from './ops/create.ts';
import { findChunk } from './ops/find-chunk.ts';
import { fsckChunks, fsckFiles } from './ops/fsck.ts';
import { holdDeletions } from './ops/hold-deletions.ts';
import { keptSpace, setKeptSpace } from './ops/kept-space.ts';
import { ledger } from './ops/ledger.ts';
import { heldChunks, heldReplicas, underReplicated } from './ops/list-chunks.ts';
import { locate } from './ops/locate.ts';
import { mkdir } from './ops/mkdir.ts';
import { open } from './ops/open.ts';
import { openForWrite } from './ops/open-for-write.ts';
import { openLog } from './ops/open-log.ts';
import { publish } from './ops/publish.ts';
import { publishWith } from './ops/publish-with.ts';
import { checkQuotas, quotasOf, setQuota } from './ops/quotas.ts';
import { readdir } from './ops/readdir.ts';
import { release } from './ops/release.ts';
import { remove } from './ops/remove.ts';
import { rename } from './ops/rename.ts';
import { moveReplica, replicate } from './ops/replicate.ts';
import { reportBadReplica } from './ops/report-bad-replica.ts';
import { reportReplicas } from './ops/report-replicas.ts';
import { secureChunk } from './ops/secure-chunk.ts';
import { forgetNode, retireDisk, servers, setDraining, space } from './ops/servers.ts';
import { stat } from './ops/stat.ts';
import { getTicketKeys } from './ops/ticket-keys.ts';
import { emptyOwnTrash, emptyTrash, setTrashRetention, trashPressure, trashSettings } from './ops/trash.ts';
import { unknownChunks } from './ops/unknown-chunks.ts';
import { usage } from './ops/usage.ts';
import { randomHandlers } from './random-handlers.ts';
import { asQuotaError } from './tree/quotas.ts';

/**
 * Maps each RPC method of a master to its operation, with permission checks and chunk tickets. The local `guard` translates Postgres errors. The less
 * obvious methods:
 * - `heldChunks`, `heldReplicas`: list what one node stores. `holdDeletions` is unrelated: it keeps the chunks of removed files on disk for a while.
 * - `underReplicated` lists all chunks with too few replicas, and `lacking` those that can be repaired now, the most urgent first.
 * - `controlState`, `healingSettings`: the state and settings of automatic repair. `claimRepair` leases that work to a workflow.
 * - `ledger`: the log of replica losses and repairs.
 * - `secureChunk` seals and verifies a chunk that the database does not know, and `adoptFile` recovers a lost file from such chunks.
 */
export function masterHandlers(context: MasterContext): ServiceHandlers<MasterContract> {
  const mapPostgresOutage = unavailableWhile(isDatabaseUnavailable, 'Postgres');
  const guard = <Request, Reply>(work: (request: Request) => Promise<Reply>) =>
    mapPostgresOutage((request: Request) =>
      work(request).catch((error) => {
        throw asQuotaError(error) ?? asInvalidTextError(error) ?? error;
      }),
    );
  const handle = <Request, Reply>(op: (context: MasterContext, request: Request) => Promise<Reply>) =>
    guard((request: Request) => op(context, request));
  /** Works like `handle`, and passes the caller's name as the owner of new files. */
  const handleAs =
    <Request, Reply>(op: (context: MasterContext, request: Request, owner: string) => Promise<Reply>) =>
    (request: Request, { caller }: CallContext) =>
      guard((body: Request) => op(context, body, caller === NOBODY ? '' : caller.name))(request);
  /** Like `handle`, for a request that names a file by id: checks the caller's permission for its path (file-access.ts). */
  const handleFile = <Request extends FileRef, Reply>(
    operation: string,
    op: (context: MasterContext, request: Request) => Promise<Reply>,
  ) => {
    return (request: Request, { caller }: CallContext) =>
      guard(async () => {
        await assertPermitted(context, caller, operation, request);
        return op(context, request);
      })(request);
  };
  return {
    stat: handle(stat),
    readdir: handle(readdir),
    open: withReadTickets(context)(handle(open)),
    locate: withReadTickets(context)(handleFile('read', locate)),
    create: withWriteTicket(context)(handleAs(create)),
    allocate: withWriteTicket(context)(handleFile('write', allocate)),
    commit: handleFile('write', commit),
    abandon: handleFile('write', abandon),
    openForWrite: handle(openForWrite),
    release: handleFile('write', release),
    setChunkBytes: handle(setChunkBytes),
    openLog: withWriteTicket(context)(handleAs(openLog)),
    continueLog: withWriteTicket(context)(handleFile('write', continueLog)),
    confirmLogChunk: handle(confirmLogChunk),
    mkdir: handleAs(mkdir),
    rename: handle(rename),
    remove: handleAs(remove),
    publish: handleAs(publish),
    publishWith: (request, call) =>
      handleAs((_, body: typeof request, owner) => publishWith(context, body, call.attachment, owner))(request, call),
    setOwner: handle(setOwner),
    setTimes: handle(setTimes),
    setReplicas: handle(setReplicas),
    attributes: handle(attributes),
    setAttribute: handle(setAttribute),
    removeAttribute: handle(removeAttribute),
    trashSettings: handle(trashSettings),
    setTrashRetention: handle(setTrashRetention),
    emptyTrash: handle(emptyTrash),
    emptyOwnTrash: (request, { caller }) => guard(() => emptyOwnTrash(context, request, caller))(request),
    trashPressure: handle(trashPressure),
    keptSpace: handle(keptSpace),
    setKeptSpace: handle(setKeptSpace),
    space: handle(space),
    setQuota: handle(setQuota),
    quotasOf: handle(quotasOf),
    checkQuotas: handle(checkQuotas),
    usage: handle(usage),
    reportBadReplica: handleFile('read', reportBadReplica),
    servers: handle(servers),
    setDraining: handle(setDraining),
    retireDisk: handle(retireDisk),
    heldReplicas: handle(heldReplicas),
    heldChunks: handle(heldChunks),
    reportReplicas: handle(reportReplicas),
    moveReplica: handle(moveReplica),
    underReplicated: handle(underReplicated),
    replicate: handle(replicate),
    countLastReplicas: handle(countLastReplicas),
    forgetNode: handle(forgetNode),
    ticketKeys: handle(getTicketKeys),
    ledger: handle(ledger),
    fsckFiles: handle(fsckFiles),
    fsckChunks: handle(fsckChunks),
    unknownChunks: handle(unknownChunks),
    secureChunk: handle(secureChunk),
    adoptFile: handleAs(adoptFile),
    lacking: handle(lacking),
    claimRepair: handle(claimRepair),
    holdDeletions: handle(holdDeletions),
    findChunk: withReadTicket(context)(handle(findChunk)),
    controlState: handle(controlState),
    healingSettings: handle(getRepairSettings),
    setHealing: handle(setRepairSettings),
    ...randomHandlers(context, { handle, handleAs, handleFile }),
  };
}

/** Postgres cannot store NUL in text (22021) or JSON (22P05). */
function asInvalidTextError(error: unknown): PanguError | undefined {
  if (!['22021', '22P05'].includes(sqlState(error) ?? '')) return undefined;
  return new PanguError('EINVAL', 'a text contains NUL, or is not well-formed Unicode', { cause: error });
}
