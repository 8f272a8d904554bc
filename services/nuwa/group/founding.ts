import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import { createKuafuClient } from '../../kuafu/client.ts';
import type { KuafuClient } from '../../kuafu/contract.ts';
import type { Identity } from '../../kuafu/guard-contract.ts';
import { answerClaim, type Claim, type ClaimAnswer, FoundingProgress, type FoundingState } from '../core/founding.ts';
import type { GroupConfig, ServerId } from '../core/raft/types.ts';
import type { Birth } from '../log/birth.ts';
import { nuwaPeerService } from '../peer-contract.ts';
import { FilesLost } from './files-lost.ts';

export interface BootstrapOptions {
  cluster: string;
  id: ServerId;
  /** The initial members of the group, as configured for this server. Empty if it is added to an existing group. */
  initialConfig: GroupConfig;
  birth: Birth;
  clock: Clock;
  identity?: Identity;
  log: Logger;
}

const CLAIM_TIMEOUT_MS = 2_000;
/** Delay before a claim is retried at a server that does not answer. If that server sends its own claim, the retry happens at once. */
const RETRY_MS = 250;
/** Interval between log warnings while servers have not answered. */
const WARN_INTERVAL_MS = 10_000;

/**
 * Bootstraps a new Raft group on this server. Each initial member claims its name at all others with its birth (the random id of its files), and may
 * vote once all have accepted, so that one that lost its files cannot vote again. This class makes and answers claims; core/founding.ts has the
 * rules.
 */
export class GroupBootstrapper {
  readonly #options: BootstrapOptions;
  readonly #founding: FoundingProgress;
  readonly #wake = new Map<ServerId, () => void>();
  /** Why a server has not answered, by its id. */
  readonly #problems = new Map<ServerId, string>();

  constructor(options: BootstrapOptions) {
    this.#options = options;
    this.#founding = new FoundingProgress({ id: options.id, members: this.#members });
  }

  /** Human-readable list of the servers that have not answered, or undefined if none is awaited. */
  get waitsFor(): string | undefined {
    const { waitsFor } = this.#founding;
    if (waitsFor.length === 0 || this.#options.birth.mayVote) return undefined;
    const each = waitsFor.map((id) => `${id} (${this.#problems.get(id) ?? 'waiting for its answer'})`);
    return `this server is new and waits until all initial members of the group have answered once; still missing: ${each.join(', ')}`;
  }

  /** Whether bootstrapping has ended: all members have accepted this server's claim, or one has refused it. */
  get decided(): boolean {
    return this.#founding.done || this.#founding.refusal !== undefined;
  }

  answer(claim: Claim): ClaimAnswer {
    this.#wake.get(claim.from)?.();
    return answerClaim(this.#foundingState, claim);
  }

  /**
   * Founds the group. Resolves when this server may vote; rejects with FilesLost if it never may. `onAllAsked` is called when each of the other
   * servers has answered or failed to answer once.
   */
  async found(signal: AbortSignal, onAllAsked: () => void): Promise<void> {
    const { clock, identity, log, birth } = this.#options;
    const founding = this.#founding;
    const kuafu = createKuafuClient({ identity, log });
    const finished = new AbortController();
    const startMs = clock.monotonicMs();
    const stopSignal = AbortSignal.any([signal, finished.signal]);
    let asked = 0;
    const onAsked = (): void => {
      if (++asked === founding.others.length) onAllAsked();
    };
    try {
      void this.#warnWhileWaiting(stopSignal);
      await Promise.all(founding.others.map((id) => this.#claimAt(kuafu, id, stopSignal, onAsked)));
      signal.throwIfAborted();
      await birth.becomeVoter(founding.births);
      log.info({ birth: birth.id, tookMs: Math.round(clock.monotonicMs() - startMs) }, 'nuwa.founded');
    } finally {
      finished.abort();
      onAllAsked();
      await kuafu.close();
    }
  }

  async #claimAt(kuafu: KuafuClient, to: ServerId, signal: AbortSignal, onAsked: () => void): Promise<void> {
    const { cluster, id, initialConfig, birth, clock } = this.#options;
    const { address } = initialConfig.members.find((member) => member.id === to)!;
    const peer = kuafu.service(nuwaPeerService, address);
    const claim = { cluster, from: id, to, birth: birth.id, members: [...this.#members] };
    for (let tries = 1; ; tries++) {
      signal.throwIfAborted();
      const sleeping = new AbortController();
      this.#wake.set(to, () => sleeping.abort());
      try {
        const answer = await peer.claim(claim, { timeoutMs: CLAIM_TIMEOUT_MS, signal });
        this.#founding.recordAnswer(to, answer);
        if (tries === 1) onAsked();
        if (answer.kind === 'known') return;
      } catch (error) {
        this.#problems.set(to, messageOf(error));
        if (tries === 1) onAsked();
      }
      const { refusal } = this.#founding;
      if (refusal) throw new FilesLost(id, refusal.by, refusal.answer);
      await pause(RETRY_MS, AbortSignal.any([signal, sleeping.signal]), { clock });
    }
  }

  async #warnWhileWaiting(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    for (;;) {
      await pause(WARN_INTERVAL_MS, signal, { clock, ref: false });
      if (signal.aborted) return;
      log.warn({ for: this.#founding.waitsFor, problems: Object.fromEntries(this.#problems) }, 'nuwa.founding.waits');
    }
  }

  get #members(): ServerId[] {
    return this.#options.initialConfig.members.map(({ id }) => id);
  }

  get #foundingState(): FoundingState {
    const { id, birth } = this.#options;
    return { id, birth: birth.id, mayVote: birth.mayVote, members: this.#members, births: birth.births };
  }
}
