import { Readable } from 'node:stream';
import type { PanguClient, PanguFile } from '../../pangu/contract.ts';
import type { Content, Extent } from '../store-contract.ts';
import { pathOfFile } from './files.ts';
import type { RecentBytes } from './recent-bytes.ts';

/** Reads up to this size return a buffer, and larger ones a stream. */
const BUFFER_BYTES_MAX = 1024 * 1024;
const OPEN_MAX = 256;

/** Reads object data, stored as extents (ranges of Pangu files). These never change, so handles and small objects (`recent`) are cached. */
export class Reader {
  readonly #pangu: Pick<PanguClient, 'open' | 'createReadStream'>;
  readonly #recent: RecentBytes;
  /** LRU cache of open files, the most recently used last. */
  readonly #open = new Map<number, Promise<PanguFile>>();

  constructor(pangu: Pick<PanguClient, 'open' | 'createReadStream'>, recent: RecentBytes) {
    this.#pangu = pangu;
    this.#recent = recent;
  }

  async read(content: Content, start = 0, end = content.size): Promise<Buffer | Readable> {
    const ranges = rangesOf(content, start, end);
    if (end - start > BUFFER_BYTES_MAX) return this.#stream(ranges);
    const pieces = await Promise.all(ranges.map((range) => this.#readWhole(range)));
    return pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces);
  }

  #stream(ranges: readonly Extent[]): Readable {
    const streams = ranges.map(
      ([id, offset, length]) =>
        () =>
          this.#pangu.createReadStream(pathOfFile(id), { start: offset, end: offset + length - 1 }),
    );
    if (streams.length === 1) return streams[0]!();
    return Readable.from(
      (async function* () {
        for (const open of streams) yield* open();
      })(),
      { objectMode: false },
    );
  }

  async #readWhole(extent: Extent): Promise<Buffer> {
    const recent = this.#recent.get(extent);
    if (recent) return recent;
    const [id, offset, length] = extent;
    const bytes = await (await this.#opened(id)).read(offset, length);
    if (bytes.length !== length) throw new Error(`${pathOfFile(id)} has ${bytes.length} instead of ${length} bytes at ${offset}`);
    this.#recent.keep(extent, bytes);
    return bytes;
  }

  #opened(id: number): Promise<PanguFile> {
    const known = this.#open.get(id);
    this.#open.delete(id);
    const file = known ?? this.#pangu.open(pathOfFile(id), 'r');
    this.#open.set(id, file);
    if (!known) {
      file.catch(() => this.#open.delete(id));
      // Evict without closing: readers may still use the handle, and it holds only memory.
      if (this.#open.size > OPEN_MAX) this.#open.delete(this.#open.keys().next().value!);
    }
    return file;
  }
}

/** The file ranges that hold the content's bytes from `start` to `end`. */
function rangesOf({ extents }: Content, start: number, end: number): Extent[] {
  const ranges: Extent[] = [];
  let at = 0;
  for (const [id, offset, length] of extents) {
    const [from, to] = [Math.max(start, at), Math.min(end, at + length)];
    if (from < to) ranges.push([id, offset + from - at, to - from]);
    at += length;
  }
  return ranges;
}
