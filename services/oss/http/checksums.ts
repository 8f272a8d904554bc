import { createHash } from 'node:crypto';
import { crc32, crc32c } from '@node-rs/crc32';
import { createCRC64, createXXHash3, createXXHash64, createXXHash128, type IHasher } from 'hash-wasm';
import type { ChecksumAlgorithm } from '../store-contract.ts';

export interface Hasher {
  update(bytes: Uint8Array): unknown;
  digest(): Buffer;
}

/** The CRC-64/NVME polynomial, in reversed bit order. */
const NVME = '9a6c9329ac4bc9b5';

export function createHasher(algorithm: ChecksumAlgorithm): Hasher | Promise<Hasher> {
  switch (algorithm) {
    case 'CRC32':
      return new Crc(crc32);
    case 'CRC32C':
      return new Crc(crc32c);
    case 'CRC64NVME':
      return sharedHasher(algorithm, () => createCRC64(NVME));
    case 'XXHASH64':
      return sharedHasher(algorithm, createXXHash64);
    case 'XXHASH3':
      return sharedHasher(algorithm, createXXHash3);
    case 'XXHASH128':
      return sharedHasher(algorithm, createXXHash128);
    default:
      return createHash(algorithm.toLowerCase());
  }
}

class Crc implements Hasher {
  readonly #add: (bytes: Uint8Array, previous: number) => number;
  #value = 0;

  constructor(add: (bytes: Uint8Array, previous: number) => number) {
    this.#add = add;
  }

  update(bytes: Uint8Array): void {
    this.#value = this.#add(bytes, this.#value);
  }

  digest(): Buffer {
    const bytes = Buffer.allocUnsafe(4);
    bytes.writeUInt32BE(this.#value);
    return bytes;
  }
}

/**
 * One WebAssembly hasher, and who is using it. Creating one takes a millisecond, so all request bodies share one per algorithm. A body's state is
 * saved only when another body needs the hasher, so never for a body that arrives in one piece.
 */
interface Instance {
  readonly hasher: IHasher;
  user: SharedHasher | undefined;
}

const instances = new Map<ChecksumAlgorithm, Instance | Promise<Instance>>();

function sharedHasher(algorithm: ChecksumAlgorithm, create: () => Promise<IHasher>): Hasher | Promise<Hasher> {
  const known = instances.get(algorithm);
  if (known && 'hasher' in known) return new SharedHasher(known);
  const starting = known ?? start(algorithm, create);
  return starting.then((instance) => new SharedHasher(instance));
}

function start(algorithm: ChecksumAlgorithm, create: () => Promise<IHasher>): Promise<Instance> {
  const starting = create().then((hasher) => {
    const instance: Instance = { hasher, user: undefined };
    instances.set(algorithm, instance);
    return instance;
  });
  instances.set(algorithm, starting);
  return starting;
}

class SharedHasher implements Hasher {
  readonly #instance: Instance;
  #saved: Uint8Array | undefined;

  constructor(instance: Instance) {
    this.#instance = instance;
  }

  update(bytes: Uint8Array): void {
    this.#take().update(bytes);
  }

  digest(): Buffer {
    const digest = this.#take().digest('binary');
    this.#instance.user = undefined;
    return Buffer.from(digest.buffer, digest.byteOffset, digest.byteLength);
  }

  #take(): IHasher {
    const { hasher, user } = this.#instance;
    if (user === this) return hasher;
    if (user) user.#saved = hasher.save();
    if (this.#saved) hasher.load(this.#saved);
    else hasher.init();
    this.#instance.user = this;
    return hasher;
  }
}
