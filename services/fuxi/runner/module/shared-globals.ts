/** The globals that plain modules (users' modules without imports) share in one process, and the checks and cleanup needed between tasks. */

const TYPED_ARRAY_KINDS = [
  'Int8',
  'Uint8',
  'Uint8Clamped',
  'Int16',
  'Uint16',
  'Int32',
  'Uint32',
  'Float32',
  'Float64',
  'BigInt64',
  'BigUint64',
];
export const SHARED_GLOBALS = [
  ...['undefined', 'NaN', 'Infinity', 'isNaN', 'isFinite', 'parseInt', 'parseFloat', 'structuredClone', 'atob', 'btoa'],
  ...['encodeURI', 'decodeURI', 'encodeURIComponent', 'decodeURIComponent', 'URL', 'URLSearchParams', 'TextEncoder', 'TextDecoder'],
  ...['Object', 'Array', 'String', 'Number', 'Boolean', 'BigInt', 'Symbol', 'Date', 'RegExp', 'Promise', 'Math', 'JSON', 'Intl'],
  ...['Map', 'Set', 'WeakMap', 'WeakSet', 'Error', 'TypeError', 'RangeError', 'SyntaxError'],
  ...['Buffer', 'ArrayBuffer', 'DataView', ...TYPED_ARRAY_KINDS.map((name) => `${name}Array`)],
];

/** Instances of built-ins whose prototypes have no global name, such as iterators and generators. */
const samples = (): object[] => [
  ...[[], '', new Map(), new Set(), new URLSearchParams()].map((each) => each[Symbol.iterator]()),
  ''.matchAll(/^/g),
  function* () {},
  async function* () {},
  async () => {},
];

/** Takes a deep snapshot of the shared globals and the objects in `given`. @returns a function that checks that they are unchanged */
export function watchGlobals(given: readonly object[]): () => boolean {
  const all = globalThis as Record<string, unknown>;
  const objects = new Set<object>();
  const add = (value: unknown): unknown => Object(value) === value && objects.add(value as object);
  for (const name of SHARED_GLOBALS) add(all[name]);
  for (const object of [...samples(), ...given]) add(object);
  for (const object of objects) partsOf(object).forEach(add);
  const snapshot = (): unknown[] => [...SHARED_GLOBALS.map((name) => all[name]), ...[...objects].flatMap(partsOf)];
  const before = snapshot();
  return () => {
    const now = snapshot();
    return now.length === before.length && now.every((part, i) => Object.is(part, before[i]));
  };
}

/** Lists an object's prototype and own properties, without calling any getter. */
function partsOf(object: object): unknown[] {
  const parts: unknown[] = [Object.getPrototypeOf(object), Object.isExtensible(object)];
  for (const key of Reflect.ownKeys(object)) {
    const { value, get, set } = Object.getOwnPropertyDescriptor(object, key)!;
    parts.push(key, get ?? value, set);
  }
  return parts;
}

/**
 * Clears data of earlier tasks that a plain module could read: the last RegExp match, and Node's pool for small buffers. A new pool is zeroed,
 * because Tubo starts runners with `--zero-fill-buffers`.
 */
export function clearEarlierTaskData(): void {
  /^/.exec('');
  const { buffer } = Buffer.allocUnsafe(1);
  while (Buffer.allocUnsafe(1_024).buffer === buffer);
}
