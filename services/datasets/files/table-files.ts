import type { TableInput } from '../../fuxi/sql-contract.ts';
import { compressionOf } from '../core/compression.ts';
import type { TableFile } from '../schema/samples.ts';
import type { FileInput } from './input-files.ts';

/** Adapts a task's input files to `TableFile`, through which schema inference reads samples. `onFile` is called at each read. */
export function asTableFiles(
  input: FileInput,
  { files, versions, sizes }: Omit<TableInput, 'format'>,
  onFile: () => void = () => {},
): TableFile[] {
  return files.map((path, i) => {
    const size = sizes[i]!;
    async function* read(start: number, length: number): AsyncGenerator<Uint8Array> {
      onFile();
      const oneFile = { files: [path], ...(versions ? { versions: [versions[i]!] } : {}), decompress: start === 0 };
      const range: [number, number, number] = [0, start, Math.min(length, size - start)];
      for await (const { block, start: from, end } of input.pieces({ ...oneFile, instances: [[range]] }, 0))
        yield block.subarray(from, end);
    }
    return { path, size, isCompressed: compressionOf(path) !== undefined, read };
  });
}
