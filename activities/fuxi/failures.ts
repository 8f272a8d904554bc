import { ApplicationFailure } from '@temporalio/activity';
import type { FuxiCode } from '../../services/fuxi/contract.ts';
import { PanguError } from '../../services/pangu/contract.ts';

/** Creates a non-retryable failure for one of Fuxi's activities to throw. Temporal's Web UI and clients show its message. */
export function refuse(code: FuxiCode, message: string, options: { cause?: unknown; details?: unknown[] } = {}): ApplicationFailure {
  return ApplicationFailure.create({
    nonRetryable: true,
    type: code,
    message,
    details: options.details ?? [],
    ...(options.cause instanceof Error ? { cause: options.cause } : {}),
  });
}

/** Turns Pangu's errors, except EIO, into job failures. Others, such as an unreachable server, are returned unchanged, so Temporal retries. */
export function asJobFailure(error: unknown, doing: string): unknown {
  if (!(error instanceof PanguError)) return error;
  if (error.code === 'EIO') return error;
  return refuse('StorageFailed', `${doing}: ${error.message}`, { cause: error });
}
