/**
 * Live migration of a VM. QEMU sends the memory through the keepers of the source and target nodes, so the transfer uses the cluster's keys and TLS.
 * `run` is the guest's current run on this node.
 *
 * The guest's record in Nuwa names its `node` and its `owner`, a fencing token. The target VM stays paused, with read-only access to the disk. When
 * the target has all the memory, the source closes the disk and sets both fields to the target in one write. Only then does the target open the disk
 * and resume. If the record is not changed, the source resumes. So the two never run at the same time.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { reasonOf } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import type { StreamContext } from '../../kuafu/contract.ts';
import { EcsError, GIB, MIB } from '../contract.ts';
import { openTunnel, serveTunnel } from '../join-stream.ts';
import type { TunnelMessage } from '../keeper-contract.ts';
import type { KeeperClient } from '../keepers.ts';
import type { Qmp } from './qmp.ts';
import type { Run } from './run.ts';
import { QEMU_DIRECTORY } from './vm.ts';

const POLL_MS = 250;
/** QEMU throttles a guest that dirties memory faster than it is sent. The migration still fails after sending this many times the guest's memory. */
const MEMORY_ROUNDS_MAX = 20;
const STALLED_MS_MAX = 60_000;

export interface OutgoingMigration {
  machine: string;
  target: KeeperClient;
  /** Aborts when the migration is no longer wanted. */
  signal: AbortSignal;
  onProgress(sentBytes: number): void;
  /** Makes the target the record's owner. @returns false if the migration was cancelled */
  handOver(owner: string): Promise<boolean>;
}

/** The source's side. Errors: GuestFailed, in which case the guest keeps running here. */
export async function sendGuest(run: Run, migration: OutgoingMigration): Promise<void> {
  run.state = 'leaving';
  try {
    const owner = await sendMemory(run, migration);
    await run.disk.release();
    if (!(await migration.handOver(owner))) throw new Error('it was cancelled');
  } catch (error) {
    if (!run.disk.ended.aborted) await run.resume().catch((cause) => run.kill(`it could not go on after a migration: ${reasonOf(cause)}`));
    throw new EcsError('GuestFailed', `the migration has failed: ${reasonOf(error)}`);
  }
}

/** When this settles, QEMU's migration has ended too. @returns the target's owner token */
async function sendMemory(run: Run, { machine, target, signal, onProgress }: OutgoingMigration): Promise<string> {
  const { sandbox, vm } = run.running();
  const { qmp } = vm!;
  const finished = new AbortController();
  const stopSignal = AbortSignal.any([signal, finished.signal, run.disk.ended]);
  const server = await sandbox.listen('departure');
  const received = once(server, 'connection', { signal: stopSignal }).then(([socket]) =>
    openTunnel(socket as Socket, target.receive({ machine, boot: run.boot }, { signal: stopSignal })),
  );
  const watch = async (): Promise<never> => {
    for (let [sent, sentAtMs] = [0, performance.now()]; ; await pause(POLL_MS, stopSignal)) {
      stopSignal.throwIfAborted();
      const { transferred = sent } = (await qmp.call<{ ram?: { transferred: number } }>('query-migrate')).ram ?? {};
      if (transferred > sent) [sent, sentAtMs] = [transferred, performance.now()];
      onProgress(sent);
      if (sent > MEMORY_ROUNDS_MAX * run.boot.memoryMiB * MIB) throw new Error('the guest changes its memory faster than it can be sent');
      if (performance.now() - sentAtMs > STALLED_MS_MAX) throw new Error(`nothing could be sent for ${STALLED_MS_MAX / 1_000} s`);
    }
  };
  let ended: Promise<string> | undefined;
  try {
    received.catch(() => {}); // awaited below
    await configureMigration(qmp);
    const end = untilMigrationEnds(qmp, run.disk.ended);
    await qmp.call('migrate', { uri: `unix:${sandbox.at('departure')}` });
    ended = end;
    const { owner } = await Promise.race([received, watch()]);
    if ((await ended) !== 'completed') throw new Error('QEMU did not complete it');
    return owner;
  } finally {
    finished.abort();
    server.close();
    await qmp.call('migrate_cancel');
    await ended;
  }
}

/** The target's side. Resolves when the guest is loaded. It stays paused. Errors: GuestFailed. */
export async function receiveGuest(run: Run, stream: StreamContext<TunnelMessage, TunnelMessage>): Promise<void> {
  try {
    const { sandbox, vm } = await run.started;
    const path = sandbox.at(`${QEMU_DIRECTORY}/arrival`);
    await configureMigration(vm!.qmp);
    const ended = untilMigrationEnds(vm!.qmp, run.disk.ended);
    await vm!.qmp.call('migrate-incoming', { uri: `unix:${path}` });
    const [status] = await Promise.all([ended, serveTunnel(connect({ path, allowHalfOpen: true }), stream)]);
    if (status !== 'completed') throw new Error('QEMU could not load it');
  } catch (error) {
    // Wait for QEMU to exit, because it then reports the cause.
    await pause(1_000, run.disk.ended);
    run.kill(reasonOf(error));
    throw new EcsError('GuestFailed', reasonOf(await run.ended));
  }
}

async function configureMigration(qmp: Qmp): Promise<void> {
  await qmp.call('migrate-set-capabilities', {
    capabilities: ['events', 'auto-converge'].map((capability) => ({ capability, state: true })),
  });
  await qmp.call('migrate-set-parameters', { 'max-bandwidth': 10 * GIB });
}

/** @returns the final status of the next migration */
function untilMigrationEnds({ events }: Qmp, guestEnded: AbortSignal): Promise<string> {
  return new Promise((resolve) => {
    events.removeAllListeners('MIGRATION');
    events.on('MIGRATION', ({ status }) => ['completed', 'failed', 'cancelled'].includes(status) && resolve(status));
    guestEnded.addEventListener('abort', () => resolve('failed'), { once: true });
  });
}
