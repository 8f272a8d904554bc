import { randomBytes } from 'node:crypto';
import { FeitianError } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { encodeBody } from '../codec.ts';
import { KuafuError } from '../contract.ts';
import { errorToBody } from '../core/messages.ts';

/** Logs an error other than a FeitianError, because its details are hidden from the RPC's caller. Returns the log entry's id, or '' if not logged. */
export function logHiddenError(log: Logger, reported: unknown, cause: unknown, event: string, fields: object): string {
  if (reported instanceof FeitianError) return '';
  const logId = randomBytes(6).toString('hex');
  log.error({ err: cause, logged: logId, ...fields }, event);
  return logId;
}

/** The body of an error frame. `logId` is what `logHiddenError` returned. */
export function encodeError(error: unknown, logId: string): Buffer {
  const body = errorToBody(error, logId);
  try {
    return encodeBody(body);
  } catch {
    return encodeBody({ ...body, details: {} }); // the details cannot be encoded
  }
}

/**
 * Converts `Unauthenticated` from a handler's own downstream call to `Internal`. Otherwise the caller would conclude that its own credentials were
 * rejected and that its call did not run.
 */
export function maskDownstreamAuthError(error: unknown): unknown {
  if (!(error instanceof KuafuError) || error.code !== 'Unauthenticated') return error;
  return new KuafuError('Internal', `a call by the handler was refused: ${error.message}`, { cause: error });
}
