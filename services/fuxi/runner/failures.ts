/** Converts any error of an attempt into the FuxiError that its result contains. */

import { FeitianError, messageOf } from '../../base/errors.ts';
import { DatasetError } from '../../datasets/contract.ts';
import { suggestionOf } from '../../datasets/core/type-mismatch.ts';
import type { FailureFacts } from '../batch-contract.ts';
import { type FuxiCode, FuxiError } from '../contract.ts';
import { errorLineOf, exceptionLineOf } from '../core/node/error-line.ts';
import { isAboutKeptFile } from '../core/reuse/kept-outputs.ts';

/** Bytes of standard error that a failure message includes. */
export const STDERR_TAIL_BYTES = 4096;
const HEADLINE_LENGTH_MAX = 500;

/** Operating-system errors that are caused by the host's disk or limits, not by the program. */
const DISK_CODES = ['ENOSPC', 'EDQUOT', 'EROFS', 'EMFILE', 'ENFILE'];

/** Wraps an error as `StorageFailed`; a FuxiError or DatasetError keeps its code. `doing` completes the message "could not …". */
export function storageFailure(error: unknown, doing: string): FuxiError {
  if (error instanceof FuxiError) return error;
  if (error instanceof DatasetError) return new FuxiError(error.code, error.reason, { cause: error, details: error.details });
  return new FuxiError('StorageFailed', `could not ${doing}: ${messageOf(error)}`, { cause: error });
}

/** Converts any error. Unknown errors count as failures of the program. */
export function attemptFailure(error: unknown): FuxiError {
  if (error instanceof FuxiError) return error;
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  if (code !== undefined && DISK_CODES.includes(code))
    return new FuxiError('StorageFailed', `this host: ${messageOf(error)}`, { cause: error });
  if (error instanceof FeitianError) return storageFailure(error, 'continue');
  return new FuxiError('ProgramFailed', `${messageOf(error)}${sourceLocationOf(error)}`, { cause: error });
}

export const failureFacts = (failure: FuxiError): FailureFacts => ({
  hasNoErrorText: failure.details.hasNoErrorText === true,
  isKeptOutputLost: isAboutKeptFile(failure),
  hasProgressed: failure.details.hasProgressed === true || undefined,
  suggestion: suggestionOf(failure),
});

/** The innermost file and line of a module in the stack, such as ` (map.ts:3)`. */
function sourceLocationOf(error: unknown): string {
  const frames = error instanceof Error ? (error.stack ?? '').split('\n').filter((line) => line.trimStart().startsWith('at ')) : [];
  const location = /([^/\\(\s]+\.[cm]?[jt]sx?):(\d+):\d+\)?$/.exec(frames[0] ?? '');
  return location ? ` (${location[1]}:${location[2]})` : '';
}

/**
 * Builds a failure from `tail`, the end of a program's stderr. The message is `summary: error`, then the whole tail if it is longer.
 * @param stdout the end of its logged standard output, which is quoted instead if only that has the error
 */
export function withStandardError(
  code: FuxiCode,
  summary: string,
  tail: string,
  details: Record<string, unknown> = {},
  stdout = '',
): FuxiError {
  const [errors, output] = [tail.trimEnd(), stdout.trimEnd()];
  const isInOutput = errors === '' || (!exceptionLineOf(errors) && exceptionLineOf(output));
  const [text, source] = isInOutput ? [output, 'output'] : [errors, 'error'];
  const line = errorLineOf(text).slice(0, HEADLINE_LENGTH_MAX);
  const message = text === '' ? summary : `${summary}: ${line}`;
  return new FuxiError(code, line === text ? message : `${message}\nend of standard ${source}:\n${text}`, {
    details: { ...details, stderr: errors },
  });
}
