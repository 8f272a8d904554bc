/**
 * The base class of errors that can be sent between processes. Each subsystem has one subclass with a closed list of codes.
 * Use these for expected errors, such as bad input, missing data or lack of space. For a bug, use an assert (see assert.ts), which stops the process.
 * The message starts with the code, so that it shows in logs, Temporal failures and terminals.
 */
export class FeitianError<Code extends string = string> extends Error {
  readonly code: Code;
  /** Machine-readable details (JSON values only). The message is for people. */
  readonly details: Readonly<Record<string, unknown>>;

  constructor(code: Code, message: string, options: { cause?: unknown; details?: Record<string, unknown> } = {}) {
    super(`${code}: ${message}`, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = new.target.name;
    this.code = code;
    this.details = options.details ?? {};
  }

  /** The message without its code. */
  get reason(): string {
    return this.message.startsWith(`${this.code}: `) ? this.message.slice(this.code.length + 2) : this.message;
  }
}

/** The name and constructor of an error class, to rebuild errors that were received from another process. */
export interface ErrorClass<E extends FeitianError = FeitianError> {
  readonly name: string;
  readonly codes: readonly string[];
  new (code: never, message: string, options?: { cause?: unknown; details?: Record<string, unknown> }): E;
}

export function hasCode(error: unknown, ...codes: string[]): error is FeitianError {
  return error instanceof FeitianError && codes.includes(error.code);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The message without the code of a FeitianError. */
export function reasonOf(error: unknown): string {
  return error instanceof FeitianError ? error.reason : messageOf(error);
}

/** Returns a `catch` handler that turns an error with one of these codes into undefined, and rethrows any other error. */
export function ignoreCodes(...codes: string[]): (error: unknown) => undefined {
  return (error) => {
    if (!hasCode(error, ...codes)) throw error;
  };
}

/** Returns the result of `read`, or `fallback` if it throws. `read` must be synchronous. */
export function tryOr<T, Fallback>(read: () => T, fallback: Fallback): T | Fallback {
  try {
    return read();
  } catch {
    return fallback;
  }
}

/** Whether the promise is fulfilled. Its error is dropped. */
export const succeeds = (work: Promise<unknown>): Promise<boolean> => work.then(() => true).catch(() => false);

/** Whether the synchronous `work` returns without an error. */
export const succeedsSync = (work: () => unknown): boolean => tryOr(() => void work(), false) !== false;
