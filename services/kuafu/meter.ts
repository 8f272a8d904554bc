import { DurationHistogram } from '../base/durations.ts';
import { FeitianError } from '../base/errors.ts';

/**
 * Kuafu's counters in this process. A call takes tens of microseconds, so counting it only increments fields of an object that the caller already
 * has. metrics.ts describes the metrics, and report-metrics.ts reads the counters on request. No metrics library is loaded here, because containers
 * and commands make calls too, and start often.
 */
export type Side = 'client' | 'server';

/** Counters for the calls of one method, on the client or the server side. */
export class CallMeter {
  readonly side: Side;
  readonly service: string;
  readonly method: string;
  ok = 0;
  readonly failures = new Map<string, number>();
  /** Failures that never reached a handler, by code. Only servers count them. */
  readonly refusals = new Map<string, number>();
  readonly durations = new DurationHistogram();
  /** Bytes of bodies and attachments that this side has received and sent. */
  bytesIn = 0;
  bytesOut = 0;
  /** Messages received and sent. Only streams have any. */
  messagesIn = 0;
  messagesOut = 0;
  /** Stream sends that are waiting for flow-control credit, those that have waited, and their total waiting time. */
  creditWaiting = 0;
  creditWaits = 0;
  creditWaitedMs = 0;

  constructor(side: Side, service: string, method: string) {
    this.side = side;
    this.service = service;
    this.method = method;
  }

  succeeded(tookMs: number): void {
    this.ok++;
    this.durations.observe(tookMs);
  }

  failed(code: string, tookMs: number): void {
    this.failures.set(code, (this.failures.get(code) ?? 0) + 1);
    this.durations.observe(tookMs);
  }

  refused(code: string): void {
    this.refusals.set(code, (this.refusals.get(code) ?? 0) + 1);
    this.failed(code, 0);
  }

  sent(bytes: number): void {
    this.bytesOut += bytes;
  }

  received(bytes: number): void {
    this.bytesIn += bytes;
  }
}

/** The meters of all clients and servers in this process. */
export const meters: CallMeter[] = [];
const byName = new Map<string, CallMeter>();

export function meterOf(side: Side, service: string, method: string): CallMeter {
  const name = `${side} ${service} ${method}`;
  let meter = byName.get(name);
  if (!meter) {
    meter = new CallMeter(side, service, method);
    byName.set(name, meter);
    meters.push(meter);
  }
  return meter;
}

/** Process-wide totals: unread stream bytes, bytes of frames over TCP, calls in flight at servers, and open connections. */
export const totals = {
  unreadBytes: 0,
  bytesIn: 0,
  bytesOut: 0,
  callsInFlight: 0,
  clientConnections: 0,
  serverConnections: 0,
  /** How often an instance was avoided because of failures. */
  breakersOpened: 0,
};

/** The code under which a failed call is counted. An unexpected error of a handler is sent as `Internal`, so both sides count it as that. */
export function codeOf(error: unknown): string {
  return error instanceof FeitianError ? error.code : 'Internal';
}
