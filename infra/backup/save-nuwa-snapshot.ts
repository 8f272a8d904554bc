/** Saves a snapshot of a running Nuwa group: downloads it to a temporary file, checks it, and renames it. */
import { rename, rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { hasCode } from '../../services/base/errors.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import { nuwaService } from '../../services/nuwa/contract.ts';
import { downloadToFile, syncDir } from '../../services/nuwa/log/files.ts';
import { checkSnapshot } from '../../services/nuwa/log/snapshot-file.ts';
import type { BytesBar } from '../terminal/bars.ts';

/** How long the server may take to make the snapshot. A tree of a million entries takes seconds, or longer on a busy disk. */
const SNAPSHOT_TIMEOUT_MS = 10 * 60_000;
const READ_TIMEOUT_MS = 60_000;
/** The server deletes a snapshot a minute after it makes the next, which can interrupt a download. Three interruptions point to another fault. */
const TRIES = 3;

export interface SavedSnapshot {
  index: number;
  term: number;
  bytes: number;
}

/** Saves the current state of the server at `address` into `file`. The file appears only when it is complete and checked. */
export async function saveSnapshot(
  kuafu: KuafuClient,
  address: string,
  file: string,
  createProgressBar: (bytes: number) => BytesBar,
): Promise<SavedSnapshot> {
  const server = kuafu.service(nuwaService, address);
  const unfinished = `${file}.part`;
  for (let tries = 1; ; tries++) {
    const found = await server.snapshot({ fresh: true }, { timeoutMs: SNAPSHOT_TIMEOUT_MS });
    if (found.index === 0) throw new Error('there is nothing to save: this group is still empty');
    const bar = createProgressBar(found.bytes);
    try {
      await downloadToFile(unfinished, found.bytes, async (offset, bytes) => {
        const { attachment } = await server.readSnapshot({ index: found.index, offset, bytes }, { timeoutMs: READ_TIMEOUT_MS });
        bar.add(attachment.length);
        return attachment;
      });
      await checkSnapshot(unfinished);
      await rename(unfinished, file);
      await syncDir(dirname(resolve(file)));
      return found;
    } catch (error) {
      await rm(unfinished, { force: true });
      if (!hasCode(error, 'Compacted') || tries === TRIES) throw error;
    } finally {
      bar.stop();
    }
  }
}
