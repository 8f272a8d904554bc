/** The globals that plain modules share with each other (plain-module.ts), and what must be done about them between two tasks. */

const NUMBERS = ['Int8', 'Uint8', 'Uint8Clamped', 'Int16', 'Uint16', 'Int32', 'Uint32', 'Float32', 'Float64', 'BigInt64', 'BigUint64'];
export const SHARED_GLOBALS = [
  ...['undefined', 'NaN', 'Infinity', 'isNaN', 'isFinite', 'parseInt', 'parseFloat', 'structuredClone', 'atob', 'btoa'],
  ...['encodeURI', 'decodeURI', 'encodeURIComponent', 'decodeURIComponent', 'URL', 'URLSearchParams', 'TextEncoder', 'TextDecoder'],
  ...['Object', 'Array', 'String', 'Number', 'Boolean', 'BigInt', 'Symbol', 'Date', 'RegExp', 'Promise', 'Math', 'JSON', 'Intl'],
  ...['Map', 'Set', 'WeakMap', 'WeakSet', 'Error', 'TypeError', 'RangeError', 'SyntaxError'],
  ...['Buffer', 'ArrayBuffer', 'DataView', ...NUMBERS.map((name) => `${name}Array`)],
];

/** Their prototypes have no global name. */
const samples = (): object[] => [
  ...[[], '', new Map(), new Set(), new URLSearchParams()].map((each) => each[Symbol.iterator]()),
  ''.matchAll(/^/g),
  function* () {},
  async function* () {},
  async () => {},
];

/**
 * Notes what the shared globals, the objects in `given`, and all objects below them are now.
 * @returns a function that says whether that still holds
 */
export function watchGlobals(given: readonly object[]): () => boolean {
  const all = globalThis as Record<string, unknown>;
  const objects = new Set<object>();
  const add = (value: unknown): unknown => Object(value) === value && objects.add(value as object);
  for (const name of SHARED_GLOBALS) add(all[name]);
  for (const object of [...samples(), ...given]) add(object);
  for (const object of objects) partsOf(object).forEach(add);
  const look = (): unknown[] => [...SHARED_GLOBALS.map((name) => all[name]), ...[...objects].flatMap(partsOf)];
  const before = look();
  return () => {
    const now = look();
    return now.length === before.length && now.every((part, i) => Object.is(part, before[i]));
  };
}

/** Calls no getter. */
function partsOf(object: object): unknown[] {
  const parts: unknown[] = [Object.getPrototypeOf(object), Object.isExtensible(object)];
  for (const key of Reflect.ownKeys(object)) {
    const { value, get, set } = Object.getOwnPropertyDescriptor(object, key)!;
    parts.push(key, get ?? value, set);
  }
  return parts;
}

/**
 * Removes the bytes of earlier tasks from where a plain module could come across them: the last match of a regular expression, and the block from which Node
 * cuts small buffers. New blocks are zeros, because Tubo starts runners with `--zero-fill-buffers`.
 */
export function forgetEarlierBytes(): void {
  /^/.exec('');
  const { buffer } = Buffer.allocUnsafe(1);
  while (Buffer.allocUnsafe(1_024).buffer === buffer);
}
