import {
  allowsCall,
  type Breaker,
  breakerAfterEnd,
  breakerAfterStart,
  CLOSED,
  hasNoRecentFailures,
  type Outcome,
} from '../core/breaker.ts';
import { totals } from '../meter.ts';

/**
 * What a client tracks for each instance of a service: the number of pending replies, the circuit breaker (core/breaker.ts), and until when to avoid
 * the instance because it answered `Overloaded` with a retry-after delay. An instance without pending replies or recent failures is soon forgotten,
 * so old addresses do not accumulate.
 */
interface Instance {
  pending: number;
  breaker: Breaker;
  backOffUntilMs: number;
}

export class InstanceHealth {
  readonly #byAddress = new Map<string, Instance>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  isHealthy(address: string): boolean {
    const instance = this.#byAddress.get(address);
    if (!instance || (instance.breaker === CLOSED && instance.backOffUntilMs === 0)) return true;
    const nowMs = this.#nowMs();
    return instance.backOffUntilMs <= nowMs && allowsCall(instance.breaker, nowMs);
  }

  begin(address: string): void {
    if (this.#byAddress.size >= 1_000) this.#forgetOld();
    let instance = this.#byAddress.get(address);
    if (!instance) {
      instance = { pending: 0, breaker: CLOSED, backOffUntilMs: 0 };
      this.#byAddress.set(address, instance);
    }
    instance.pending++;
    if (instance.breaker !== CLOSED) instance.breaker = breakerAfterStart(instance.breaker, this.#nowMs());
  }

  /** Records the end of an attempt. `retryAfterMs` is the delay that the instance requested. */
  end(address: string, outcome: Outcome, retryAfterMs = 0): void {
    const instance = this.#byAddress.get(address);
    if (!instance) return;
    instance.pending--;
    if (outcome === 'answered' && instance.breaker === CLOSED && retryAfterMs === 0) {
      instance.backOffUntilMs = 0;
      if (instance.pending === 0) this.#byAddress.delete(address);
      return;
    }
    const nowMs = this.#nowMs();
    const before = instance.breaker.kind;
    instance.breaker = breakerAfterEnd(instance.breaker, outcome, nowMs);
    if (instance.breaker.kind === 'open' && before !== 'open') totals.breakersOpened++;
    if (outcome === 'answered') instance.backOffUntilMs = retryAfterMs > 0 ? nowMs + retryAfterMs : 0;
    if (mayForget(instance, nowMs)) this.#byAddress.delete(address);
  }

  #forgetOld(): void {
    const nowMs = this.#nowMs();
    for (const [address, instance] of this.#byAddress) if (mayForget(instance, nowMs)) this.#byAddress.delete(address);
    // Instances that failed and were never called again would otherwise keep their open breakers forever.
    for (const [address, { pending }] of this.#byAddress) {
      if (this.#byAddress.size < 1_000) return;
      if (pending === 0) this.#byAddress.delete(address);
    }
  }
}

function mayForget({ pending, breaker, backOffUntilMs }: Instance, nowMs: number): boolean {
  return pending === 0 && backOffUntilMs <= nowMs && hasNoRecentFailures(breaker, nowMs);
}
