import { NuwaError, TRANSACTION_OPERATIONS_MAX, VALUE_BYTES_MAX } from '../contract.ts';

/**
 * Run-time type checks of the client's arguments, for callers without TypeScript. Each public method checks its arguments first, so that a mistake is
 * reported like any other error, by the method that was called and without calling a server. Only types are checked here. The servers check values,
 * such as the syntax of a path.
 */
type ArgumentType = 'boolean' | 'string' | 'integer' | 'positive' | 'signal' | 'mode';
type OptionTypes = Readonly<Record<string, ArgumentType>>;

export const READ_OPTIONS = { stale: 'boolean' } as const satisfies OptionTypes;
export const PAGE_OPTIONS = { ...READ_OPTIONS, after: 'string', limit: 'positive' } as const satisfies OptionTypes;
export const SET_OPTIONS = { version: 'integer' } as const satisfies OptionTypes;
export const DELETE_OPTIONS = { version: 'integer', recursive: 'boolean' } as const satisfies OptionTypes;
export const CREATE_OPTIONS = {
  ephemeral: 'boolean',
  sequential: 'boolean',
  parents: 'boolean',
  container: 'boolean',
  ttlMs: 'positive',
} as const satisfies OptionTypes;
export const FOLLOW_OPTIONS = { recursive: 'boolean', signal: 'signal' } as const satisfies OptionTypes;
export const WATCH_OPTIONS = { ...FOLLOW_OPTIONS, afterRevision: 'integer' } as const satisfies OptionTypes;
export const WAIT_OPTIONS = { signal: 'signal' } as const satisfies OptionTypes;
export const LOCK_OPTIONS = { ...WAIT_OPTIONS, mode: 'mode', holder: 'string' } as const satisfies OptionTypes;
export const CONNECT_OPTIONS = {
  cluster: 'string',
  creator: 'string',
  ttlMs: 'integer',
  timeoutMs: 'integer',
} as const satisfies OptionTypes;

const OPERATIONS: Readonly<Record<string, OptionTypes>> = {
  create: CREATE_OPTIONS,
  set: SET_OPTIONS,
  delete: DELETE_OPTIONS,
  check: { version: 'integer', createRevision: 'integer', absent: 'boolean' },
};

export function assertPath(path: string): void {
  if (typeof path !== 'string') throw badArguments(`a path must be a string, not ${describe(path)}`);
}

/** Errors: ValueTooLarge. Like all checks here, it throws BadArguments for a wrong type. */
export function assertValue(value: Uint8Array): void {
  if (!(value instanceof Uint8Array)) throw badArguments(`a value must be a Uint8Array, not ${describe(value)}`);
  if (value.length > VALUE_BYTES_MAX) throw new NuwaError('ValueTooLarge', `${value.length} bytes, the limit is ${VALUE_BYTES_MAX}`);
}

export function assertOptions(options: object | undefined, shape: OptionTypes): void {
  if (options === undefined) return;
  if (typeof options !== 'object' || options === null) throw badArguments(`options must be an object, not ${describe(options)}`);
  for (const field in shape) {
    const value: unknown = (options as Record<string, unknown>)[field];
    if (value !== undefined && !hasType(value, shape[field]!))
      throw badArguments(`${field} must be ${EXPECTED[shape[field]!]}, not ${describe(value)}`);
  }
}

export function assertOperations(operations: readonly unknown[]): void {
  if (!Array.isArray(operations)) throw badArguments(`operations must be an array, not ${describe(operations)}`);
  const { length } = operations;
  if (length < 1 || length > TRANSACTION_OPERATIONS_MAX)
    throw badArguments(`a transaction must have 1 to ${TRANSACTION_OPERATIONS_MAX} operations, not ${length}`);
  for (const operation of operations) {
    if (typeof operation !== 'object' || operation === null)
      throw badArguments(`an operation must be an object, not ${describe(operation)}`);
    const shape = Object.hasOwn(OPERATIONS, operation.kind) ? OPERATIONS[operation.kind] : undefined;
    if (!shape)
      throw badArguments(`the kind of an operation must be one of ${Object.keys(OPERATIONS).join(', ')}, not ${describe(operation.kind)}`);
    assertPath(operation.path);
    if (operation.kind === 'create' || operation.kind === 'set') assertValue(operation.value);
    assertOptions(operation, shape);
  }
}

export function assertName(what: string, name: string): void {
  if (typeof name !== 'string') throw badArguments(`the name of ${what} must be a string, not ${describe(name)}`);
}

export function assertConnect(options: { addresses: readonly string[]; cluster: string; creator: string }): void {
  if (options === undefined) throw badArguments('options are missing: addresses, cluster and creator');
  assertOptions(options, CONNECT_OPTIONS);
  const { addresses, cluster, creator } = options;
  if (!Array.isArray(addresses) || !addresses.every((address) => typeof address === 'string'))
    throw badArguments(
      `addresses must be an array of strings, not ${Array.isArray(addresses) ? 'an array with other values' : describe(addresses)}`,
    );
  if (addresses.length === 0) throw badArguments('addresses is empty');
  assertName('a cluster', cluster);
  assertName('a creator', creator);
}

const EXPECTED: Readonly<Record<ArgumentType, string>> = {
  boolean: 'true or false',
  string: 'a string',
  integer: 'a whole number',
  positive: 'a whole number above 0',
  signal: 'an AbortSignal',
  mode: 'exclusive or shared',
};

function hasType(value: unknown, kind: ArgumentType): boolean {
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

function badArguments(why: string): NuwaError {
  return new NuwaError('BadArguments', why);
}
