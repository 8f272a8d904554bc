import { NuwaError, TRANSACTION_OPERATIONS_MAX, VALUE_BYTES_MAX } from '../contract.ts';

/**
 * Run-time type checks of the client's arguments, for callers without TypeScript. Each public method checks its arguments first, so that a mistake is
 * reported like any other error, by the method that was called and without calling a server. Only types are checked here. The servers check values,
 * such as the syntax of a path.
 */
type Kind = 'boolean' | 'string' | 'integer' | 'positive' | 'signal' | 'mode';
type Shape = Readonly<Record<string, Kind>>;

export const READ = { stale: 'boolean' } as const satisfies Shape;
export const PAGE = { ...READ, after: 'string', limit: 'positive' } as const satisfies Shape;
export const SET = { version: 'integer' } as const satisfies Shape;
export const DELETE = { version: 'integer', recursive: 'boolean' } as const satisfies Shape;
export const CREATE = {
  ephemeral: 'boolean',
  sequential: 'boolean',
  parents: 'boolean',
  container: 'boolean',
  ttlMs: 'positive',
} as const satisfies Shape;
export const FOLLOW = { recursive: 'boolean', signal: 'signal' } as const satisfies Shape;
export const WATCH = { ...FOLLOW, afterRevision: 'integer' } as const satisfies Shape;
export const WAIT = { signal: 'signal' } as const satisfies Shape;
export const LOCK = { ...WAIT, mode: 'mode', holder: 'string' } as const satisfies Shape;
export const CONNECT = { cluster: 'string', creator: 'string', ttlMs: 'integer', timeoutMs: 'integer' } as const satisfies Shape;

const OPERATIONS: Readonly<Record<string, Shape>> = {
  create: CREATE,
  set: SET,
  delete: DELETE,
  check: { version: 'integer', createRevision: 'integer', absent: 'boolean' },
};

export function assertPath(path: string): void {
  if (typeof path !== 'string') throw bad(`a path must be a string, not ${describe(path)}`);
}

/** Errors: ValueTooLarge. Like all checks here, it throws BadArguments for a wrong type. */
export function assertValue(value: Uint8Array): void {
  if (!(value instanceof Uint8Array)) throw bad(`a value must be a Uint8Array, not ${describe(value)}`);
  if (value.length > VALUE_BYTES_MAX) throw new NuwaError('ValueTooLarge', `${value.length} bytes, the limit is ${VALUE_BYTES_MAX}`);
}

/** Checks the type of each option that is present. */
export function assertOptions(options: object | undefined, shape: Shape): void {
  if (options === undefined) return;
  if (typeof options !== 'object' || options === null) throw bad(`options must be an object, not ${describe(options)}`);
  for (const field in shape) {
    const value: unknown = (options as Record<string, unknown>)[field];
    if (value !== undefined && !hasKind(value, shape[field]!))
      throw bad(`${field} must be ${EXPECTED[shape[field]!]}, not ${describe(value)}`);
  }
}

export function assertOperations(operations: readonly unknown[]): void {
  if (!Array.isArray(operations)) throw bad(`operations must be an array, not ${describe(operations)}`);
  const { length } = operations;
  if (length < 1 || length > TRANSACTION_OPERATIONS_MAX)
    throw bad(`a transaction must have 1 to ${TRANSACTION_OPERATIONS_MAX} operations, not ${length}`);
  for (const operation of operations) {
    if (typeof operation !== 'object' || operation === null) throw bad(`an operation must be an object, not ${describe(operation)}`);
    const shape = Object.hasOwn(OPERATIONS, operation.kind) ? OPERATIONS[operation.kind] : undefined;
    if (!shape) throw bad(`the kind of an operation must be one of ${Object.keys(OPERATIONS).join(', ')}, not ${describe(operation.kind)}`);
    assertPath(operation.path);
    if (operation.kind === 'create' || operation.kind === 'set') assertValue(operation.value);
    assertOptions(operation, shape);
  }
}

export function assertName(what: string, name: string): void {
  if (typeof name !== 'string') throw bad(`the name of ${what} must be a string, not ${describe(name)}`);
}

export function assertConnect(options: { addresses: readonly string[]; cluster: string; creator: string }): void {
  if (options === undefined) throw bad('options are missing: addresses, cluster and creator');
  assertOptions(options, CONNECT);
  const { addresses, cluster, creator } = options;
  if (!Array.isArray(addresses) || !addresses.every((address) => typeof address === 'string'))
    throw bad(
      `addresses must be an array of strings, not ${Array.isArray(addresses) ? 'an array with other values' : describe(addresses)}`,
    );
  if (addresses.length === 0) throw bad('addresses is empty');
  assertName('a cluster', cluster);
  assertName('a creator', creator);
}

const EXPECTED: Readonly<Record<Kind, string>> = {
  boolean: 'true or false',
  string: 'a string',
  integer: 'a whole number',
  positive: 'a whole number above 0',
  signal: 'an AbortSignal',
  mode: 'exclusive or shared',
};

function hasKind(value: unknown, kind: Kind): boolean {
  if (kind === 'integer') return Number.isSafeInteger(value);
  if (kind === 'positive') return Number.isSafeInteger(value) && (value as number) > 0;
  if (kind === 'signal') return value instanceof AbortSignal;
  if (kind === 'mode') return value === 'exclusive' || value === 'shared';
  return typeof value === kind;
}

function describe(value: unknown): string {
  if (value === null || typeof value === 'number') return String(value);
  if (typeof value === 'string') return JSON.stringify(value.slice(0, 40));
  return Array.isArray(value) ? 'an array' : typeof value;
}

function bad(why: string): NuwaError {
  return new NuwaError('BadArguments', why);
}
