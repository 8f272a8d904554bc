import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import type { RateLimitedLog } from '../../base/rate-limited-log.ts';
import type { Alarm } from '../alarm.ts';
import type { Implementation } from '../contract.ts';
import type { UnreadBudget } from '../core/credit.ts';
import type { PartialFrameBudget } from '../core/partial-frame-budget.ts';
import type { UnsentBudget } from '../core/unsent.ts';
import type { CallMeter } from '../meter.ts';
import type { Admission, CalledMethod } from './admission.ts';
import type { ServerConnection } from './connection.ts';

/** A method of a service, with everything that a call needs in one lookup. */
export interface ServedMethod extends CalledMethod {
  readonly handler: Implementation['handlers'][string];
  readonly meter: CallMeter;
}
export type ServedMethods = ReadonlyMap<string, ServedMethod>;

/** State that the connections of one server share. */
export interface ServerShared {
  readonly services: ReadonlyMap<string, ServedMethods>;
  readonly callsPerConnectionMax: number;
  readonly callsMax: number;
  readonly requestBytesMax: number;
  readonly retryAfterMs: number;
  readonly clock: Clock;
  readonly alarm: Alarm;
  readonly log: Logger;
  /** Log of protocol violations, with repeats aggregated. */
  readonly violations: RateLimitedLog;
  /** Authorizes calls. Undefined: everybody may call everything. */
  readonly admission: Admission | undefined;
  /** Running calls on all connections. */
  calls: number;
  requestBytes: number;
  /** Memory budget for the unread messages of streams. */
  readonly unread: UnreadBudget;
  /** Memory budget for partly received frames. */
  readonly partialFrames: PartialFrameBudget;
  /** Memory budget for replies and messages that peers have not read. */
  readonly unsent: UnsentBudget;
  closed(connection: ServerConnection): void;
}
