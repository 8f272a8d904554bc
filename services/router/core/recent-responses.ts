/** The router's record of each instance's recent response times and errors, kept after deregistration. Rollouts compare old and new instances by it. */
import type { Instance } from './services.ts';

/** Enough samples to tell an error rate of 5 % from none. */
const ANSWERS_KEPT = 500;
/** How long the record of a deregistered instance is kept. A rollout wave that begins later has no old instances to compare with. */
const LEFT_KEPT_MS = 60 * 60_000;

interface Recent {
  cameAtMs: number;
  leftAtMs?: number;
  count: number;
  /** Ring buffer of response times. An error is stored as `-1 - ms`, so that it is negative. */
  ms: number[];
}

export class RecentResponses {
  /** Requests in flight. They count with their elapsed time, or an instance that never responds would look unused. */
  readonly open = new Set<{ delivery: { instance?: Instance }; startedMs: number }>();
  readonly #all = new Map<Instance, Recent>();

  /** Call this after instances were added or removed. */
  follow(instances: Iterable<Instance>, nowMs: number): void {
    const present = new Set(instances);
    for (const instance of present) if (!this.#all.has(instance)) this.#all.set(instance, { cameAtMs: nowMs, count: 0, ms: [] });
    for (const [instance, recent] of this.#all) {
      if (present.has(instance)) continue;
      recent.leftAtMs ??= nowMs;
      if (nowMs - recent.leftAtMs > LEFT_KEPT_MS) this.#all.delete(instance);
    }
  }

  note(instance: Instance, status: number, ms: number): void {
    const recent = this.#all.get(instance);
    if (recent) recent.ms[recent.count++ % ANSWERS_KEPT] = status >= 500 ? -1 - ms : ms;
  }

  of(application: string, nowMs: number) {
    const inFlightMs = new Map<Instance | undefined, number[]>();
    for (const { delivery, startedMs } of this.open) {
      if (!inFlightMs.has(delivery.instance)) inFlightMs.set(delivery.instance, []);
      inFlightMs.get(delivery.instance)!.push(nowMs - startedMs);
    }
    return [...this.#all].flatMap(([instance, { cameAtMs, leftAtMs = nowMs, ms: ended }]) => {
      const ms = instance.application === application ? [...ended, ...(inFlightMs.get(instance) ?? [])] : [];
      if (ms.length === 0) return [];
      const { role, host, port, pid } = instance;
      const successMs = ms.filter((each) => each >= 0).sort((a, b) => a - b);
      const counts = { requests: ms.length, errors: ms.length - successMs.length, medianMs: successMs[successMs.length >> 1] ?? 0 };
      return { role, host, port, pid, cameAgoMs: nowMs - cameAtMs, leftAgoMs: nowMs - leftAtMs, ...counts };
    });
  }
}
