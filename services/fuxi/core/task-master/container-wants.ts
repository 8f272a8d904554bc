import type { Container } from '../../contract.ts';

/**
 * Decides when a TaskMaster sends FuxiMaster an exchange (a message with all containers that it wants and holds). Each one is an activity and costs
 * history events. So one is sent only to get more containers, to release some (several at once, if possible), to withdraw a part of the request, or
 * when there was no answer for so long that the last one may be lost. In a decision, `tell` is the exchange to send now, and `wakeAtMs` when to decide again.
 */

/** Limit per TaskMaster. With more containers, its workflow history would grow faster than its work. */
export const CONTAINERS_MAX = 200;
/** Containers that become idle within this time are released in one exchange. */
const RELEASE_INTERVAL_MS = 1_000;
/** First delay before an unanswered request is sent again. It doubles up to a minute. */
const RESEND_MS = 10_000;
const RESEND_MS_MAX = 60_000;
/**
 * Scalers start hosts for the containers that FuxiMaster thinks are missing. So it is told when their number has fallen by this share, after a pause
 * or as the instances run out, but not sooner than this after the last exchange: a short task then sends none.
 */
const WITHDRAWN_SHARE_MIN = 0.1;
const WITHDRAW_INTERVAL_MS = 5_000;

export interface DemandInput {
  nowMs: number;
  busy: number;
  idle: Container[];
  /** Idle containers that must be released because other tasks need them. */
  leaving?: Container[];
  /** Attempts that could start now if there were containers. */
  startable: number;
  /** Nodes that cannot run any of this task's attempts now. */
  avoid: string[];
}

export interface DemandDecision {
  tell?: { want: number; release: Container[] };
  wakeAtMs?: number;
}

export class ContainerWants {
  #sent: { want: number; avoid: string; atMs: number; repeated: number; acknowledge?: boolean } | undefined;

  /** Call when FuxiMaster may have lost our state, so that the next decision sends an exchange even if nothing has changed. */
  forget(): void {
    this.#sent = undefined;
  }

  /** Call when FuxiMaster has received the last exchange. It need not be repeated, because FuxiMaster asks again after a restart. */
  acknowledge(): void {
    if (this.#sent) this.#sent.acknowledge = true;
  }

  /** Whether FuxiMaster knows that exactly one container is wanted, and so grants no other. */
  get isSettledAtOne(): boolean {
    return this.#sent?.want === 1 && this.#sent.acknowledge === true;
  }

  decide({ nowMs, busy, idle, leaving = [], startable, avoid }: DemandInput): DemandDecision {
    const held = busy + idle.length;
    const useless = idle.filter((container) => avoid.includes(container.node) || leaving.includes(container));
    const want = Math.min(CONTAINERS_MAX, busy + startable);
    const excess = Math.max(0, held - useless.length - want);
    const release = [...useless, ...idle.filter((container) => !useless.includes(container)).slice(0, excess)];
    const needsMore = want > held - release.length;

    const sent = this.#sent;
    const avoidKey = avoid.join();
    if (!sent || leaving.length > 0) return this.#send({ want, avoid: avoidKey, atMs: nowMs, repeated: 0 }, release, needsMore);
    if (want > sent.want || (needsMore && avoidKey !== sent.avoid))
      return this.#send({ want, avoid: avoidKey, atMs: nowMs, repeated: 0 }, release, needsMore);

    const releaseAtMs = sent.atMs + RELEASE_INTERVAL_MS;
    if (release.length > 0 && nowMs >= releaseAtMs)
      return this.#send({ want, avoid: avoidKey, atMs: nowMs, repeated: 0 }, release, needsMore);
    const againAtMs = sent.atMs + Math.min(RESEND_MS_MAX, RESEND_MS * 2 ** sent.repeated);
    const awaitsAnswer = needsMore && !sent.acknowledge;
    if (awaitsAnswer && nowMs >= againAtMs)
      return this.#send({ want, avoid: avoidKey, atMs: nowMs, repeated: sent.repeated + 1 }, release, needsMore);
    if (release.length > 0) return { wakeAtMs: releaseAtMs };
    const withdrawn = sent.want - want;
    const isOutdated = withdrawn > 0 && sent.want > held && withdrawn >= WITHDRAWN_SHARE_MIN * (sent.want - held);
    if (!isOutdated || !sent.acknowledge) return awaitsAnswer ? { wakeAtMs: againAtMs } : {};
    const withdrawAtMs = sent.atMs + WITHDRAW_INTERVAL_MS;
    if (nowMs < withdrawAtMs) return { wakeAtMs: withdrawAtMs };
    return this.#send({ want, avoid: avoidKey, atMs: nowMs, repeated: 0 }, release, needsMore);
  }

  #send(sent: { want: number; avoid: string; atMs: number; repeated: number }, release: Container[], needsMore: boolean): DemandDecision {
    this.#sent = sent;
    const wakeAtMs = sent.atMs + Math.min(RESEND_MS_MAX, RESEND_MS * 2 ** sent.repeated);
    return { tell: { want: sent.want, release }, ...(needsMore ? { wakeAtMs } : {}) };
  }
}
