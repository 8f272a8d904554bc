import { type ErrorClass, FeitianError } from '../../base/errors.ts';
import { KUAFU_CODES, type KuafuCode, KuafuError, type ServiceContract } from '../contract.ts';

/** The bodies of Kuafu's frames: the hello (handshake), requests and errors. Each `parse…` returns undefined for an invalid body. */
export const MAGIC = 'kuafu';
export const VERSION = 2;

/** Initial flow-control window of each stream. */
export const WINDOW_BYTES = 256 * 1024;

export interface Hello {
  magic: typeof MAGIC;
  version: number;
  /** How many bytes each stream may send before it gets the first credit. */
  windowBytes: number;
  /** Only from a server that authenticates callers: its cluster, and the nonce of this connection's challenge. */
  cluster?: string;
  nonce?: Uint8Array;
}

/** No window is larger than this. A peer that announces more is faulty or malicious. */
const HELLO_WINDOW_BYTES_MAX = 64 * 1024 * 1024;

/** Returns a description of the error in the peer's hello, or undefined. */
export function helloProblem(body: unknown): string | undefined {
  if (!isRecord(body) || body.magic !== MAGIC) return 'the peer does not speak Kuafu';
  if (body.version !== VERSION) return `the peer speaks version ${formatValue(body.version)} of Kuafu, here it is ${VERSION}`;
  if (windowOf(body) === undefined) return `the peer's streams begin with a window of ${formatValue(body.windowBytes)} bytes`;
  return undefined;
}

/** Reads from a hello how much each stream may send to that peer before it gets the first credit. Returns undefined if the hello is invalid. */
export function windowOf(body: unknown): number | undefined {
  const { windowBytes = WINDOW_BYTES } = body as Partial<Hello>;
  return Number.isInteger(windowBytes) && windowBytes >= 0 && windowBytes <= HELLO_WINDOW_BYTES_MAX ? windowBytes : undefined;
}

/** `remainingMs`: how long the caller will still wait. `request` is nil if only a trace follows. `trace`: an optional W3C traceparent. */
export type RequestBody = [service: string, method: string, remainingMs: number, request?: unknown, trace?: string];

/** Describes an invalid remaining time. Clients in some languages send numbers like 2^63, which arrive as BigInt. */
export function remainingProblem(remainingMs: number): string | undefined {
  if (Math.abs(remainingMs) <= Number.MAX_SAFE_INTEGER) return undefined;
  return `malformed: ${remainingMs} as the milliseconds that are left; they are less than 2^53, and 2^48 is no deadline`;
}

/** The remaining time is not range-checked here; see `remainingProblem`. */
export function parseRequest(body: unknown): RequestBody | undefined {
  if (!Array.isArray(body) || body.length < 3 || body.length > 5) return undefined;
  const [service, method, left, request, trace] = body;
  const remainingMs = typeof left === 'bigint' ? Number(left) : left;
  if (typeof service !== 'string' || typeof method !== 'string' || typeof remainingMs !== 'number' || !Number.isFinite(remainingMs))
    return undefined;
  if (trace === undefined) return left === remainingMs ? (body as RequestBody) : [service, method, remainingMs, request];
  return typeof trace === 'string' ? [service, method, remainingMs, request ?? undefined, trace] : undefined;
}

export interface ErrorBody {
  name: string;
  code: string;
  reason: string;
  details: Record<string, unknown>;
}

/**
 * Converts a handler's error for the wire. Typed errors are sent as they are. Any other error is hidden from the caller, who may be untrusted and
 * gets only `logged`, the id of the entry in the server's log.
 */
export function errorToBody(error: unknown, logged: string): ErrorBody {
  if (error instanceof FeitianError) return { name: error.name, code: error.code, reason: error.reason, details: error.details };
  const reason = `internal error; see entry ${logged} in the server's log`;
  return { name: KuafuError.name, code: 'Internal', reason, details: { logged } };
}

/** Returns the contract's own error class if the body names it, so that errors are caught as for a local call; otherwise a KuafuError. */
export function errorFromBody(body: unknown, contract: ServiceContract): FeitianError {
  if (!isRecord(body) || typeof body.name !== 'string' || typeof body.code !== 'string') {
    return new KuafuError('Internal', 'the server answered with an invalid error');
  }
  const { name, code } = body;
  const reason = typeof body.reason === 'string' ? body.reason : '';
  const details = isRecord(body.details) ? body.details : {};
  const errors: ErrorClass = contract.errors;
  if (name === errors.name && errors.codes.includes(code)) return new errors(code as never, reason, { details });
  if (name === KuafuError.name && isKuafuCode(code)) return new KuafuError(code, reason, { details });
  return new KuafuError('Internal', `${name}: ${code}: ${reason}`, { details: { ...details, error: { name, code } } });
}

/** Whether the error shows that the call never reached a handler, so that any method may be retried. */
export function neverRan(error: unknown): boolean {
  return error instanceof KuafuError && (error.code === 'Overloaded' || error.details.notRun === true);
}

function isKuafuCode(code: string): code is KuafuCode {
  return (KUAFU_CODES as readonly string[]).includes(code);
}

/** Formats a value for an error message, with strings in quotes to distinguish "2" from 2. */
function formatValue(value: unknown): string {
  return typeof value === 'string' ? `"${value}"` : String(value);
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
