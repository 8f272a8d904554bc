/** Output and errors of all commands: results go to stdout, errors to stderr with a hint. Exit code 0 is success, 1 failure, 2 wrong usage. */
import { FeitianError, messageOf } from '../../services/base/errors.ts';
import { STATUS } from '../errors.ts';
import { sanitizeText } from './sanitize.ts';

export class UsageError extends Error {}

/** For a failure that has already been printed: only sets exit code 1. */
export class SilentFailure extends Error {}

/** Advice that is appended to an error message, by error code. */
const HINTS: Readonly<Record<string, string>> = {
  ENOENT: 'see what is there with: feitian fs ls',
  EEXIST: 'remove it first, or choose another name',
  ENOTEMPTY: 'to remove everything in it: feitian fs rm -r',
  EISDIR: 'give the path of a file',
  ENOSPC:
    'add disks, or delete files permanently, which frees their space within a minute: feitian fs rm --skip-trash, feitian fs trash empty',
  EDQUOT: 'see the limits with: feitian fs quota ls',
  ENOTDIR: 'a part of the path is a file, not a directory',
  ENAMETOOLONG: 'names have up to 255 bytes, paths up to 4096',
  EBUSY: 'another client is writing to it; try again when it is closed',
  EIO: 'see what is lost with: feitian fs fsck',
  ENODATA: 'see what is there with: feitian fs attr ls',
  Unavailable: 'see which processes run with: feitian status',
  DeadlineExceeded: 'see which processes run with: feitian status',
  Unimplemented: 'see what is there with: feitian rpc ls <address>',
  NoNode: 'see what is there with: feitian nuwa ls',
  NotEmpty: 'add --recursive to remove it with everything below it',
  NodeExists: 'change it with: feitian nuwa set',
  BadVersion: 'see its version with: feitian nuwa get --json',
  BadPath: 'paths are /a/b',
  Compacted: 'see what is there with: feitian nuwa ls -l; without --after, the watch starts now',
  Unwritable: 'free space on its disk, then restart that server',
  NotLeader: 'see who leads with: feitian nuwa status',
  BadMembers: 'see who is in the group with: feitian nuwa members',
};

/** Wraps a command's handler for commander's `action`: prints any error with a hint, and sets the exit code. */
export function action<Args extends unknown[]>(run: (...args: Args) => Promise<void>): (...args: Args) => Promise<void> {
  return async (...args) => {
    try {
      await run(...args);
    } catch (error) {
      process.exitCode = error instanceof UsageError ? 2 : 1;
      if (!(error instanceof SilentFailure)) process.stderr.write(`feitian: ${withNpxPrefix(sanitizeText(describeError(error)))}\n`);
    }
  };
}

/** Rewrites `feitian …` commands in a text to `npx feitian …` when run through npx, where `feitian` is usually not on the PATH. */
export function withNpxPrefix(text: string): string {
  return process.env.npm_command === 'exec' ? text.replace(/(?<!npx )\bfeitian (?=[a-z])/g, 'npx feitian ') : text;
}

/** Temporal's client wraps the refusals of guard-client.ts and of the gate as unexpected errors. */
export const isWrappedRefusal = (error: unknown): error is Error =>
  error instanceof Error &&
  error.name === 'ServiceError' &&
  (error.cause instanceof FeitianError || gateRefusal(error.cause) !== undefined);

function gateRefusal(error: unknown): FeitianError | undefined {
  const { code, details } = (error ?? {}) as { code?: unknown; details?: string };
  const name = (['PermissionDenied', 'Unauthenticated'] as const).find((each) => STATUS[each] === code);
  return name && typeof details === 'string' ? new FeitianError(name, details) : undefined;
}

const hintFor = ({ code, details }: FeitianError): string | undefined =>
  code === 'Unauthenticated' && details.isAnonymous ? 'set FEITIAN_IDENTITY to your key file' : HINTS[code];

export function describeError(error: unknown): string {
  if (isWrappedRefusal(error)) return describeError(error.cause);
  const refusal = gateRefusal(error);
  if (refusal) return describeError(refusal);
  const hint = error instanceof FeitianError ? hintFor(error) : undefined;
  const message = `${messageOf(error)}${temporalCause(error)}`;
  return hint ? `${message} (${hint})` : message;
}

/** The message of a Temporal client error only says which call failed. The reason is in its cause. */
function temporalCause(error: unknown): string {
  if (!(error instanceof Error) || error.name !== 'ServiceError' || !(error.cause instanceof Error)) return '';
  const { details } = error.cause as { details?: string };
  return `: ${details || error.cause.message}`;
}

export function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

export function printJson(value: unknown): void {
  process.stdout.write(`${JSON.stringify(value, null, 2)}\n`);
}

/** Writes progress or a remark to standard error. */
export const say = (line: string): void => void process.stderr.write(`${withNpxPrefix(sanitizeText(line))}\n`);
