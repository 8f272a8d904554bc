import { Readable } from 'node:stream';
import { hasCode } from '../../base/errors.ts';
import type { OutsideObjects } from '../../connections/objects-contract.ts';
import type { KuafuClient, ServiceClient } from '../../kuafu/contract.ts';
import { OSS_SERVICE } from '../../oss/contract.ts';
import { ossFilesService, READ_BYTES_MAX } from '../../oss/files-contract.ts';
import { DatasetError } from '../contract.ts';
import { parseObjectPath } from '../core/object-path.ts';
import { isOutsidePath, parseOutsidePath } from '../core/outside-path.ts';

export interface ObjectFile {
  /** Reads up to `length` bytes; fewer only at the end of the object. */
  read(position: number, length: number): Promise<Buffer>;
  close(): Promise<void>;
}

/** Allows for a slow line that many reads share, and for retries. */
const OUTSIDE_READ_MS = 120_000;

/** Only jobs have `outside`. */
export const connectObjects = (kuafu: KuafuClient, cluster: string, outside?: OutsideObjects): ObjectFiles =>
  new ObjectFiles(kuafu.service(ossFilesService, `nuwa://${cluster}/${OSS_SERVICE}/`), outside);

/** Reads objects at the versions that the job was planned with. */
export class ObjectFiles {
  readonly #files: ServiceClient<typeof ossFilesService>;
  readonly #outside: OutsideObjects | undefined;

  constructor(files: ServiceClient<typeof ossFilesService>, outside?: OutsideObjects) {
    this.#files = files;
    this.#outside = outside;
  }

  open(path: string, version: string): ObjectFile {
    return { read: (position, length) => this.#read(path, version, position, length), close: async () => {} };
  }

  createReadStream(path: string, version: string): Readable {
    const read = this.#read.bind(this, path, version);
    const blocks = async function* (): AsyncGenerator<Buffer> {
      for (let position = 0; ; position += READ_BYTES_MAX) {
        const block = await read(position, READ_BYTES_MAX);
        if (block.length > 0) yield block;
        if (block.length < READ_BYTES_MAX) return;
      }
    };
    return Readable.from(blocks(), { objectMode: false });
  }

  async #read(path: string, version: string, position: number, length: number): Promise<Buffer> {
    const starts: number[] = [];
    for (let offset = position; offset < position + length; offset += READ_BYTES_MAX) starts.push(offset);
    try {
      const pieces = await Promise.all(
        starts.map((offset) => this.#readPiece(path, { version, offset, length: Math.min(READ_BYTES_MAX, position + length - offset) })),
      );
      return pieces.length === 1 ? pieces[0]!.attachment : Buffer.concat(pieces.map(({ attachment }) => attachment));
    } catch (error) {
      if (hasCode(error, 'NoSuchObject')) throw new DatasetError('InputCorrupt', error.reason, { cause: error });
      if (hasCode(error, 'BucketRefused'))
        throw new DatasetError('InputNotFound', `${path} can't be read: ${error.reason}`, { cause: error });
      throw error;
    }
  }

  #readPiece(path: string, range: { version: string; offset: number; length: number }): Promise<{ attachment: Buffer }> {
    if (!isOutsidePath(path)) return this.#files.read({ ...parseObjectPath(path), ...range });
    if (!this.#outside) throw new DatasetError('InputNotFound', `only a job can read ${path}`);
    return this.#outside.read({ ...parseOutsidePath(path), ...range }, { timeoutMs: OUTSIDE_READ_MS });
  }
}
