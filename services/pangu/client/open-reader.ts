import { PanguError, type PanguFile, type ReadOptions } from '../contract.ts';
import type { ClientContext } from './context.ts';
import { FileReader } from './file-reader.ts';
import { RandomReader } from './random-reader.ts';

/** A file of any kind that is open for reading. */
export interface OpenedReader extends PanguFile {
  /** The file's length in bytes, as last seen. */
  readonly length: number;
  refreshLength(): Promise<void>;
}

/** Opens a file with the reader for its kind: `RandomReader` for random-access files, `FileReader` for append-only files and logs. */
export async function openReader(context: ClientContext, path: string, options: ReadOptions = {}): Promise<OpenedReader> {
  const opened = await context.masters.open({ path, near: context.node });
  if (options.id !== undefined && opened.file !== options.id) throw new PanguError('ENOENT', `${path} was replaced by another file`);
  if (opened.stat.kind !== 'random') return FileReader.open(context, path, options, Promise.resolve(opened));
  return new RandomReader(context, opened.file, { path, ...opened.stat }, options);
}
