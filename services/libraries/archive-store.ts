/** The installs in Pangu. An archive gets its name only when it is complete, and its modification time says when a node last used it. */

import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { ignoreCodes } from '../base/errors.ts';
import { newId } from '../base/ids.ts';
import { assertScratchSpace } from '../base/measure-disk.ts';
import { LARGE_CHUNKS } from '../base/zlib-options.ts';
import type { FileStat, PanguClient } from '../pangu/contract.ts';
import { LIBRARIES_DIRECTORY } from './contract.ts';
import { inTreeProcess, type Tree } from './tree-process.ts';

/** Archives are kept for many days, so a daily mark of their use is enough. */
const MARK_AFTER_MS = 86_400_000;

const pathOf = (key: string): string => `${LIBRARIES_DIRECTORY}/${key}.tgz`;

/** Distinguishes the archives that a key has had. Two installs of the same unpinned requirements may differ. */
const versionOf = ({ createdAtMs, size }: FileStat): string => `${createdAtMs}-${size}`;

export class ArchiveStore {
  readonly #pangu: PanguClient;

  constructor(pangu: PanguClient) {
    this.#pangu = pangu;
  }

  /** Returns the version of the archive, if there is one, and marks it as used. */
  async find(key: string): Promise<string | undefined> {
    const found = await this.#pangu.stat(pathOf(key)).catch(ignoreCodes('ENOENT'));
    if (found && Date.now() - found.modifiedAtMs > MARK_AFTER_MS)
      await this.#pangu.utimes(pathOf(key), { modifiedAtMs: Date.now() }).catch(ignoreCodes('ENOENT'));
    return found && versionOf(found);
  }

  /** Stores a tree, and returns the version. `replaces` is the version of a damaged archive. Errors: ECHANGED if a program changes the tree. */
  async upload(key: string, source: { directory: string; tree: Tree }, replaces: string | undefined, signal: AbortSignal): Promise<string> {
    const temporary = `${pathOf(key)}.${newId()}`;
    try {
      await inTreeProcess('pack', source, signal, (_, archive) =>
        pipeline(archive, this.#pangu.createWriteStream(temporary, { parents: true }), { signal }),
      );
      const stored = await this.#pangu.stat(temporary);
      // This node may have lost its lock.
      if (![undefined, replaces].includes(await this.find(key))) throw new Error('another node has installed them meanwhile');
      await this.#pangu.rename(temporary, pathOf(key));
      return versionOf(stored);
    } catch (error) {
      await this.#pangu.rm(temporary, { force: true, skipTrash: true }).catch(() => {}); // otherwise it expires
      if ((error as NodeJS.ErrnoException).code === 'ECHANGED')
        await this.#pangu.writeFile(`${pathOf(key)}.changed`, '', { parents: true });
      throw error;
    }
  }

  /** Whether a program has changed such an install during its upload. That is possible only without a sandbox. */
  async wasChanged(key: string): Promise<boolean> {
    return (await this.#pangu.stat(`${pathOf(key)}.changed`).catch(ignoreCodes('ENOENT'))) !== undefined;
  }

  /** Unpacks and seals the archive. Throws if it is damaged, which gzip's checksum reveals. */
  download(key: string, into: { directory: string; name: string }, onBytes: (bytes: number) => void, signal: AbortSignal): Promise<Tree> {
    async function* counted(blocks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
      for await (const block of blocks) {
        assertScratchSpace(into.directory, block.length);
        onBytes(block.length);
        yield block;
      }
    }
    return inTreeProcess('unpack', into, signal, (tar) =>
      pipeline(this.#pangu.createReadStream(pathOf(key)), createGunzip(LARGE_CHUNKS), counted, tar, { signal }),
    );
  }
}
