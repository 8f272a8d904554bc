/**
 * Writes the guard's decisions to the process's own log, which can be read while the cluster's audit log (services/audit) is down. The lines never
 * contain tokens, proofs or keys, only fingerprints.
 *
 * Its growth is bounded. A refusal is written at once, and its repeats are counted ("and 312 more"). Allowed calls are written only at the log level
 * `debug`, because even an idle cluster's processes call each other all the time. They are counted by caller, method, operation and the prefix of the
 * allowing capability, and written once per interval. If an interval has too many lines, the rest is summed up in one line.
 */
import { type Clock, systemClock } from '../base/clock.ts';
import type { Logger } from '../base/log.ts';
import { RateLimitedLog } from '../base/rate-limited-log.ts';
import type { Caller } from '../kuafu/guard-contract.ts';
import type { ZhongkuiError } from './contract.ts';
import { truncate } from './core/resource.ts';

export interface Audit {
  admitted(caller: Caller): void;
  /** A connection's credentials were rejected. `admitted` is the opposite; `allowed` and `refused` are about single calls. */
  rejected(error: ZhongkuiError): void;
  allowed(caller: Caller, method: string, operation: string, prefix: string): void;
  refused(caller: Caller, method: string, operation: string, resource: string, reason: string): void;
}

export const NO_AUDIT: Audit = { admitted() {}, rejected() {}, allowed() {}, refused() {} };

export interface AuditOptions {
  log: Logger;
  clock?: Clock;
  /** @default 10_000 */
  intervalMs?: number;
}

export interface OpenAudit extends Audit {
  /** Writes everything that was counted so far. */
  flush(): void;
  close(): void;
}

/** Maximum number of lines of each kind per interval. */
const LINES_MAX = 500;

interface Calls {
  readonly fields: Record<string, unknown>;
  count: number;
}

export function createAudit({ log, clock = systemClock, intervalMs = 10_000 }: AuditOptions): OpenAudit {
  const closing = new AbortController();
  const calls = new CallCounts();
  const refusals = new RateLimitedLog('zhongkui.refused', log);
  const rejections = new RateLimitedLog('zhongkui.turned-away', log);
  const admissions = new RateLimitedLog('zhongkui.admitted', log);
  const logsAllowed = log.isLevelEnabled('debug');
  let isFlushScheduled = false;

  const flush = (): void => {
    for (const { fields, count } of calls.drain()) log.debug({ ...fields, calls: count, allowed: true }, 'zhongkui.allowed');
    for (const repeats of [refusals, rejections, admissions]) repeats.flush();
  };
  /** The timer runs only while there is something to write. */
  const scheduleFlush = (): void => {
    if (isFlushScheduled || closing.signal.aborted) return;
    isFlushScheduled = true;
    const done = (): void => {
      isFlushScheduled = false;
      flush();
    };
    clock.sleep(intervalMs, closing.signal, { ref: false }).then(done, () => {});
  };

  return {
    admitted(caller) {
      admissions.record(`${caller.name} ${caller.key}`, 'info', callerFields(caller));
      scheduleFlush();
    },
    rejected({ code, reason }) {
      rejections.record(code, 'warn', { allowed: false, code, reason: truncate(reason) });
      scheduleFlush();
    },
    allowed(caller, method, operation, prefix) {
      if (!logsAllowed) return;
      calls.count(caller, method, operation, prefix);
      if (!isFlushScheduled) scheduleFlush();
    },
    refused(caller, method, operation, resource, reason) {
      const fields = {
        ...callerFields(caller),
        method: truncate(method),
        operation: truncate(operation),
        resource: truncate(resource),
        allowed: false,
        reason: truncate(reason),
      };
      refusals.record(`${caller.name} ${caller.key} ${fields.method} ${fields.operation}`, 'warn', fields);
      scheduleFlush();
    },
    flush,
    close() {
      closing.abort();
      flush();
    },
  };
}

/** Log fields for a caller. The name in a delegated token is chosen by the delegator, so the original identity is logged too. */
const callerFields = ({ name, from, key }: Caller) => ({ who: name, ...(from === undefined ? {} : { from }), key });

/** Counts allowed calls. The outer key is the caller object, which all calls of a connection share, so counting a call creates no strings. */
class CallCounts {
  #byCaller = new Map<Caller, Map<string, Calls[]>>();
  #size = 0;
  #others = 0;
  /** The last counted call, because most calls are like the one before. */
  #last: { caller: Caller; method: string; operation: string; prefix: string; calls: Calls } | undefined;

  count(caller: Caller, method: string, operation: string, prefix: string): void {
    const last = this.#last;
    if (last && last.caller === caller && last.method === method && last.operation === operation && last.prefix === prefix) {
      last.calls.count++;
      return;
    }
    const known = this.#byCaller.get(caller)?.get(method);
    if (known)
      for (const calls of known) {
        if (calls.fields.operation !== operation || calls.fields.prefix !== prefix) continue;
        calls.count++;
        this.#last = { caller, method, operation, prefix, calls };
        return;
      }
    this.#add(caller, method, operation, prefix);
  }

  #add(caller: Caller, method: string, operation: string, prefix: string): void {
    if (this.#size >= LINES_MAX) {
      this.#others++;
      return;
    }
    this.#size++;
    let methods = this.#byCaller.get(caller);
    if (!methods) this.#byCaller.set(caller, (methods = new Map()));
    const calls = { fields: { ...callerFields(caller), method, operation, prefix }, count: 1 };
    const known = methods.get(method);
    if (known) known.push(calls);
    else methods.set(method, [calls]);
  }

  drain(): Calls[] {
    const all = [...this.#byCaller.values()].flatMap((methods) => [...methods.values()].flat());
    if (this.#others > 0) all.push({ fields: { others: true }, count: this.#others });
    this.#byCaller = new Map();
    this.#last = undefined;
    this.#size = 0;
    this.#others = 0;
    return all;
  }
}
