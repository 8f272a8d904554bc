import { eq } from 'drizzle-orm';
import type { Database } from '../../base/database.ts';
import type { PanguClient, PanguLog } from '../../pangu/contract.ts';
import type { Extent } from '../store-contract.ts';
import { files } from '../tables.ts';
import { newFile, pathOfFile, touchFile } from './files.ts';

export const PACK_BYTES_MAX = 512 * 1024 * 1024;

interface Pack {
  readonly id: number;
  readonly writer: PanguLog;
  /** Size of the pack, including appends in flight. */
  bytes: number;
}

/** Appends the bytes of small objects to *packs*: shared append-only log files in Pangu. Each process writes its own packs. */
export class Packs {
  readonly #db: Database;
  readonly #pangu: Pick<PanguClient, 'openLog'>;
  #pack: Promise<Pack> | undefined;

  constructor({ db, pangu }: { db: Database; pangu: Pick<PanguClient, 'openLog'> }) {
    this.#db = db;
    this.#pangu = pangu;
  }

  /** Protects the open pack from garbage collection, even if all its objects are deleted. Call it more often than every UNUSED_FILE_MS. */
  async touch(): Promise<void> {
    const pack = await this.#pack;
    if (pack) await touchFile(this.#db, pack.id);
  }

  async append(record: Uint8Array): Promise<Extent> {
    const pack = await this.#reserve(record.length);
    try {
      const { offset } = await pack.writer.append(record);
      return [pack.id, offset, record.length];
    } catch (error) {
      this.#rotate(pack);
      throw error;
    }
  }

  async close(): Promise<void> {
    const pack = await this.#pack?.catch(() => undefined);
    if (pack) await this.#end(pack);
  }

  async #reserve(bytes: number): Promise<Pack> {
    for (;;) {
      const opening = (this.#pack ??= this.#create());
      const pack = await opening.catch((error) => {
        if (this.#pack === opening) this.#pack = undefined;
        throw error;
      });
      if (pack.bytes + bytes <= PACK_BYTES_MAX) {
        pack.bytes += bytes;
        return pack;
      }
      this.#rotate(pack);
    }
  }

  async #create(): Promise<Pack> {
    const id = await newFile(this.#db, true);
    return { id, writer: await this.#pangu.openLog(pathOfFile(id), { parents: true }), bytes: 0 };
  }

  #rotate(pack: Pack): void {
    void this.#pack?.then((current) => {
      if (current !== pack) return;
      this.#pack = undefined;
      // Ignore errors: if the database is unreachable, the pack's size stays unrecorded.
      void this.#end(pack).catch(() => {});
    });
  }

  async #end({ id, writer, bytes }: Pack): Promise<void> {
    await writer.close();
    await this.#db.update(files).set({ bytes }).where(eq(files.id, id));
  }
}
