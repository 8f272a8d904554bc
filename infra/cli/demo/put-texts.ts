import type { PanguClient } from '../../../services/pangu/contract.ts';
import { createBytesBar } from '../../terminal/bars.ts';
import type { Texts } from './texts.ts';
import { WordTally } from './word-tally.ts';

export interface StoredTexts {
  files: number;
  bytes: number;
  /** Counted while the files are copied, independently of the job. */
  words: number;
}

/** Small chunks give the job enough instances to show progress and to lose some. */
const CHUNK_BYTES = 2 * 1024 * 1024;

/** Copies the input files of the demo's word count to a directory in Pangu, and counts their words on the way. */
export async function putTexts(pangu: PanguClient, directory: string, texts: Texts, signal: AbortSignal): Promise<StoredTexts> {
  const tally = new WordTally();
  const totals: StoredTexts = { files: 0, bytes: 0, words: 0 };
  const bar = createBytesBar('  put', texts.bytes);
  try {
    for await (const { name, pieces } of texts.files()) {
      const file = await pangu.open(`${directory}/${name}`, 'wx', { chunkBytes: CHUNK_BYTES, parents: true });
      for await (const piece of pieces) {
        signal.throwIfAborted();
        tally.add(piece);
        await file.write(piece);
        totals.bytes += piece.length;
        bar.add(piece.length);
      }
      tally.endOfFile();
      await file.close();
      totals.files++;
    }
  } finally {
    bar.stop();
  }
  return { ...totals, words: tally.words };
}
