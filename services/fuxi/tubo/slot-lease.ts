/**
 * A container's lease on its slots. FuxiMaster can't know when a program has ended, and a batch can arrive after its grant was withdrawn. So the nodes
 * enforce the limits with a semaphore in Nuwa: a container adds an entry, starts when each of its connections has fewer earlier entries than slots,
 * and removes the entry when its processes have ended. It rarely waits, because FuxiMaster counts the entries too.
 *
 * An entry expires unless it is renewed, and a node that can't renew it kills the programs first. An ephemeral entry would expire with the node's
 * session, after 5 s, so each short outage of Nuwa would kill them.
 */
import { type Clock, systemClock } from '../../base/clock.ts';
import { hasCode, ignoreCodes, messageOf, succeeds } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { BatchRequest } from '../batch-contract.ts';
import { DEFAULT_GROUP } from '../groups-contract.ts';
import { type SlotHolder, storedLeases } from '../slots-contract.ts';

/** The slots of a dead node stay taken for this long. */
const TTL_MS = 30_000;
/** Leaves a slow node 5 s to kill the programs. */
const LOST_AFTER_MS = TTL_MS - 5_000;
const RENEW_MS = 3_000;
const POLL_MS = 250;

export interface SlotLeaseOptions {
  nuwa: Pick<NuwaClient, 'create' | 'set' | 'list' | 'delete'>;
  log: Logger;
  /** Must kill the container's processes at once. */
  onLost(): void;
  clock?: Clock;
}

export class SlotLease {
  readonly #options: Required<SlotLeaseOptions>;
  readonly #limits: Record<string, number>;
  readonly #path = storedLeases.nodeOf(newId());
  readonly #value: Uint8Array;
  readonly #ended = new AbortController();
  #state: 'new' | 'queued' | 'held' = 'new';
  /** When the last successful write was sent. Nuwa has applied it later. */
  #renewedAtMs: number;

  constructor({ container, resources, taskWorkflowId, job }: BatchRequest, options: SlotLeaseOptions) {
    this.#options = { clock: systemClock, ...options };
    this.#limits = resources.slots!;
    const [connections, { quotaGroup = DEFAULT_GROUP }] = [Object.keys(this.#limits), job];
    this.#value = Buffer.from(JSON.stringify({ container: container.id, connections, taskWorkflowId, quotaGroup } satisfies SlotHolder));
    this.#renewedAtMs = this.#options.clock.monotonicMs();
    void this.#watchExpiry();
  }

  /** Resolves when the slots are held, the lease has ended, or the signal aborts. */
  async acquire(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    while (this.#state !== 'held' && !signal.aborted && !this.#ended.signal.aborted) {
      if (await this.#hasTurn().catch((error) => log.warn({ error: messageOf(error) }, 'slots.unreachable'))) this.#state = 'held';
      else await pause(POLL_MS, signal, { clock });
    }
  }

  /** An entry that can't be removed expires. */
  async release(): Promise<void> {
    this.#ended.abort();
    await succeeds(this.#options.nuwa.delete(this.#path));
  }

  async #hasTurn(): Promise<boolean> {
    const { nuwa } = this.#options;
    if (this.#state === 'new') {
      await nuwa.create(this.#path, this.#value, { ttlMs: TTL_MS, parents: true }).catch(ignoreCodes('NodeExists'));
      this.#state = 'queued';
      void this.#keepRenewing();
    }
    const { children } = await nuwa.list(storedLeases.path);
    const own = children.find(({ path }) => path === this.#path);
    if (!own) return false;
    const taken = children.flatMap((each) => (each.createRevision < own.createRevision && storedLeases.read(each)?.[1].connections) || []);
    return Object.entries(this.#limits).every(([connection, limit]) => taken.filter((each) => each === connection).length < limit);
  }

  async #keepRenewing(): Promise<void> {
    const { nuwa, clock } = this.#options;
    while (await this.#lastsFor(RENEW_MS)) {
      const sentAtMs = clock.monotonicMs();
      try {
        await nuwa.set(this.#path, this.#value);
        this.#renewedAtMs = sentAtMs;
      } catch (error) {
        if (hasCode(error, 'NoNode')) this.#lose();
      }
    }
  }

  async #watchExpiry(): Promise<void> {
    const leftMs = (): number => this.#renewedAtMs + LOST_AFTER_MS - this.#options.clock.monotonicMs();
    while (await this.#lastsFor(leftMs())) if (leftMs() <= 0) this.#lose();
  }

  /** Waits. @returns false if the lease has ended */
  async #lastsFor(ms: number): Promise<boolean> {
    await pause(ms, this.#ended.signal, { clock: this.#options.clock, ref: false });
    return !this.#ended.signal.aborted;
  }

  #lose(): void {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    this.#options.log.warn({ slots: this.#limits }, 'slots.lost');
    this.#options.onLost();
  }
}
