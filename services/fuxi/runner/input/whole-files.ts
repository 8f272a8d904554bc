import { basename } from 'node:path';
import type { InputSlice } from '../../../datasets/files/input-files.ts';

export interface WholeFile {
  /** The path of the file, as the job names it. */
  path: string;
  /** The file's contents in slices. Can be iterated once; slices that the reader does not consume are skipped. */
  pieces: AsyncIterable<InputSlice>;
}

/** Groups an attempt's input slices (blocks of bytes) by file, for programs that process whole files. A slice with `first` starts a new file. */
export async function* wholeFiles(all: AsyncIterable<InputSlice>): AsyncGenerator<WholeFile> {
  const source = all[Symbol.asyncIterator]();
  let next = await source.next();
  while (!next.done) {
    let ended = false;
    const advance = async (): Promise<void> => {
      next = await source.next();
      ended = next.done === true || next.value.first;
    };
    const pieces = async function* (): AsyncGenerator<InputSlice> {
      for (; !ended; await advance()) yield next.value as InputSlice;
    };
    yield { path: next.value.path, pieces: pieces() };
    while (!ended) await advance();
  }
}

export const variablesOfFile = (path: string): Record<string, string> => ({ FEITIAN_INPUT_NAME: basename(path), FEITIAN_INPUT_PATH: path });
