/** Local copies of a journal's files, from which a program reads the records of calls. */

import { createWriteStream } from 'node:fs';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { messageOf } from '../../base/errors.ts';
import { FuxiError } from '../contract.ts';
import type { SavedCall } from '../files-contract.ts';
import type { RunnerServices } from '../runner/runner-services.ts';

export class JournalCopies {
  readonly #services: RunnerServices;
  readonly #local: string;
  /** By their paths in Pangu. */
  readonly #copies = new Map<string, string>();

  /** @param local the directory for the attempt's own records, and for copies */
  constructor(services: RunnerServices, local: string) {
    this.#services = services;
    this.#local = local;
  }

  /** The call with its record on the local disk. */
  async fetch(call: SavedCall): Promise<SavedCall> {
    const { path, length } = call.record;
    if (length === 0 || dirname(path) === this.#local) return call;
    if (!this.#copies.has(path)) {
      const copy = join(this.#local, `journal-${this.#copies.size}`);
      await pipeline((await this.#services.pangu()).createReadStream(path), createWriteStream(copy)).catch((error) => {
        throw new FuxiError(
          'StorageFailed',
          `could not read the saved results in ${path}: ${messageOf(error)}. With --fresh, all calls are made again`,
          { cause: error, details: { path } },
        );
      });
      this.#copies.set(path, copy);
    }
    return { ...call, record: { ...call.record, path: this.#copies.get(path)! } };
  }
}
