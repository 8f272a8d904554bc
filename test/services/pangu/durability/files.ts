import type { Random } from '../../../../services/base/random.ts';
import type { PanguClient, PanguFile, PanguLog } from '../../../../services/pangu/contract.ts';
import type { HeldChunk } from './holders.ts';

/** One model for each kind of file: how it is written, and what a read may return. */
export interface ModelFile {
  readonly path: string;
  /** A write failed, and the model cannot tell where the next one would land. */
  readonly isUnsure: boolean;
  /** Chooses the next write. `run` resolves when it is acknowledged. */
  plan(random: Random): { touches(chunk: HeldChunk): boolean; run(pangu: PanguClient): Promise<void> };
  /** @returns what is wrong with these contents, if anything */
  judge(bytes: Buffer): string | undefined;
  close(): Promise<void>;
  /** Its writer has died. */
  abandon(): void;
}

const CHUNK_BYTES = 64 * 1024;
const BLOCK_BYTES = 16 * 1024;
const BLOCKS = 12;

let serial = 0;
const uniqueBytes = (length: number): Buffer => Buffer.alloc(length, `write ${++serial};`);
const nameOf = (bytes: Buffer): string => /^write \d+/.exec(bytes.toString('latin1', 0, 20))?.[0] ?? 'other bytes';

export class RandomModel implements ModelFile {
  readonly path: string;
  readonly isUnsure = false;
  /** The possible contents of each block: the last acknowledged write, and failed ones after it. */
  readonly #blocks: Buffer[][];
  #file: PanguFile | undefined;

  private constructor(path: string, blocks: Buffer[][]) {
    this.path = path;
    this.#blocks = blocks;
  }

  static async create(pangu: PanguClient, path: string, minReplicas: number): Promise<RandomModel> {
    const blocks = Array.from({ length: BLOCKS }, () => uniqueBytes(BLOCK_BYTES));
    const file = await pangu.open(path, 'wx', { kind: 'random', chunkBytes: CHUNK_BYTES, minReplicas });
    await file.pwrite(0, Buffer.concat(blocks));
    await file.close();
    return new RandomModel(
      path,
      blocks.map((block) => [block]),
    );
  }

  async clone(pangu: PanguClient, path: string): Promise<RandomModel> {
    await pangu.clone(this.#file ?? this.path, path);
    return new RandomModel(
      path,
      this.#blocks.map((possible) => [...possible]),
    );
  }

  plan(random: Random) {
    const first = random.int(BLOCKS);
    const blocks = Array.from({ length: Math.min(1 + random.int(6), BLOCKS - first) }, () => uniqueBytes(BLOCK_BYTES));
    const indexes = blocks.map((_, i) => Math.floor(((first + i) * BLOCK_BYTES) / CHUNK_BYTES));
    return {
      touches: ({ index }: HeldChunk) => indexes.includes(index),
      run: async (pangu: PanguClient) => {
        const file = (this.#file ??= await pangu.open(this.path, 'r+'));
        for (const [i, block] of blocks.entries()) this.#blocks[first + i]!.push(block);
        await settleAll(blocks.map((block, i) => file.pwrite((first + i) * BLOCK_BYTES, block)));
        await file.sync();
        for (const [i, block] of blocks.entries()) this.#blocks[first + i] = [block];
      },
    };
  }

  judge(bytes: Buffer): string | undefined {
    if (bytes.length !== BLOCKS * BLOCK_BYTES) return `it has ${bytes.length} bytes`;
    const blockAt = (i: number): Buffer => bytes.subarray(i * BLOCK_BYTES, (i + 1) * BLOCK_BYTES);
    const wrong = this.#blocks.findIndex((possible, i) => !possible.some((block) => block.equals(blockAt(i))));
    return wrong < 0
      ? undefined
      : `block ${wrong} has ${nameOf(blockAt(wrong))} instead of ${this.#blocks[wrong]!.map(nameOf).join(' or ')}`;
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.abandon();
    await file?.close();
  }

  abandon(): void {
    this.#file = undefined;
  }
}

/** An `append` file or a log. */
export class GrowingModel implements ModelFile {
  readonly path: string;
  readonly kind: 'append' | 'log';
  acknowledged: Buffer = Buffer.alloc(0);
  #failed: Buffer | undefined;
  #handle: PanguFile | PanguLog | undefined;

  constructor(path: string, kind: 'append' | 'log') {
    this.path = path;
    this.kind = kind;
  }

  get isUnsure(): boolean {
    return this.#failed !== undefined;
  }

  plan(random: Random) {
    const bytes = uniqueBytes(100 + random.int(30_000));
    return {
      touches: ({ isOpen }: HeldChunk) => isOpen,
      run: async (pangu: PanguClient) => {
        const options = { chunkBytes: CHUNK_BYTES };
        const handle = (this.#handle ??= await (this.kind === 'log'
          ? pangu.openLog(this.path, options)
          : pangu.open(this.path, 'a', options)));
        this.#failed = bytes;
        await ('append' in handle ? handle.append(bytes) : handle.write(bytes).then(() => handle.sync()));
        this.#failed = undefined;
        this.acknowledged = Buffer.concat([this.acknowledged, bytes]);
      },
    };
  }

  judge(bytes: Buffer): string | undefined {
    if (bytes.length < this.acknowledged.length) return `it has ${bytes.length} of ${this.acknowledged.length} acknowledged bytes`;
    const longest = Buffer.concat([this.acknowledged, this.#failed ?? Buffer.alloc(0)]);
    return bytes.equals(longest.subarray(0, bytes.length)) ? undefined : 'it has other bytes than were written';
  }

  async close(): Promise<void> {
    const handle = this.#handle;
    this.abandon();
    await handle?.close();
  }

  abandon(): void {
    this.#handle = undefined;
  }
}

async function settleAll(work: Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(work)) if (result.status === 'rejected') throw result.reason;
}
