import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { messageOf } from '../../services/base/errors.ts';
import { say } from '../terminal/action.ts';
import { createBytesBar } from '../terminal/bars.ts';
import { untilInterrupted } from '../terminal/interrupt.ts';

export interface Workspace {
  /** Directory for temporary files, private to this user. */
  directory: string;
  /** Aborted by Ctrl-C. */
  signal: AbortSignal;
}

/** Runs `use` with a temporary directory for building disk images, below `parent` (default: TMPDIR). Removes it afterwards, even after Ctrl-C. */
export function inWorkspace<T>(use: (workspace: Workspace) => Promise<T>, parent?: string): Promise<T> {
  return untilInterrupted(async (signal) => {
    const parentDirectory = resolve(parent ?? tmpdir());
    const directory = await mkdtemp(join(parentDirectory, 'feitian-image-'));
    try {
      return await use({ directory, signal });
    } catch (error) {
      if (signal.aborted) throw new Error('interrupted; nothing was kept', { cause: error });
      if (!/no space left on device/i.test(messageOf(error))) throw error;
      const advice = parent === undefined ? 'free some space, or set TMPDIR to a directory on a larger disk' : 'free some space';
      throw new Error(`the disk of ${parentDirectory} is full; ${advice}`, { cause: error });
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  });
}

/** Shows a step on standard error: as a bar in a terminal, else as one line. */
export async function withProgress<T>(
  label: string,
  totalBytes: number | undefined,
  work: (onProgress: (bytes: number) => void) => Promise<T>,
): Promise<T> {
  if (!process.stderr.isTTY) say(`${label} …`);
  const bar = createBytesBar(label, totalBytes);
  try {
    return await work(bar.add);
  } finally {
    bar.stop();
  }
}
