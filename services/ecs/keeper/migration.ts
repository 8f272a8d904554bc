/**
 * Live migration of a virtual machine. QEMU sends the memory through the two keepers, so it travels with the cluster's keys and TLS.
 *
 * The target stays paused, and can only read the disk. When it has everything, the source closes the disk, and makes the target `node` and `owner` of the record in
 * one write. Only then does the target open the disk and go on. If the record is not changed, the source goes on. So at no moment do both run.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { reasonOf } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import type { StreamContext } from '../../kuafu/contract.ts';
import { EcsError, GIB, MIB } from '../contract.ts';
import { answerStream, callStream } from '../join-stream.ts';
import type { Piece } from '../keeper-contract.ts';
import type { KeeperClient } from '../keepers.ts';
import type { Qmp } from './qmp.ts';
import type { Run } from './run.ts';
import { QEMU_DIRECTORY } from './vm.ts';

const LOOK_MS = 250;
/** QEMU slows down a guest that writes its memory faster than it is sent. If that does not help either, the migration ends. */
const MEMORY_ROUNDS_MAX = 20;
const STALLED_MS_MAX = 60_000;

export interface Departure {
  machine: string;
  target: KeeperClient;
  /** Aborts when the migration is no longer wanted. */
  signal: AbortSignal;
  onProgress(sentBytes: number): void;
  /** Changes the record. @returns false if the migration is no longer wanted */
  handOver(owner: string): Promise<boolean>;
}

/** Errors: GuestFailed, when the guest goes on here. */
export async function sendGuest(run: Run, departure: Departure): Promise<void> {
  run.state = 'leaving';
  try {
    const owner = await sendMemory(run, departure);
    await run.disk.release();
    if (!(await departure.handOver(owner))) throw new Error('it was cancelled');
  } catch (error) {
    if (!run.disk.ended.aborted) await run.resume().catch((cause) => run.kill(`it could not go on after a migration: ${reasonOf(cause)}`));
    throw new EcsError('GuestFailed', `the migration has failed: ${reasonOf(error)}`);
  }
}

/** When this ends, QEMU's migration has ended too. @returns the name of the target as owner */
async function sendMemory(run: Run, { machine, target, signal, onProgress }: Departure): Promise<string> {
  const { sandbox, vm } = run.running();
  const { qmp } = vm!;
  const over = new AbortController();
  const stopping = AbortSignal.any([signal, over.signal, run.disk.ended]);
  const server = await sandbox.listen('departure');
  const received = once(server, 'connection', { signal: stopping }).then(([socket]) =>
    callStream(socket as Socket, target.receive({ machine, boot: run.boot }, { signal: stopping })),
  );
  const watch = async (): Promise<never> => {
    for (let [sent, sentAtMs] = [0, performance.now()]; ; await pause(LOOK_MS, stopping)) {
      stopping.throwIfAborted();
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
    await prepare(qmp);
    const end = untilEnd(qmp, run.disk.ended);
    await qmp.call('migrate', { uri: `unix:${sandbox.at('departure')}` });
    ended = end;
    const { owner } = await Promise.race([received, watch()]);
    if ((await ended) !== 'completed') throw new Error('QEMU did not complete it');
    return owner;
  } finally {
    over.abort();
    server.close();
    await qmp.call('migrate_cancel');
    await ended;
  }
}

/** Resolves when the guest is loaded. It stays paused. Errors: GuestFailed. */
export async function receiveGuest(run: Run, stream: StreamContext<Piece, Piece>): Promise<void> {
  try {
    const { sandbox, vm } = await run.started;
    const path = sandbox.at(`${QEMU_DIRECTORY}/arrival`);
    await prepare(vm!.qmp);
    const ended = untilEnd(vm!.qmp, run.disk.ended);
    await vm!.qmp.call('migrate-incoming', { uri: `unix:${path}` });
    const [status] = await Promise.all([ended, answerStream(connect({ path, allowHalfOpen: true }), stream)]);
    if (status !== 'completed') throw new Error('QEMU could not load it');
  } catch (error) {
    // QEMU says why when it ends.
    await pause(1_000, run.disk.ended);
    run.kill(reasonOf(error));
    throw new EcsError('GuestFailed', reasonOf(await run.ended));
  }
}

async function prepare(qmp: Qmp): Promise<void> {
  await qmp.call('migrate-set-capabilities', {
    capabilities: ['events', 'auto-converge'].map((capability) => ({ capability, state: true })),
  });
  await qmp.call('migrate-set-parameters', { 'max-bandwidth': 10 * GIB });
}

/** @returns the last status of the next migration */
function untilEnd({ events }: Qmp, guestEnded: AbortSignal): Promise<string> {
  return new Promise((resolve) => {
    events.removeAllListeners('MIGRATION');
    events.on('MIGRATION', ({ status }) => ['completed', 'failed', 'cancelled'].includes(status) && resolve(status));
    guestEnded.addEventListener('abort', () => resolve('failed'), { once: true });
  });
}
