import type { ServerId } from '../raft/types.ts';
import type { Command } from '../tree/command.ts';
import { decodeHead, encodeBatch } from './batch.ts';
import type { WaitId } from './types.ts';

/**
 * The changes (commands for the tree) that this Nuwa server accepted from its clients and that have no reply yet, in batches. Each batch becomes one
 * Raft log entry.
 *
 *   held --a leader is known--> sent --found in the log--> answered
 *     \--no leader in time          \--the leader changed or did not reply--> lost
 *
 * A held change has certainly not happened, so it can be sent to the next leader. A sent change may have happened, or may still happen through a
 * leader that nobody can reach any more. So this server never sends it again. Its client does, with the same client-chosen request number, so that it
 * is applied only once.
 */
export interface PendingBatch {
  /** This server's id for the first command, by which it finds the caller that waits for the reply. The following ids count up from it. */
  readonly firstId: WaitId;
  readonly commands: readonly Command[];
  /** Tick at which the batch was received, or sent to the leader. */
  sinceTick: number;
  sentTo: ServerId | undefined;
}

/** A batch ends when it reaches either limit. All commands of a batch wait for the whole batch, and larger batches save hardly anything. */
const BATCH_COMMANDS_MAX = 1_024;
const BATCH_BYTES_MAX = 512 * 1024;

export class PendingChanges {
  /** This server's id and boot number. Each batch carries it, so that the server recognizes its own entries in the log. */
  readonly #origin: string;
  readonly #batches = new Map<WaitId, PendingBatch>();
  #held = 0;

  constructor(origin: string) {
    this.#origin = origin;
  }

  add(firstId: WaitId, commands: readonly Command[], tick: number): void {
    for (let from = 0; from < commands.length; ) {
      const to = batchEnd(commands, from);
      const batch = from === 0 && to === commands.length ? commands : commands.slice(from, to);
      this.#batches.set(firstId + from, { firstId: firstId + from, commands: batch, sinceTick: tick, sentTo: undefined });
      this.#held++;
      from = to;
    }
  }

  get anyHeld(): boolean {
    return this.#held > 0;
  }

  held(): PendingBatch[] {
    const held: PendingBatch[] = [];
    for (const batch of this.#batches.values()) if (batch.sentTo === undefined) held.push(batch);
    return held;
  }

  encode({ firstId, commands }: PendingBatch): Uint8Array {
    return encodeBatch({ origin: this.#origin, firstId, commands });
  }

  markSent(batch: PendingBatch, to: ServerId, tick: number): void {
    batch.sentTo = to;
    batch.sinceTick = tick;
    this.#held--;
  }

  /** Removes and returns the batch that belongs to this log entry, if it is one of ours. */
  take(data: Uint8Array): PendingBatch | undefined {
    const { origin, firstId } = decodeHead(data);
    return origin === this.#origin ? this.remove(firstId) : undefined;
  }

  remove(firstId: WaitId): PendingBatch | undefined {
    const batch = this.#batches.get(firstId);
    if (!batch) return undefined;
    this.#batches.delete(firstId);
    if (batch.sentTo === undefined) this.#held--;
    return batch;
  }

  removeAll(isLost: (batch: PendingBatch) => boolean): PendingBatch[] {
    const lost: PendingBatch[] = [];
    for (const batch of this.#batches.values()) if (isLost(batch)) lost.push(batch);
    for (const { firstId } of lost) this.remove(firstId);
    return lost;
  }
}

function batchEnd(commands: readonly Command[], from: number): number {
  let bytes = 0;
  let to = from;
  while (to < commands.length && to - from < BATCH_COMMANDS_MAX && bytes < BATCH_BYTES_MAX) bytes += roughBytes(commands[to++]!);
  return to;
}

function roughBytes(command: Command): number {
  if (command.kind === 'transaction') {
    let bytes = 0;
    for (const operation of command.operations) bytes += operation.path.length + ('value' in operation ? operation.value.length : 0);
    return bytes;
  }
  return 'value' in command ? command.value.length : 0;
}
